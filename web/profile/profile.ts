/** What this browser stores about its peer: the identity, and the clusters that it joined. */
import { generateKeyPair, privateKeyFromProtobuf, privateKeyToProtobuf } from '@libp2p/crypto/keys'
import type { PrivateKey } from '@libp2p/interface'
import { sha256 } from '@noble/hashes/sha2.js'
import { base32 } from 'multiformats/bases/base32'
import { equals } from 'multiformats/bytes'
import { InvalidConfigError } from '../../src/errors.ts'
import type { JoinLink } from '../../src/join/join-link.ts'
import { decodeJoinLink, encodeJoinFragment } from '../../src/join/join-link.ts'
import { InvalidJoinLinkError } from '../../src/join/join-link.ts'
import { StoreError } from '../../src/store/errors.ts'
import type { Store } from '../../src/store/store.ts'
import { NotJoinedError, SecretNeededError } from '../errors.ts'
import { deleteDatabase } from '../store/database.ts'
import { openIdbStore } from '../store/idb-store.ts'
import type { WebPeerOptions } from '../web-peer.ts'

/** A join link with the secret of its cluster. */
export type FullLink = JoinLink & { readonly secret: string }

export interface Profile {
  readonly privateKey: PrivateKey
  /** What to join, secret included. */
  readonly link: FullLink
  /** Name of the store that holds this profile. */
  readonly store: string
  /** Prefix of the databases of this cluster: two clusters never share a pinset. */
  readonly databases: string
  /** The peer's name that the app gave, now or at an earlier start. */
  readonly name: string | undefined
}

export type ProfileOptions = Pick<WebPeerOptions, 'secret' | 'keepSecret' | 'name'> & {
  readonly join?: JoinLink | undefined
}

const keys = { identity: 'identity', joined: 'joined', known: 'databases', name: 'name' } as const
const encoder = new TextEncoder()
const decoder = new TextDecoder()
const databaseOf = (store: string): string => `${store}-profile`

async function isEmpty (profile: Store): Promise<boolean> {
  for await (const _ of profile.keys({ limit: 1 })) return false
  return true
}

/**
 * Opens the store of a profile for `work`. Tabs that open it at the same time make one identity, not two. An empty
 * profile is deleted afterwards.
 */
export async function inProfile<T> (store: string, work: (profile: Store) => Promise<T>): Promise<T> {
  return await navigator.locks.request(databaseOf(store), async () => {
    const profile = await openIdbStore(databaseOf(store))
    try {
      return await work(profile)
    } finally {
      const isOver = await isEmpty(profile).catch(() => false)
      await profile.close()
      if (isOver) await deleteDatabase(databaseOf(store))
    }
  }) as T
}

/** Reads the profile, or makes it, and stores what was joined. Throws NotJoinedError and SecretNeededError. */
export async function loadProfile (store: string, options: ProfileOptions): Promise<Profile> {
  return await inProfile(store, async (profile) => {
    const [key, named] = await profile.getMany([keys.identity, keys.name])
    const link = withSecret(options, await linkOf(profile, keys.joined))
    const privateKey = key === undefined ? await generateKeyPair('Ed25519') : privateKeyFromProtobuf(key)
    const databases = `${store}-${clusterKey(link)}`
    const name = options.name ?? (named === undefined ? undefined : decoder.decode(named))
    await keep(
      profile,
      {
        [keys.identity]: privateKeyToProtobuf(privateKey),
        [keys.joined]: linkToKeep(link, options),
        [keys.known]: encoder.encode([...new Set([...await knownDatabases(profile), databases])].join('\n')),
        ...name === undefined ? {} : { [keys.name]: encoder.encode(name) }
      },
      { isNeeded: key === undefined }
    )
    return { privateKey, link, store, databases, name }
  })
}

/** The link that was joined, without the secret where it is not to be kept. */
export const linkToKeep = (link: JoinLink, { keepSecret }: Pick<WebPeerOptions, 'keepSecret'>): Uint8Array =>
  encoder.encode(encodeJoinFragment(keepSecret === false ? { ...link, secret: undefined } : link))

