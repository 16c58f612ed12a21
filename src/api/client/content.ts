/** Client-side decoding of downloaded files, directories and symlinks. */
import type { AbortOptions } from '../../base/component.ts'
import { concat } from '../../base/encoding/bytes.ts'
import { nameOfBytes } from '../../base/encoding/file-names.ts'
import type { Json } from '../../base/encoding/go/json.ts'
import { asBigInt, asNumber, asObject, asText } from '../../base/encoding/go/json.ts'
import type { FileMetadata } from '../../content/ipfs/dag/unixfs-node.ts'
import { ApiError } from '../errors.ts'
import { checked, linesOf } from './requests/responses.ts'
import type { ClientResponse } from './requests/transport.ts'

export interface ContentOptions extends AbortOptions {
  /**
   * How long the peer may search for the content before it responds with 504, in ms. With 0, only the timeout of its
   * IPFS connector applies.
   * @default 20_000
   */
  readonly timeout?: number | undefined
  /** Adds `mtime` and `dagSize` to the entries of a directory. Servers up to 0.6.0 ignore it. @default false */
  readonly details?: boolean | undefined
}

export interface RangeOptions extends ContentOptions {
  /** The position in bytes at which to start reading a file. @default 0 */
  readonly offset?: bigint | number | undefined
  /** The maximum number of bytes to read, which must be at least 1. @default the rest of the file */
  readonly length?: bigint | number | undefined
}

export interface DirectoryEntry {
  /**
   * The entry's name as a single path segment. It is never empty, `.` or `..`, and contains no slash. A byte that is
   * not valid UTF-8 is represented as a lone surrogate from U+DC80 to U+DCFF.
   */
  readonly name: string
  readonly cid: string
  /** Length in bytes of the file or of the symlink target; 0 for a directory. */
  readonly size: bigint
  readonly type: 'file' | 'directory' | 'symlink' | 'raw'
  /** With `details`, the modification time in whole Unix seconds, if it is stored. */
  readonly mtime?: number | undefined
  /** With `details`, the size in bytes of all blocks of a directory, as its parent declares it. */
  readonly dagSize?: bigint | undefined
}

export type RemoteNode =
  & FileMetadata
  & (
    | { readonly kind: 'file', readonly size: bigint | undefined, readonly content: AsyncIterable<Uint8Array> }
    | { readonly kind: 'directory', readonly entries: AsyncIterable<DirectoryEntry> }
    | { readonly kind: 'symlink', readonly target: string }
  )

/**
 * Validates the name of a directory entry, and returns it. Throws unless it is a single path segment, because any other
 * name could point outside the folder.
 */
export function entryName (name: string): string {
  if (name === '' || name === '.' || name === '..' || /[/\0]/.test(name)) {
    throw new ApiError(0, `invalid directory entry name ${JSON.stringify(name)}`)
  }
  return name
}

function entryOf (value: Json): DirectoryEntry {
  const entry = asObject(value, 'entry')
  const name = entryName(asText(entry['name'], 'name'))
  const type = asText(entry['type'], 'type')
  return {
    name,
    cid: asText(entry['cid'], 'cid'),
    size: asBigInt(entry['size'], 'size'),
    type: type === 'directory' || type === 'symlink' || type === 'raw' ? type : 'file',
    ...'mtime' in entry ? { mtime: asNumber(entry['mtime'], 'mtime') } : {},
    ...'dag_size' in entry ? { dagSize: asBigInt(entry['dag_size'], 'dag_size') } : {}
  }
}

async function* entriesOf (response: ClientResponse): AsyncGenerator<DirectoryEntry> {
  for await (const line of linesOf(response)) yield entryOf(line)
}

/** Yields the content, and throws if its length differs from the announced size. */
async function* wholeContent (response: ClientResponse, size: bigint | undefined): AsyncGenerator<Uint8Array> {
  let received = 0n
  for await (const chunk of response.body) {
    received += BigInt(chunk.length)
    yield chunk
  }
  if (size !== undefined && received !== size) {
    throw new ApiError(0, `the content was truncated after ${received} of ${size} bytes`)
  }
}

function metadataOf (response: ClientResponse): FileMetadata {
  const mode = response.header('x-unixfs-mode') ?? ''
  const mtime = Number.parseFloat(response.header('x-unixfs-mtime') ?? '')
  return {
    .../^[0-7]{1,4}$/.test(mode) ? { mode: Number.parseInt(mode, 8) } : {},
    ...Number.isFinite(mtime) ? { mtime } : {}
  }
}

/** Decodes an `/ipfs/…` response into a file, directory or symlink. */
export async function nodeOf (response: ClientResponse): Promise<RemoteNode> {
  await checked(response)
  const type = response.header('content-type') ?? ''
  const metadata = metadataOf(response)
  if (type.includes('kind=directory')) return { kind: 'directory', entries: entriesOf(response), ...metadata }
  if (type.startsWith('inode/symlink')) {
    const chunks: Uint8Array[] = []
    for await (const chunk of response.body) chunks.push(chunk)
    return { kind: 'symlink', target: nameOfBytes(concat(chunks)), ...metadata }
  }
  const length = response.header('content-length')
  const size = length === null || !/^\d+$/.test(length) ? undefined : BigInt(length)
  return { kind: 'file', size, content: wholeContent(response, size), ...metadata }
}

/** Cancels the transfer of a node's content, which would otherwise keep its connection open. */
export async function cancelNode (node: RemoteNode): Promise<void> {
  if (node.kind !== 'symlink') { for await (const _ of node.kind === 'file' ? node.content : node.entries) break }
}

/** Yields the bytes of a downloaded file. Throws if `target` is not a file. */
export async function* fileOf (response: ClientResponse, target: string): AsyncGenerator<Uint8Array> {
  const node = await nodeOf(response)
  if (node.kind !== 'file') {
    // Cancel the response body by starting to read it and breaking out of the loop. Otherwise the unread data would
    // keep the connection open.
    for await (const _ of response.body) break
    throw new ApiError(0, `${target} is a ${node.kind}`)
  }
  yield* node.content
}
