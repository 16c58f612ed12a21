/** The peer's profile in browser storage: its identity and the clusters that it has joined. */
import { generateKeyPair, privateKeyFromProtobuf, privateKeyToProtobuf } from '@libp2p/crypto/keys'
import type { PrivateKey } from '@libp2p/interface'
import { equals } from 'multiformats/bytes'
import type { CID } from 'multiformats/cid'
import { InvalidConfigError } from '../../src/base/errors.ts'
import { StoreError } from '../../src/base/store/errors.ts'
import type { Store } from '../../src/base/store/store.ts'
import { clusterKey } from '../../src/network/join/cluster-key.ts'
import type { InvitationKey, JoinLink } from '../../src/network/join/join-link.ts'
import { decodeJoinLink, encodeJoinFragment } from '../../src/network/join/join-link.ts'
import { InvalidJoinLinkError, noTabsInRaft } from '../../src/network/join/join-link.ts'
import { readHeads } from '../../src/pinset/crdt-map/store/state.ts'
import { NotJoinedError, SecretNeededError } from '../errors.ts'
import { deleteDatabase } from '../store/database.ts'
import { openIdbStore } from '../store/idb-store.ts'
import type { WebPeerOptions } from '../web-peer.ts'
import { redeemInPage } from './redeem.ts'

/** A join link with the secret of its cluster. */
export type FullLink = JoinLink & { readonly secret: string }

export interface Profile {
  readonly privateKey: PrivateKey
  /** The join link, including the secret. */
  readonly link: FullLink
  /** Name of the store that holds this profile. */
  readonly store: string
  /** Prefix of this cluster's databases, so that two clusters never share a pinset. */
  readonly databases: string
  /** The peer name that the app set, either on this start or on an earlier start. */
  readonly name: string | undefined
  /** The signed member list that was received in exchange for an invitation. */
  readonly memberList?: string | undefined
}

export type ProfileOptions = Pick<WebPeerOptions, 'secret' | 'keepSecret' | 'name'> & {
  readonly join?: JoinLink | undefined
}

const keys = {
  identity: 'identity',
  joined: 'joined',
  known: 'databases',
  name: 'name',
  invitation: 'invitation',
  members: 'members'
} as const
const encoder = new TextEncoder()
const decoder = new TextDecoder()
const databaseOf = (store: string): string => `${store}-profile`

const identityOf = async (stored: Uint8Array | undefined): Promise<PrivateKey> =>
  stored === undefined ? await generateKeyPair('Ed25519') : privateKeyFromProtobuf(stored)

async function isEmpty (profile: Store): Promise<boolean> {
  for await (const _ of profile.keys({ limit: 1 })) return false
  return true
}

/**
 * Opens the profile's store and runs `work` on it. A lock is held meanwhile, so that concurrent tabs do not each create
 * an identity. Afterwards, the database is deleted if it is empty.
 */
export async function inProfile<T> (store: string, work: (profile: Store) => Promise<T>): Promise<T> {
  return await navigator.locks.request(databaseOf(store), async () => {
    const profile = await openIdbStore(databaseOf(store))
    try {
      return await work(profile)
    } finally {
      const isUnused = await isEmpty(profile).catch(() => false)
      await profile.close()
      if (isUnused) await deleteDatabase(databaseOf(store))
    }
  }) as T
}

/** Loads or creates the profile and saves the join link. Throws NotJoinedError or SecretNeededError. */
export async function loadProfile (store: string, options: ProfileOptions): Promise<Profile> {
  return await inProfile(store, async (profile) => {
    const [key, named, members] = await profile.getMany([keys.identity, keys.name, keys.members])
    const link = withSecret(options, await linkOf(profile, keys.joined))
    const privateKey = await identityOf(key)
    const databases = `${store}-${clusterKey(link)}`
    const name = options.name ?? (named === undefined ? undefined : decoder.decode(named))
    await saveChanges(
      profile,
      {
        [keys.identity]: privateKeyToProtobuf(privateKey),
        [keys.joined]: encodeLink(link, options),
        [keys.known]: encoder.encode([...new Set([...await knownDatabases(profile), databases])].join('\n')),
        ...name === undefined ? {} : { [keys.name]: encoder.encode(name) }
      },
      { isNeeded: key === undefined }
    )
    const [listKey, memberList] = decoder.decode(members).split('\n')
    return { privateKey, link, store, databases, name, ...listKey === link.memberListKey && { memberList } }
  })
}

