/** Lets commands such as `ls`, `get` and `cat` read content from either the cluster or a backup. */
import { type ContentOptions, nodeOf, type RemoteNode } from '../../../src/api/client/content.ts'
import { escapedPath, type JsonClient } from '../../../src/api/client/json-client.ts'
import type { SelectionRequest } from '../../../src/api/client/query.ts'
import type { JsonObject } from '../../../src/base/encoding/go/json.ts'
import type { BlockGet } from '../../../src/content/ipfs/dag/resolve.ts'
import type { NameState } from '../../../src/content/versions/names.ts'

export interface ContentSource {
  /** Opens a CID or a content path. */
  readonly node: (path: string, options: ContentOptions) => Promise<RemoteNode & { readonly cid: string }>
  /** Returns a CAR file with all blocks below a content path. */
  readonly car: (path: string, options: ContentOptions) => Promise<AsyncIterable<Uint8Array>>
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
 * token cannot read content by CID.
 */
export const sourceOf = (
  { client, backup }: { readonly client: JsonClient, readonly backup?: OpenBackup | undefined },
  reader: Pick<JsonClient, 'content'> = client
): ContentSource =>
  backup ?? {
    node: async (path, options) => {
      const response = await reader.content(path, options)
      return { ...await nodeOf(response), cid: response.header('etag')?.split('"')[1] ?? '' }
    },
    car: async (path, { signal, timeout }) => {
      const query = new URLSearchParams({
        format: 'car',
        ...timeout !== undefined && { timeout: `${Math.ceil(timeout)}ms` }
      })
      return (await client.requestBytes('GET', escapedPath(path), { signal, query })).body
    }
  }
