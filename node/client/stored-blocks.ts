/** Reads single blocks from the cluster, or from the backup that is open. */
import type { CID } from 'multiformats/cid'
import { type BatchedGet, batchedGet } from '../../src/api/client/block-batches.ts'
import { advanced } from '../system/progress-channel.ts'
import type { ClientContext } from './context.ts'
import { remoteCluster } from './remote-cluster.ts'

/** How long the peer searches for a block, in ms. */
const blockTimeout = 20_000

/** Returns a reader for the blocks below the pin `root`. */
export function blocksBelow ({ client, signal, backup }: ClientContext, root: CID): BatchedGet {
  const remote = remoteCluster(client, signal, blockTimeout)
  const get = batchedGet({
    many: (cids) => remote.blocks(cids.map((cid) => ({ cid, root }))),
    one: async (cid) => await remote.block(root, cid)
  })
  return backup?.blockGet ?? (async (cid, options) => await get(cid, options).finally(advanced))
}