/** Returns the saved peer name, which another tab may have changed since the profile was loaded. */
export async function currentName ({ store, name }: Profile): Promise<string | undefined> {
  const saved = await inProfile(store, async (profile) => await profile.get(keys.name))
  return saved === undefined ? name : decoder.decode(saved)
}

export async function saveName ({ store }: Profile, name: string): Promise<void> {
  await inProfile(
    store,
    async (profile) => await saveChanges(profile, { [keys.name]: encoder.encode(name) }, { isNeeded: true })
  )
}

/** Returns the heads of the pinset that this profile has stored for a cluster, or undefined if they cannot be read. */
async function storedHeads (profile: Store, databases: string): Promise<readonly CID[] | undefined> {
  if (!(await knownDatabases(profile)).includes(databases)) return []
  const state = await openIdbStore(databaseNames(databases).state)
  const heads = await readHeads(state, '/c').catch(() => undefined)
  await state.close()
  return heads
}

/**
 * Exchanges an invitation for the complete join link. If the profile has already used this invitation, returns the
 * saved link instead, so that a page reload works even if the invitation has expired or its issuer is offline.
 */
export async function useInvitation (
  store: string,
  invitation: InvitationKey,
  addresses: JoinLink['addresses'],
  options: WebPeerOptions
): Promise<JoinLink> {
  return await inProfile(store, async (profile) => {
    const [key, used] = await profile.getMany([keys.identity, keys.invitation])
    const saved = await linkOf(profile)
    // Only a prefix of the key is saved, because the whole key could be exchanged for the secret.
    const prefix = invitation.key.slice(0, 16)
    if (
      saved?.secret !== undefined && decoder.decode(used) === prefix
      && clusterKey({ ...saved, secret: saved.secret }) === invitation.clusterKey
    ) return saved
    const privateKey = await identityOf(key)
    await saveChanges(profile, { [keys.identity]: privateKeyToProtobuf(privateKey) }, { isNeeded: true })
    const heads = await storedHeads(profile, `${store}-${invitation.clusterKey}`)
    const { link, members } = await redeemInPage(privateKey, { key: invitation.key, addresses, heads }, options)
    if (link.isRaft === true) throw new InvalidJoinLinkError(noTabsInRaft)
    await saveChanges(
      profile,
      {
        [keys.joined]: encodeLink(link, options),
        [keys.invitation]: encoder.encode(prefix),
        [keys.members]: encoder.encode(`${link.memberListKey ?? ''}\n${members}`)
      },
      { isNeeded: true }
    )
    return link
  })
}

/** Encodes a join link for storage, without the secret if `keepSecret` is false. */
export const encodeLink = (link: JoinLink, { keepSecret }: Pick<WebPeerOptions, 'keepSecret'>): Uint8Array =>
  encoder.encode(encodeJoinFragment(keepSecret === false ? { ...link, secret: undefined } : link))

/**
 * Writes the entries that have changed. Unless `isNeeded` is true, quota errors are ignored, so that a browser with
 * full storage can still open its existing data.
 */
export async function saveChanges (
  profile: Store,
  entries: Readonly<Record<string, Uint8Array>>,
  { isNeeded }: { readonly isNeeded: boolean }
): Promise<void> {
  const before = await profile.getMany(Object.keys(entries))
  await profile.batch(
    Object.entries(entries).flatMap(([key, value], index) => {
      const current = before[index]
      return current !== undefined && equals(current, value) ? [] : [{ type: 'put', key, value } as const]
    })
  ).catch((error: unknown) => {
    if (isNeeded || !(error instanceof StoreError) || error.reason !== 'full') throw error
  })
}

