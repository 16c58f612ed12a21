/** Reads content through the session's client, which works in every kind of session. */
import type { ClusterClient, DirectoryEntry } from '../../../src/api/client.ts'
import { headOf } from '../../../src/api/client/media/blobs.ts'
import type { AbortOptions } from '../../../src/base/component.ts'
import { bytesOfName } from '../../../src/base/encoding/file-names.ts'

/** Reads files and folders by CID. */
export interface Reader extends Pick<ClusterClient, 'get' | 'cat'> {
  /** Set for encrypted content, and `locked` without a key. Files are read as plaintext, but have their stored size. */
  readonly encryption?: 'locked' | 'unlocked'
  /** Set if content that no listing has named can be read only after this call, which gives its path. */
  readonly locate?: (cid: string, path: string) => void
}

/** A file is encrypted, and the page cannot decrypt it. */
export class UnreadableFileError extends Error {
  override name = 'UnreadableFileError'
}

/** The file names of a folder are hidden, and the page cannot decrypt them. */
export class HiddenNamesError extends Error {
  override name = 'HiddenNamesError'
}

/** The most entries of one folder that the page lists at first, and on request. */
export const [firstEntries, maxEntries] = [10_000, 200_000]

export interface ListOptions extends AbortOptions {
  /** The most entries to list. @default firstEntries */
  readonly limit?: number | undefined
  /** Called after every thousandth entry. */
  readonly onListed?: ((count: number) => void) | undefined
}

export interface Folder {
  readonly kind: 'directory'
  /** Folders first, then in natural order. */
  readonly entries: readonly DirectoryEntry[]
  readonly isTruncated: boolean
}

export type Content =
  | Folder
  | { readonly kind: 'file', readonly size: number | undefined, readonly head: Uint8Array }
  | { readonly kind: 'unreadable', readonly reason: string }
  /** A folder whose file names cannot be decrypted. */
  | { readonly kind: 'hidden', readonly reason: string }
  | { readonly kind: 'symlink', readonly target: string }

const collator = new Intl.Collator(undefined, { numeric: true })
const isFolder = ({ type }: DirectoryEntry): number => Number(type === 'directory')

async function folderOf (
  source: AsyncIterable<DirectoryEntry>,
  { limit = firstEntries, onListed }: ListOptions
): Promise<Folder> {
  const found: DirectoryEntry[] = []
  for await (const entry of source) {
    if (found.push(entry) > limit) break
    if (found.length % 1000 === 0) onListed?.(found.length)
  }
  const entries = found.slice(0, limit).toSorted((a, b) =>
    isFolder(b) - isFolder(a) || collator.compare(a.name, b.name)
  )
  return { kind: 'directory', entries, isTruncated: found.length > limit }
}

/** Returns the entries of a folder, or the size and first bytes of a file. Waits until a peer provides the content. */
export async function inspect (client: Reader, cid: string, options: ListOptions): Promise<Content> {
  try {
    const node = await client.get(cid, { signal: options.signal, timeout: 0, details: true })
    if (node.kind === 'directory') return await folderOf(node.entries, options)
    if (node.kind === 'symlink') return node
    return {
      kind: 'file',
      size: node.size === undefined ? undefined : Number(node.size),
      head: await headOf(node.content)
    }
  } catch (error) {
    if (error instanceof UnreadableFileError) return { kind: 'unreadable', reason: error.message }
    if (error instanceof HiddenNamesError) return { kind: 'hidden', reason: error.message }
    throw error
  }
}

export interface Download {
  readonly size: number | bigint | undefined
  readonly content: AsyncIterable<Uint8Array>
}

/** Builds the ZIP archive of a folder in the browser. With `entries`, it has only those entries of the folder. */
export async function archiveOf (
  client: Reader,
  cid: string,
  name: string,
  { signal, entries }: AbortOptions & { readonly entries?: readonly DirectoryEntry[] }
): Promise<Download> {
  const { zipOf } = await import('../../../src/api/zip.ts')
  return await zipOf(cid, name, {
    listsUpperBounds: client.encryption !== undefined,
    async list (folder) {
      const node = folder === cid && entries !== undefined
        ? { kind: 'directory', entries, mode: undefined, mtime: undefined } as const
        : await client.get(folder, { signal, timeout: 0 })
      if (node.kind !== 'directory') throw new Error(`${folder} is not a folder`)
      const listed = async function* () {
        for await (const entry of node.entries) yield { ...entry, isDirectory: entry.type === 'directory' }
      }
      return { mode: node.mode, mtime: node.mtime, entries: listed() }
    },
    async read (file) {
      const node = await client.get(file, { signal, timeout: 0 })
      if (node.kind === 'directory') throw new Error(`${file} was listed as a file, but is a folder`)
      return node.kind === 'file' ? node : { mtime: node.mtime, content: [bytesOfName(node.target)] }
    }
  })
}
