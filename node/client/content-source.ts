/** Lets commands such as `ls`, `get` and `cat` read content from either the cluster or a backup. */
import { type ContentOptions, nodeOf, type RemoteNode } from '../../src/api/client/content.ts'
import { escapedPath, type JsonClient } from '../../src/api/client/json-client.ts'
import type { SelectionRequest } from '../../src/api/client/requests/query.ts'
import { abortWith } from '../../src/base/async/signals.ts'
import type { JsonObject } from '../../src/base/encoding/go/json.ts'
import type { BlockGet } from '../../src/content/ipfs/dag/resolve.ts'
import type { NameState } from '../../src/content/versions/names.ts'
import { StallNotice } from './stall-notice.ts'

export interface ContentSource {
  /** Opens a CID or a content path. */
  readonly node: (path: string, options: ContentOptions) => Promise<RemoteNode & { readonly cid: string }>
  /** Returns a CAR file with all blocks below a content path. */
  readonly car: (path: string, options: ContentOptions) => Promise<AsyncIterable<Uint8Array>>
}

/** Calls `read` with a signal that aborts when it ends, so that an unread response does not keep its connection. */
export async function whileReading<T> (signal: AbortSignal, read: (signal: AbortSignal) => Promise<T>): Promise<T> {
  const ended = new AbortController()
  const unlink = abortWith(ended, signal)
  try {
    return await read(ended.signal)
  } finally {
    unlink()
    ended.abort()
  }
}

/** Returns the kind, CID and size of some content, and cancels the transfer of the rest. */
export async function peek (
  source: ContentSource,
  path: string,
  { signal, timeout }: ContentOptions & { readonly signal: AbortSignal }
): Promise<{ readonly kind: RemoteNode['kind'], readonly cid: string, readonly size: bigint | undefined }> {
  const node = await whileReading(signal, async (reading) => await source.node(path, { signal: reading, timeout }))
  return { kind: node.kind, cid: node.cid, size: node.kind === 'file' ? node.size : undefined }
}

/** One snapshot of a backup. */
export interface OpenBackup extends ContentSource {
  readonly listPins: (filter: SelectionRequest) => AsyncIterable<JsonObject>
  readonly blockGet: BlockGet
  /** Returns the kind and the size of some content, or nulls if its first block is lost. */
  readonly describe: (cid: string) => Promise<{ readonly kind: 'file' | 'folder' | null, readonly size: number | null }>
  /**
   * Adds to the state of a published name the versions that exist only in earlier snapshots. This reads all file lists
   * of the backup. Returns `state` unchanged if the user has selected a snapshot with `--snapshot`.
   */
  readonly withEarlier: (state: NameState) => Promise<NameState>
  /** The sentences that tell the user how to read another snapshot. */
  readonly hint: string
}

/**
 * Returns the open backup if there is one, and otherwise a source that reads from the cluster. Pass `reader` if the
 * token cannot read content by CID. It yields file names as they are stored, so most callers need `targetSource`.
 */
export function sourceOf (
  { client, backup, err }: {
    readonly err: (text: string) => void,
    readonly client: JsonClient,
    readonly backup?: OpenBackup | undefined
  },
  reader: Pick<JsonClient, 'content'> = client
): ContentSource {
  const stalls = new StallNotice(err)
  return backup ?? {
    node: async (path, options) => {
      const response = await stalls.during(reader.content(path, options))
      const node = { ...await nodeOf(response), cid: response.header('etag')?.split('"')[1] ?? '' }
      if (node.kind === 'file') return { ...node, content: stalls.between(node.content) }
      return node.kind === 'directory' ? { ...node, entries: stalls.between(node.entries) } : node
    },
    car: async (path, { signal, timeout }) => {
      const query = new URLSearchParams({
        format: 'car',
        ...timeout !== undefined && { timeout: `${Math.ceil(timeout)}ms` }
      })
      const { body } = await stalls.during(client.requestBytes('GET', escapedPath(path), { signal, query }))
      return stalls.between(body)
    }
  }
}
