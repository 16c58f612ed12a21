/** Implements `peer.get` for a peer that is reached through a client, as in a tab that does not run the peer itself. */
import { toArray } from '../../base/async/to-array.ts'
import type { AbortOptions } from '../../base/component.ts'
import { concat } from '../../base/encoding/bytes.ts'
import { type ContentNode, readContent } from '../../content/ipfs/dag/content-reader.ts'
import type { ClusterClient } from '../client.ts'

export const remoteContent = async (
  { json }: ClusterClient,
  path: string,
  options?: AbortOptions
): Promise<ContentNode> =>
  await readContent(path.startsWith('/') ? path : `/ipfs/${path}`, async (cid, abort) => {
    const { body } = await json.requestBytes('GET', `/ipfs/${cid.toString()}?format=raw`, { signal: abort?.signal })
    return concat(await toArray(body))
  }, options)
