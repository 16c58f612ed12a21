/** Rewrites `service.json` for a peer that joins another cluster. */
import type { PeerId } from '@libp2p/interface'
import type { Multiaddr } from '@multiformats/multiaddr'
import { isObject, spellingOf } from '../base/encoding/object-fields.ts'
import { withKeys, withSection } from './document.ts'
import { replaced } from './for-go.ts'
import type { JsonObject } from './json.ts'
import { type ReplicationMode, withoutRepair, withRepair } from './replication.ts'
import { defaultsOf } from './schema/schema.ts'
import { encodeSection } from './schema/write-section.ts'
import { raftSchema } from './sections/raft.ts'

/** The settings with which a peer offers storage in return for rewards. Omitted settings keep their current values. */
export interface Offer {
  readonly payTo?: string | undefined
  /** Storage offered, in bytes. */
  readonly maxStorage?: number | undefined
}

/** The settings that a peer needs to belong to a cluster. */
export interface Membership extends Offer {
  /** Peer ID of the peer that pays storage rewards. Undefined if the cluster has no rewards. */
  readonly payer?: string | undefined
  readonly secret: string
  readonly clusterName: string
  /** The public key of the member list. Undefined if the cluster has none. */
  readonly memberListKey?: string | undefined
  readonly trustedPeers: '*' | readonly PeerId[]
  /** Addresses of the peers to connect to at each start. */
  readonly addresses: readonly Multiaddr[]
  /** Whether the peer is a read-only follower. If omitted, the current setting is kept. */
  readonly isReader?: boolean | undefined
  /** Whether the cluster uses Raft instead of CRDT consensus. @default false */
  readonly isRaft?: boolean | undefined
  /** Whether the cluster allows light peers, which run in browser tabs. If omitted, the current setting is kept. */
  readonly allowLightPeers?: boolean | undefined
  /** What the cluster's reconciler does. If omitted, the current settings are kept. */
  readonly replication?: ReplicationMode | 'off' | undefined
  /** The default replication factors. If omitted, the current settings are kept. */
  readonly copies?: readonly [min: number, max: number] | undefined
  /** Whether to make the peer portable. Otherwise, the current setting is kept. @default false */
  readonly portable?: boolean | undefined
}

export const withTrusted = (document: JsonObject, peers: readonly string[]): JsonObject =>
  replaced(
    document,
    'consensus',
    (group) => replaced(group, 'crdt', (crdt) => withKeys(crdt, { trusted_peers: peers }))
  )

export const withPayer = (document: JsonObject, payer: string | undefined, payTo?: string): JsonObject =>
  payer === undefined
    ? withKeys(document, { rewards: undefined })
    : withSection(document, ['rewards'], { payer, ...payTo === undefined ? {} : { pay_to: payTo } })

/**
 * Sets the storage budget, and sets the size limit of the embedded IPFS store to the same value. The store could
 * otherwise fill up before the budget is reached.
 */
const withStorage = (document: JsonObject, bytes: number): JsonObject =>
  replaced(
    withSection(document, ['pin_tracker', 'stateless'], { max_storage: bytes }),
    'ipfs_connector',
    (group) => replaced(group, 'helia', (helia) => withKeys(helia, { storage_max: bytes }))
  )

/** Any member may become the reconciler, so none may repair or rebalance unless the cluster does. */
const withReplication = (document: JsonObject, mode: ReplicationMode | 'off'): JsonObject =>
  mode === 'off'
    ? withoutRepair(document)
    : withRepair(
      mode === 'repair' ? withSection(document, ['cluster', 'replication'], { rebalance: undefined }) : document,
      mode
    )

/**
 * Returns the document with the settings of the cluster to join. If the peer has state from its old cluster, pass the
 * name of a new datastore folder as `pinset`. The folder must change at the same time as the secret, so that the peer
 * does not leak its old pins into the new cluster.
 */
export function joined (
  document: JsonObject,
  { secret, clusterName, trustedPeers, addresses, isReader, isRaft, allowLightPeers, replication, copies, ...others }:
    Membership,
  pinset?: string
): JsonObject {
  const { payer, payTo, maxStorage, memberListKey, portable } = others
  const repairing = replication === undefined ? document : withReplication(document, replication)
  const offered = withPayer(maxStorage === undefined ? repairing : withStorage(repairing, maxStorage), payer, payTo)
  const cluster = replaced(offered, 'cluster', (section) => withKeys(section, {
    secret,
    previous_secrets: undefined,
    member_list_key: memberListKey,
    peer_addresses: addresses.map(String),
    ...copies && { replication_factor_min: copies[0], replication_factor_max: copies[1] },
    ...portable === true && { portable },
    ...isReader === undefined ? {} : { follower_mode: isReader ? true : undefined },
    ...allowLightPeers === undefined ? {} : { allow_light_peers: allowLightPeers ? true : undefined }
  }))
  const consensus = replaced(cluster, 'consensus', ({ crdt, raft, ...rest }) => {
    if (isRaft === true) return { ...rest, raft: raft ?? encodeSection(raftSchema, defaultsOf(raftSchema)) }
    const trusted = trustedPeers === '*' ? ['*'] : trustedPeers.map(String)
    return {
      ...rest,
      crdt: withKeys(isObject(crdt) ? crdt : {}, { cluster_name: clusterName, trusted_peers: trusted })
    }
  })
  // Add a datastore section if there is none, which is possible in a Raft configuration. The section is needed for CRDT
  // consensus, and for setting a new datastore folder.
  const whole = spellingOf(consensus, 'datastore') === undefined && (isRaft !== true || pinset !== undefined)
    ? { ...consensus, datastore: { leveldb: {} } }
    : consensus
  // Set the new folder in the `leveldb` section, and drop the sections of Go storage engines, which this peer does not
  // use.
  return pinset === undefined ? whole : replaced(whole, 'datastore', (engines) => {
    const name = spellingOf(engines, 'leveldb')
    const leveldb = name === undefined ? undefined : engines[name]
    return { leveldb: withKeys(isObject(leveldb) ? leveldb : {}, { folder: pinset }) }
  })
}
