/** Reads single blocks from the cluster, or from the backup that is open. */
import type { CID } from 'multiformats/cid'
import type { BlockGet } from '../../src/content/ipfs/dag/resolve.ts'
import { advanced } from '../system/progress-channel.ts'
import type { ClientContext } from './context.ts'
import { remoteCluster } from './remote-cluster.ts'

/** How long the peer searches for a block, in ms. */
const blockTimeout = 20_000

/** Returns a reader for the blocks below the pin `root`. */
export function blocksBelow ({ client, signal, backup }: ClientContext, root: CID): BlockGet {
  const remote = remoteCluster(client, signal, blockTimeout)
  return backup?.blockGet ?? (async (cid) => {
    const block = await remote.block(root, cid)
    advanced()
    return block
  })
}
