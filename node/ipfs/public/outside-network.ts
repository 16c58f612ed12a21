/** Fetches the content of customers from the public network, and never from a machine of the cluster. */
import type { OutsideNetwork } from '../../../src/api/pinsvc/customers/fetch-request.ts'
import { peerIdOfText } from '../../../src/base/encoding/parse-address.ts'
import type { BandwidthLimits } from '../../../src/network/bandwidth/limits.ts'
import type { Monitor } from '../../../src/network/monitor/monitor.ts'
import { hiddenBy, isRelayed, peerOf } from '../../../src/network/transport/addresses.ts'
import { mayBePublic } from '../dht/address-guard.ts'
import type { PublicNetwork } from './public-network.ts'
import type { PublicNode } from './public-node.ts'
import { Session } from './session.ts'

export interface OutsideComponents {
  readonly node: PublicNode
  readonly network: Pick<PublicNetwork, 'sessionComponents'>
  readonly monitor: Pick<Monitor, 'latestValid' | 'latestPing'>
  readonly limits: Pick<BandwidthLimits, 'gate'>
}

/** The maximum numbers of delegates, as in the specification, and of nodes from `origins` that are dialed. */
const [maxDelegates, maxOrigins] = [20, 8]

export function outsideNetwork ({ node, network, monitor, limits }: OutsideComponents): OutsideNetwork {
  const { libp2p, guard, settings: { privateOrigins } } = node
  const [isAllowed, gate] = [hiddenBy(privateOrigins), limits.gate()]
  return {
    delegates: () => {
      const all = libp2p.getMultiaddrs()
      const usable = all.filter((address) => mayBePublic(address) || isAllowed(address))
      // The specification requires one, and a bare ID reveals no local address.
      return usable.length === 0 ? [`/p2p/${libp2p.peerId.toString()}`] : usable.slice(0, maxDelegates).map(String)
    },
    open: (root, origins, signal) => {
      // The kubo of a member would supply any private block that it has.
      const members = new Set(
        monitor.latestValid('ping').map(({ peer }) => monitor.latestPing(peer)?.ipfsId?.toString())
      )
      const isOutside = (peer: string): boolean => !members.has(peer)
      guard.trust(origins.filter((address) => isAllowed(address) && !isRelayed(address)), signal)
      const providers = [...Map.groupBy(origins, (address) => peerOf(address)?.toString())].slice(0, maxOrigins)
        .flatMap(([id, addresses]) => id && isOutside(id) ? { peer: peerIdOfText(id), addresses, urls: [] } : [])
      const components = network.sessionComponents(root, providers.map(({ peer }) => peer), isOutside)
      const session = new Session(components, root, signal)
      session.begin(providers)
      return async (cid) => await gate.run({ signal }, async () => await session.fetch(cid, signal))
    }
  }
}
