/** Reads content through the session's client, which works in every kind of session. */
import type { ClusterClient, DirectoryEntry } from '../../../src/api/client.ts'
import { headOf } from '../../../src/api/client/media/blobs.ts'
import type { AbortOptions } from '../../../src/base/component.ts'
import { bytesOfName } from '../../../src/base/encoding/file-names.ts'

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
