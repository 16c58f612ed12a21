/** Reads content through the session's client, which works in every kind of session. */
import type { ClusterClient, DirectoryEntry } from '../../../src/api/client.ts'
import type { AbortOptions } from '../../../src/component.ts'
import { bytesOfName } from '../../../src/encoding/file-names.ts'

/** The most entries of one folder that the page lists. */
export const maxEntries = 10_000

export interface Folder {
  readonly kind: 'directory'
  /** Folders first, then in natural order. */
  readonly entries: readonly DirectoryEntry[]
  readonly isTruncated: boolean
}

export type Content =
  | Folder
  | { readonly kind: 'file', readonly size: number | undefined, readonly head: Uint8Array }
  | { readonly kind: 'symlink', readonly target: string }

const collator = new Intl.Collator(undefined, { numeric: true })
const isFolder = ({ type }: DirectoryEntry): number => Number(type === 'directory')

async function folderOf (source: AsyncIterable<DirectoryEntry>): Promise<Folder> {
  const found: DirectoryEntry[] = []
  for await (const entry of source) if (found.push(entry) > maxEntries) break
  const entries = found.slice(0, maxEntries).toSorted((a, b) =>
    isFolder(b) - isFolder(a) || collator.compare(a.name, b.name)
  )
  return { kind: 'directory', entries, isTruncated: found.length > maxEntries }
}

async function headOf (content: AsyncIterable<Uint8Array>): Promise<Uint8Array> {
  for await (const chunk of content) if (chunk.length > 0) return chunk.slice(0, 4096)
  return new Uint8Array(0)
}

/** Returns the entries of a folder, or the size and first bytes of a file. Waits until a peer provides the content. */
export async function inspect (client: ClusterClient, cid: string, { signal }: AbortOptions): Promise<Content> {
  const node = await client.get(cid, { signal, timeout: 0 })
  if (node.kind === 'directory') return await folderOf(node.entries)
  if (node.kind === 'symlink') return node
  return {
    kind: 'file',
    size: node.size === undefined ? undefined : Number(node.size),
    head: await headOf(node.content)
  }
}

export interface BlobOptions {
  /**
   * A blob URL has the dashboard's origin, so this must never be a type that browsers run as a page.
   * @default 'application/octet-stream'
   */
  readonly type?: string | undefined
  /** The number of bytes after which reading stops. @default Infinity */
  readonly limit?: number | undefined
  readonly onBytes?: ((bytes: number) => void) | undefined
}

/** Maximum number of chunks, typically 64 to 256 KiB each, to buffer before moving them into a Blob. */
const partsInMemory = 256

/** Collects chunks into a Blob, which browsers keep on disk if it is large. */
export async function blobOf (
  chunks: AsyncIterable<Uint8Array>,
  { type = 'application/octet-stream', limit = Infinity, onBytes }: BlobOptions = {}
): Promise<Blob> {
  let parts: BlobPart[] = []
  let bytes = 0
  for await (const chunk of chunks) {
    parts.push(chunk.slice())
    if (parts.length >= partsInMemory) parts = [new Blob(parts)]
    bytes += chunk.length
    onBytes?.(bytes)
    if (bytes >= limit) break
  }
  return new Blob(parts).slice(0, Math.min(bytes, limit), type)
}

/** Returns a `data:` URL. Unlike a blob URL, it has an origin of its own, so it is safe for SVG. */
export async function dataUrlOf (blob: Blob): Promise<string> {
  const reader = new FileReader()
  await new Promise((resolve, reject) => {
    reader.addEventListener('load', resolve)
    reader.addEventListener('error', () => reject(reader.error ?? new Error('could not read the file')))
    reader.readAsDataURL(blob)
  })
  return reader.result as string
}

export interface Download {
  readonly size: number | bigint | undefined
  readonly content: AsyncIterable<Uint8Array>
}

/** Builds the ZIP archive of a folder in the browser. */
export async function archiveOf (
  client: ClusterClient,
  cid: string,
  name: string,
  { signal }: AbortOptions
): Promise<Download> {
  const { zipOf } = await import('../../../src/api/zip.ts')
  return await zipOf(cid, name, {
    async *list (folder) {
      const node = await client.get(folder, { signal, timeout: 0 })
      if (node.kind !== 'directory') throw new Error(`${folder} is not a folder`)
      for await (const entry of node.entries) yield { ...entry, isDirectory: entry.type === 'directory' }
    },
    async *read (file) {
      const node = await client.get(file, { signal, timeout: 0 })
      if (node.kind === 'directory') throw new Error(`${file} was listed as a file, but is a folder`)
      yield* node.kind === 'file' ? node.content : [bytesOfName(node.target)]
    }
  })
}
