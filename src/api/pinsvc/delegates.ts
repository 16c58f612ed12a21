/** Whom to connect to so that a new pin is fetched soon. */
import type { Cluster } from '../../cluster/cluster.ts'
import { ipfsAddressesIn } from '../../cluster/ipfs/ipfs-sources.ts'
import type { Pin } from '../../pin/pin.ts'
import { isEverywhere } from '../../pin/pin.ts'

/** Addresses of the IPFS of those that are to hold the pin, as their pings announce them. */
export function delegatesOf (cluster: Pick<Cluster, 'metrics'>, pin: Pin): readonly string[] {
  const holders = isEverywhere(pin) ? undefined : new Set(pin.allocations.map(String))
  return cluster.metrics('ping').flatMap((ping) =>
    holders === undefined || holders.has(ping.peer.toString()) ? ipfsAddressesIn(ping).map(String) : []
  )
}
