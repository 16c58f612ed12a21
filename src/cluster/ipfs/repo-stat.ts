/** The combined IPFS storage of all peers. */
import type { PeerId } from '@libp2p/interface'
import { within } from '../../async/signals.ts'
import type { AbortOptions } from '../../component.ts'
import { errorText } from '../../component.ts'
import type { RepoStat } from '../../ipfs/ipfs.ts'
import { responseTimeout } from '../../rpc/rpc.ts'
import type { PeerContext } from '../components.ts'
import { isAuthorizationError } from '../errors.ts'

type Components = Pick<PeerContext, 'self' | 'connector' | 'consensus' | 'rpc' | 'clock' | 'log'>

/** Sums the repository size and storage limit of all peers that respond. */
export async function repoStat (
  { self, connector, consensus, rpc, clock, log }: Components,
  { signal }: AbortOptions = {}
): Promise<RepoStat> {
  const query = async (peer: PeerId, options: AbortOptions): Promise<RepoStat> =>
    peer.equals(self) ? await connector.repoStat(options) : await rpc.call(peer, 'IPFSConnector.RepoStat', {}, options)
  const members = await consensus.peerset.peers()
  const stats = await Promise.all(members.map(async (peer): Promise<readonly RepoStat[]> => {
    try {
      return [await within(clock, responseTimeout, { signal }, async (options) => await query(peer, options))]
    } catch (error) {
      signal?.throwIfAborted()
      if (!isAuthorizationError(error)) log.error(`${peer.toString()} repo/stat errored:`, errorText(error))
      return []
    }
  }))
  return stats.flat().reduce(
    (sum, { repoSize, storageMax }) => ({ repoSize: sum.repoSize + repoSize, storageMax: sum.storageMax + storageMax }),
    { repoSize: 0n, storageMax: 0n }
  )
}
