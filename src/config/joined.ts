/** Rewrites `service.json` for a peer that joins another cluster. */
import type { PeerId } from '@libp2p/interface'
import type { Multiaddr } from '@multiformats/multiaddr'
import { isObject, spellingOf } from '../encoding/object-fields.ts'
import { replaced } from './for-go.ts'
import type { Json, JsonObject } from './json.ts'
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
  readonly trustedPeers: '*' | readonly PeerId[]
  /** Addresses of the peers to connect to at each start. */
  readonly addresses: readonly Multiaddr[]
  /** Whether the peer is a read-only follower. If omitted, the current setting is kept. */
  readonly isReader?: boolean | undefined
  /** Whether the cluster uses Raft instead of CRDT consensus. @default false */
  readonly isRaft?: boolean | undefined
  /** Whether the cluster allows light peers, which run in browser tabs. If omitted, the current setting is kept. */
  readonly allowLightPeers?: boolean | undefined
}

/** Sets keys in a section. A value of undefined removes the key. */
function withKeys (section: JsonObject, values: Readonly<Record<string, Json | undefined>>): JsonObject {
  const kept = Object.entries(section).filter(([name]) => !Object.hasOwn(values, name.toLowerCase()))
  return Object.fromEntries([
    ...kept,
    ...Object.entries(values).flatMap(([key, value]) =>
      value === undefined ? [] : [[spellingOf(section, key) ?? key, value] as const]
    )
  ])
}

/** Sets keys in a nested section, creating the section if necessary. */
function withSection (object: JsonObject, [key, ...deeper]: readonly string[], values: JsonObject): JsonObject {
  if (key === undefined) return withKeys(object, values)
  const name = spellingOf(object, key) ?? key
  return { ...object, [name]: withSection(isObject(object[name]) ? object[name] : {}, deeper, values) }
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

/**
 * Returns the document with the settings of the cluster to join. If the peer has state from its old cluster, pass the
 * name of a new datastore folder as `pinset`. The folder must change at the same time as the secret, so that the peer
 * does not leak its old pins into the new cluster.
 */
export function joined (
  document: JsonObject,
  { secret, clusterName, trustedPeers, addresses, isReader, isRaft, allowLightPeers, payer, payTo, maxStorage }:
    Membership,
  pinset?: string
): JsonObject {
  const offered = withPayer(maxStorage === undefined ? document : withStorage(document, maxStorage), payer, payTo)
  const cluster = replaced(offered, 'cluster', (section) => withKeys(section, {
    secret,
    previous_secrets: undefined,
    peer_addresses: addresses.map(String),
    ...isReader === undefined ? {} : { follower_mode: isReader ? true : undefined },
    ...allowLightPeers === undefined ? {} : { allow_light_peers: allowLightPeers ? true : undefined }
  }))
  const consensus = replaced(cluster, 'consensus', ({ crdt, raft, ...others }) => {
    if (isRaft === true) return { ...others, raft: raft ?? encodeSection(raftSchema, defaultsOf(raftSchema)) }
    const trusted = trustedPeers === '*' ? ['*'] : trustedPeers.map(String)
    return {
      ...others,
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