/**
 * Writes the entries that have changed. Without `isNeeded` a full store is no error, so that a full browser can still
 * open what it holds.
 */
export async function keep (
  profile: Store,
  entries: Readonly<Record<string, Uint8Array>>,
  { isNeeded }: { readonly isNeeded: boolean }
): Promise<void> {
  const before = await profile.getMany(Object.keys(entries))
  await profile.batch(
    Object.entries(entries).flatMap(([key, value], index) => {
      const there = before[index]
      return there !== undefined && equals(there, value) ? [] : [{ type: 'put', key, value } as const]
    })
  ).catch((error: unknown) => {
    if (isNeeded || !(error instanceof StoreError) || error.reason !== 'full') throw error
  })
}

/** A link that is kept under this key; by default the one that was joined last. */
export async function linkOf (profile: Store, key: string = keys.joined): Promise<JoinLink | undefined> {
  const kept = await profile.get(key)
  return kept === undefined ? undefined : decodeJoinLink(decoder.decode(kept))
}

/** Prefixes of the databases of every cluster that joined with this profile. */
export async function knownDatabases (profile: Store): Promise<readonly string[]> {
  const known = await profile.get(keys.known)
  return known === undefined ? [] : decoder.decode(known).split('\n')
}

/** Databases of one cluster. */
export const databaseNames = (
  prefix: string
): { readonly state: string, readonly pins: string, readonly blocks: string } => ({
  state: `${prefix}-state`,
  pins: `${prefix}-pins`,
  blocks: `${prefix}-blocks`
})

/** Deletes what was stored of one cluster, and the identity with the last one. */
export async function deleteCluster ({ store, databases, link }: Profile): Promise<void> {
  for (const name of Object.values(databaseNames(databases))) await deleteDatabase(name)
  await inProfile(store, async (profile) => {
    const known = (await knownDatabases(profile)).filter((prefix) => prefix !== databases)
    const joined = await linkOf(profile)
    const gone = known.length === 0
      ? Object.values(keys)
      : joined?.clusterName === link.clusterName
          // Without `keepSecret` the name is all that was kept.
          && (joined.secret ?? link.secret).toLowerCase() === link.secret.toLowerCase()
      ? [keys.joined]
      : []
    await profile.batch(gone.map((key) => ({ type: 'del', key })))
    if (known.length > 0) await keep(profile, { [keys.known]: encoder.encode(known.join('\n')) }, { isNeeded: false })
  })
}

/** The join link in `join`; undefined where it holds none, such as any other fragment of an address. */
export function givenLink (join: WebPeerOptions['join']): JoinLink | undefined {
  if (typeof join !== 'string') return join
  const link = decodeJoinLink(join)
  if (link === undefined && join !== '' && !join.startsWith('#')) {
    throw new InvalidJoinLinkError('this is not a join link')
  }
  return link
}

/**
 * The link to join, with its secret. `before` is the link that was joined before. It is the default, and supplies the
 * secret of a cluster with the same name.
 */
export function withSecret ({ join, secret }: ProfileOptions, before: JoinLink | undefined): FullLink {
  const link = join ?? before
  if (link === undefined) throw new NotJoinedError()
  if (secret !== undefined && !/^[0-9a-f]{64}$/i.test(secret)) {
    throw new InvalidConfigError('secret', 'must be 64 hexadecimal characters')
  }
  const kept = before?.clusterName === link.clusterName ? before.secret : undefined
  const found = secret ?? link.secret ?? kept
  if (found === undefined) throw new SecretNeededError(link.clusterName)
  return { ...link, secret: found }
}

/** Identifies a cluster by a hash of its secret that nothing else uses, so the secret stays hidden. */
export const clusterKey = ({ clusterName, secret }: FullLink): string =>
  base32.encode(sha256(encoder.encode(`pinswarm databases/1\n${clusterName}\n${secret.toLowerCase()}`)).subarray(0, 10))
    .slice(1)