/** Returns the link stored under `key`, by default the most recently joined one. */
export async function linkOf (profile: Store, key: string = keys.joined): Promise<JoinLink | undefined> {
  const saved = await profile.get(key)
  return saved === undefined ? undefined : decodeJoinLink(decoder.decode(saved))
}

/** Returns the database prefixes of all clusters joined with this profile. */
export async function knownDatabases (profile: Store): Promise<readonly string[]> {
  const known = await profile.get(keys.known)
  return known === undefined ? [] : decoder.decode(known).split('\n')
}

/** Returns the names of one cluster's databases. */
export const databaseNames = (
  prefix: string
): { readonly state: string, readonly pins: string, readonly blocks: string } => ({
  state: `${prefix}-state`,
  pins: `${prefix}-pins`,
  blocks: `${prefix}-blocks`
})

/** Deletes a cluster's stored data. Also deletes the identity if this was the last cluster. */
export async function deleteCluster ({ store, databases, link }: Profile): Promise<void> {
  for (const name of Object.values(databaseNames(databases))) await deleteDatabase(name)
  await inProfile(store, async (profile) => {
    const known = (await knownDatabases(profile)).filter((prefix) => prefix !== databases)
    const joined = await linkOf(profile)
    const obsolete = known.length === 0
      ? Object.values(keys)
      : joined?.clusterName === link.clusterName
          // A link that was stored without its secret (`keepSecret: false`) is matched by cluster name only.
          && (joined.secret ?? link.secret).toLowerCase() === link.secret.toLowerCase()
      ? [keys.joined, keys.invitation, keys.members]
      : []
    await profile.batch(obsolete.map((key) => ({ type: 'del', key })))
    if (known.length > 0) {
      await saveChanges(profile, { [keys.known]: encoder.encode(known.join('\n')) }, { isNeeded: false })
    }
  })
}

/** Decodes the `join` option. Returns undefined if it holds no join link, such as an unrelated URL fragment. */
export function givenLink (join: WebPeerOptions['join']): JoinLink | undefined {
  const link = typeof join === 'string' ? decodeJoinLink(join) : join
  if (link === undefined && typeof join === 'string' && join !== '' && !join.startsWith('#')) {
    throw new InvalidJoinLinkError('the join option is not a valid join link')
  }
  return link && withoutUntrustedAddress(link)
}

/**
 * Leaves out the address of a join page with a generated certificate, unless this page is on the same host, or the link
 * has no other address. Every dial of that address would fail, and log a certificate error.
 */
function withoutUntrustedAddress ({ isSelfSigned, ...link }: JoinLink): JoinLink {
  const [first, ...others] = link.addresses
  const host = first?.getComponents()[0]?.value?.toLowerCase()
  const isOnJoinPage = location.protocol === 'https:' && location.hostname.replaceAll(/[[\]]/g, '') === host
  return isSelfSigned === true && !isOnJoinPage && others.length > 0 ? { ...link, addresses: others } : link
}

/**
 * Returns the join link to use, including the cluster secret. If the `join` option is not set, this is the previously
 * used link (`before`). If the link has no secret, the secret is taken from `before`, provided that both links name the
 * same cluster.
 */
export function withSecret ({ join, secret }: ProfileOptions, before: JoinLink | undefined): FullLink {
  const link = join ?? before
  if (link === undefined) throw new NotJoinedError()
  if (secret !== undefined && !/^[0-9a-f]{64}$/i.test(secret)) {
    throw new InvalidConfigError('secret', 'must be 64 hexadecimal characters')
  }
  const saved = before?.clusterName === link.clusterName ? before.secret : undefined
  const found = secret ?? link.secret ?? saved
  if (found === undefined) throw new SecretNeededError(link.clusterName)
  // A link that is older than the cluster's member list has no key for that list. In that case, keep the saved key, so
  // that the peer still uses the list.
  const memberListKey = link.memberListKey ?? (found === saved ? before?.memberListKey : undefined)
  return { ...link, secret: found, ...memberListKey !== undefined && { memberListKey } }
}
