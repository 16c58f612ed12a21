/** The settings of a crowd, and the behavior of real members that it imitates. */
import { largeClusterSize, type Pace, paceOf, regularInterval, regularTtl } from '../../../src/network/monitor/pace.ts'

export interface CrowdOptions {
  readonly size: number
  readonly secret: string
  /** The trusted server: its libp2p address, which ends in its peer ID, and the URL of its REST API. */
  readonly server: { readonly address: string, readonly api: string }
  /** Whether members publish and gossip as in release 0.5.0, whatever the size of the cluster. */
  readonly isUnpaced: boolean
  /** The share of the members that listen on no port, from 0 to 1. */
  readonly natShare: number
  /** The number of IPFS addresses in the pings of half of the members. The others announce none. */
  readonly ipfsAddresses: number
}

/** The interval in ms at which a member's connection monitor pings each connection. */
export const connectionPingInterval = 15_000
/** The interval between gossipsub heartbeats, in ms. */
export const heartbeatInterval = 10_000
/** The number of members that connect to each real peer other than the trusted server. */
export const neighborCount = 24

/** Returns true if the members behave as those of a large cluster. */
export const isLarge = ({ size, isUnpaced }: CrowdOptions): boolean => size > largeClusterSize && !isUnpaced

export const paceIn = ({ size, isUnpaced }: CrowdOptions, metric: string): Pace =>
  isUnpaced ? { interval: regularInterval, ttl: regularTtl } : paceOf(metric, size)

/** The probabilities with which a member selects a given neighbor. */
export interface GossipOdds {
  /** For its mesh. */
  readonly graft: number
  /** For the IHAVE message of one heartbeat, if the neighbor is not in the mesh. */
  readonly ihave: number
}

export function gossipOddsIn (options: CrowdOptions): GossipOdds {
  const { neighbors, mesh, lazy } = isLarge(options)
    ? { neighbors: neighborCount, mesh: 4, lazy: 2 }
    // These members connect to each other until they reach the default `low_water`.
    : { neighbors: Math.min(options.size, 100), mesh: 24, lazy: 24 }
  return { graft: Math.min(1, mesh / neighbors), ihave: Math.min(1, lazy / Math.max(1, neighbors - mesh)) }
}
