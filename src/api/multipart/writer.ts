/** Writes an upload as `multipart/form-data`. Content may be a Blob, bytes, or a stream. */
import { chunksOf } from '../../base/async/stream-chunks.ts'
import { concat } from '../../base/encoding/bytes.ts'
import { bytesOfName, percentEncode } from '../../base/encoding/file-names.ts'
import type { EntryAttributes } from '../../content/adder/adder.ts'
import { splitTime } from '../../content/adder/attributes.ts'
import { sparseType } from '../../content/versions/sparse-file.ts'

export type Content = Blob | Uint8Array | AsyncIterable<Uint8Array>

/** The plaintext of a file that is encrypted for an upload. @internal */
export interface Plaintext {
  /** Returns a hash of the bytes that would be encrypted or, with `isSent`, that have been. */
  readonly digest: (isSent: boolean) => Promise<string | undefined>
  /** Called instead of reading the ciphertext. */
  readonly skip?: () => Promise<void>
}

/**
 * A file, directory or symbolic link to upload. Entries must be listed in depth-first order. `source` is the URL from
 * which a file was downloaded.
 */
export type UploadEntry =
  & EntryAttributes
  & {
    /** True if the path starts with a file or folder that the user has selected or dropped in a browser. */
    readonly isSelected?: boolean | undefined
  }
  & (
    | {
      readonly kind: 'file',
      readonly path: string,
      readonly content: Content,
      readonly source?: string | undefined,
      /** True if `content` is in the form of a sparse file. @internal */
      readonly isSparse?: boolean | undefined,
      /** Set if `content` is a ciphertext that an interrupted upload may have left on the server. @internal */
      readonly plaintext?: Plaintext | undefined
    }
    | { readonly kind: 'directory', readonly path: string }
    | { readonly kind: 'symlink', readonly path: string, readonly target: string }
  )

const escaped = (code: number): string => `%${code.toString(16).toUpperCase().padStart(2, '0')}`

/** Escapes a path like Go's QueryEscape. */
const escapeName = (path: string): string =>
  /^[\w./-]*$/.test(path)
    ? path.replaceAll('/', '%2F')
    : percentEncode(path).replaceAll(
      '%20',
      '+'
    ).replaceAll(/[!'()*]/g, (character) => escaped(character.charCodeAt(0)))

const types = {
  file: 'application/octet-stream',
  directory: 'application/x-directory',
  symlink: 'application/symlink'
} as const

/** Returns the name of the form field, which carries the attributes as in kubo's API. */
function fieldName ({ mode, mtimeNs }: EntryAttributes): string {
  const query = mode === undefined ? [] : [`mode=0${mode.toString(8)}`]
  if (mtimeNs !== undefined) {
    const [seconds, nanoseconds] = splitTime(mtimeNs)
    query.push(`mtime=${seconds}&mtime-nsecs=${nanoseconds}`)
  }
  return query.length === 0 ? 'file' : `file?${query.join('&')}`
}

const headOf = (entry: UploadEntry, boundary: string, first: boolean): string =>
  `${first ? '' : '\r\n'}--${boundary}\r\nContent-Disposition: form-data; name="${fieldName(entry)}"; filename="${
    escapeName(entry.path)
  }"\r\n${
    entry.kind === 'file' && entry.source !== undefined ? `Abspath-Encoded: ${escapeName(entry.source)}\r\n` : ''
  }Content-Type: ${entry.kind === 'file' && entry.isSparse === true ? sparseType : types[entry.kind]}\r\n\r\n`

/** Generates a random boundary, so that it cannot occur in the content. */
export const newBoundary = (): string => `pinswarm-${crypto.randomUUID()}`
export const contentTypeOf = (boundary: string): string => `multipart/form-data; boundary=${boundary}`

const encoder = new TextEncoder()

/**
 * Target size of a body chunk, in bytes. Small files are combined into one chunk, so that fewer network packets are
 * sent.
 */
const packet = 65_536

/** Yields the multipart body in chunks, reading the content on demand. */
export async function* multipartChunks (
  entries: AsyncIterable<UploadEntry> | Iterable<UploadEntry>,
  boundary: string
): AsyncGenerator<Uint8Array> {
  let waiting: Uint8Array[] = []
  let size = 0
  let first = true
  const add = (bytes: Uint8Array): void => {
    waiting.push(bytes)
    size += bytes.length
  }
  const take = (): Uint8Array => {
    const joined = concat(waiting)
    waiting = []
    size = 0
    return joined
  }
  for await (const entry of entries) {
    add(encoder.encode(headOf(entry, boundary, first)))
    first = false
    if (entry.kind === 'symlink') add(bytesOfName(entry.target))
    if (entry.kind === 'file' && entry.content instanceof Uint8Array && entry.content.length < packet) {
      add(entry.content)
    } else if (entry.kind === 'file') {
      const { content } = entry
      // Send the buffered bytes now, so that they do not have to wait for a slow content stream.
      yield take()
      if (content instanceof Uint8Array) yield content
      else yield* content instanceof Blob ? chunksOf(content.stream()) : content
    }
    if (size >= packet) yield take()
  }
  add(encoder.encode(`${first ? '' : '\r\n'}--${boundary}--\r\n`))
  yield take()
}

/**
 * Builds the body as one Blob that references the files, which browsers upload without loading it into memory. Returns
 * undefined if any content is a stream.
 */
export function multipartBlob (entries: readonly UploadEntry[], boundary: string): Blob | undefined {
  const parts: BlobPart[] = []
  for (const [index, entry] of entries.entries()) {
    parts.push(headOf(entry, boundary, index === 0))
    if (entry.kind === 'symlink') parts.push(bytesOfName(entry.target) as BlobPart)
    if (entry.kind !== 'file') continue
    if (!(entry.content instanceof Blob || entry.content instanceof Uint8Array)) return undefined
    parts.push(entry.content as BlobPart)
  }
  return new Blob([...parts, `${entries.length === 0 ? '' : '\r\n'}--${boundary}--\r\n`])
}
