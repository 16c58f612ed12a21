/** `service.json` of a peer that changes to another cluster. */
import type { PeerId } from '@libp2p/interface'
import type { Multiaddr } from '@multiformats/multiaddr'
import { isObject, spellingOf } from '../encoding/object-fields.ts'
import { replaced } from './for-go.ts'
import type { Json, JsonObject } from './json.ts'
import { defaultsOf } from './schema/schema.ts'
import { encodeSection } from './schema/write-section.ts'
import { raftSchema } from './sections/raft.ts'

/** What the owner of a peer says. What he leaves out stays as before. */
export interface Offer {
  readonly payTo?: string | undefined
  /** Bytes. */
  readonly maxStorage?: number | undefined
}

/** What a member has to know of its cluster. */
export interface Membership extends Offer {
  /** @default the cluster has no rewards */
  readonly payer?: string | undefined
  readonly secret: string
  readonly clusterName: string
  readonly trustedPeers: '*' | readonly PeerId[]
  /** Members through which it finds the others at each start. */
  readonly addresses: readonly Multiaddr[]
  /** It follows, and changes nothing. @default as before */
  readonly isReader?: boolean | undefined
  /** @default it has CRDT consensus */
  readonly isRaft?: boolean | undefined
  /** @default as before */
  readonly allowLightPeers?: boolean | undefined
}

/** Undefined takes the key out. */
function withKeys (section: JsonObject, values: Readonly<Record<string, Json | undefined>>): JsonObject {
  const kept = Object.entries(section).filter(([name]) => !Object.hasOwn(values, name.toLowerCase()))
  return Object.fromEntries([
    ...kept,
    ...Object.entries(values).flatMap(([key, value]) =>
      value === undefined ? [] : [[spellingOf(section, key) ?? key, value] as const]
    )
  ])
}

/** Sets keys of a section, which is made where it is missing. */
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

/** The embedded store has a limit of its own, which would be reached first. */
const withStorage = (document: JsonObject, bytes: number): JsonObject =>
  replaced(
    withSection(document, ['pin_tracker', 'stateless'], { max_storage: bytes }),
    'ipfs_connector',
    (group) => replaced(group, 'helia', (helia) => withKeys(helia, { storage_max: bytes }))
  )

/**
 * Replaces the membership in the document. `pinset` names a new folder for the state, if there was a state. Both change
 * in one write, because a new secret beside the old pinset would bring the old pins into the new cluster.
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
  // A configuration for Raft may have no datastore.
  const whole = spellingOf(consensus, 'datastore') === undefined && (isRaft !== true || pinset !== undefined)
    ? { ...consensus, datastore: { leveldb: {} } }
    : consensus
  // Sections of engines that Go has say nothing of where this peer keeps its state.
  return pinset === undefined ? whole : replaced(whole, 'datastore', (engines) => {
    const name = spellingOf(engines, 'leveldb')
    const leveldb = name === undefined ? undefined : engines[name]
    return { leveldb: withKeys(isObject(leveldb) ? leveldb : {}, { folder: pinset }) }
  })
}
