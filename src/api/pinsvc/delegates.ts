/** Delegates: the IPFS nodes that a client should connect to so that a new pin is fetched quickly. */
import type { Cluster } from '../../cluster/cluster.ts'
import { ipfsAddressesIn } from '../../cluster/ipfs/ipfs-sources.ts'
import type { Pin } from '../../model/pin/pin.ts'
import { isEverywhere } from '../../model/pin/pin.ts'

/** Returns the IPFS addresses of the pin's allocated peers, taken from their ping metrics. */
export function delegatesOf (cluster: Pick<Cluster, 'metrics'>, pin: Pin): readonly string[] {
  const holders = isEverywhere(pin) ? undefined : new Set(pin.allocations.map(String))
  return cluster.metrics('ping').flatMap((ping) =>
    holders === undefined || holders.has(ping.peer.toString()) ? ipfsAddressesIn(ping).map(String) : []
  )
}
