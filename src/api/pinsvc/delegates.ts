/** Delegates: the IPFS nodes that a client should connect to so that a new pin is fetched quickly. */
import type { Cluster } from '../../cluster/cluster.ts'
import { ipfsAddressesIn } from '../../cluster/ipfs/ipfs-sources.ts'
import type { Pin } from '../../model/pin/pin.ts'
import { isEverywhere } from '../../model/pin/pin.ts'
import { largeClusterSize } from '../../network/monitor/pace.ts'

/** Returns the IPFS addresses of the pin's allocated peers, or of some of them in a large cluster, taken from their ping metrics. */
export function delegatesOf (cluster: Pick<Cluster, 'metrics'>, pin: Pin): readonly string[] {
  const holders = isEverywhere(pin) ? undefined : new Set(pin.allocations.map(String))
  return cluster.metrics('ping').filter(({ peer }) => holders?.has(peer.toString()) !== false)
    .slice(0, largeClusterSize).flatMap((ping) => ipfsAddressesIn(ping).map(String))
}
