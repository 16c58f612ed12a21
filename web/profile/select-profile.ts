/**
 * Chooses the profile of a page that names no store. Each cluster has its own profile, and a page gets that of the
 * cluster which its path joined last. So two apps of one origin share no membership. Clusters that version 0.1.0 joined
 * stay in the one profile that it made.
 */
import type { JoinLink } from '../../src/join/join-link.ts'
import { InvalidJoinLinkError, noTabsInRaft } from '../../src/join/join-link.ts'
import { decodeJoinLink } from '../../src/join/join-link.ts'
import type { Store } from '../../src/store/store.ts'
import { prefixRange } from '../../src/store/store.ts'
import { NotJoinedError } from '../errors.ts'
import type { WebPeerOptions } from '../web-peer.ts'
import type { Profile, ProfileOptions } from './profile.ts'
import {
  clusterKey,
  deleteCluster,
  givenLink,
  inProfile,
  keep,
  knownDatabases,
  linkOf,
  linkToKeep,
  loadProfile,
  withSecret
} from './profile.ts'

/**
 * The store of version 0.1.0. Its profile also lists the joined clusters, by the prefix of their databases, and for
 * each folder of the site the cluster that was joined there last.
 */
export const firstStore = 'pinswarm'
const clusterPrefix = 'web/cluster/'
const pathPrefix = 'web/path/'

const encoder = new TextEncoder()
const decoder = new TextDecoder()

interface Known {
  /** What this page joined last, or version 0.1.0 did. */
  readonly before: JoinLink | undefined
  /** By the prefix of their databases. */
  readonly clusters: ReadonlyMap<string, JoinLink>
}

async function listed (first: Store, prefix: string): Promise<ReadonlyMap<string, string>> {
  const found = new Map<string, string>()
  for await (const rows of first.entries(prefixRange(prefix))) {
    for (const [key, value] of rows) found.set(key.slice(prefix.length), decoder.decode(value))
  }
  return found
}

async function readKnown (first: Store): Promise<Known> {
  const clusters = new Map<string, JoinLink>()
  for (const [databases, text] of await listed(first, clusterPrefix)) {
    const link = decodeJoinLink(text)
    if (link !== undefined) clusters.set(databases, link)
  }
  // In order: the last one is the nearest folder.
  const here = [...await listed(first, pathPrefix)].findLast(([path]) => location.pathname.startsWith(path))?.[1]
  return { clusters, before: here === undefined ? await linkOf(first) : clusters.get(here) }
}

/** The store of the profile that these options mean, and the whole link. */
async function find (options: ProfileOptions): Promise<{ readonly store: string, readonly join: JoinLink }> {
  return await inProfile(firstStore, async (first) => {
    const { before, clusters } = await readKnown(first)
    const join = options.join ?? before
    if (join === undefined) throw new NotJoinedError([...clusters.values()].map(({ clusterName }) => clusterName))
    const namesakes = [...clusters.values()].filter(({ clusterName, secret }) =>
      clusterName === join.clusterName && secret !== undefined
    )
    const link = withSecret(
      { ...options, join },
      before?.clusterName === join.clusterName ? before : namesakes.length === 1 ? namesakes[0] : undefined
    )
    const key = clusterKey(link)
    const own = `${firstStore}-${key}`
    const isFirst = !clusters.has(`${own}-${key}`) && (await knownDatabases(first)).includes(own)
    return { store: isFirst ? firstStore : own, join: link }
  })
}

/** Opens the profile that these options mean, and joins. */
export async function openProfile ({ store, join, ...options }: WebPeerOptions): Promise<Profile> {
  const link = givenLink(join)
  if (link?.isRaft === true) throw new InvalidJoinLinkError(noTabsInRaft)
  if (store !== undefined) return await loadProfile(store, { ...options, join: link })
  const found = await find({ ...options, join: link })
  const profile = await loadProfile(found.store, { ...options, join: found.join })
  await inProfile(firstStore, async (first) => {
    const { pathname } = location
    await keep(
      first,
      {
        [clusterPrefix + profile.databases]: linkToKeep(profile.link, options),
        [pathPrefix + pathname.slice(0, pathname.lastIndexOf('/') + 1)]: encoder.encode(profile.databases)
      },
      { isNeeded: false }
    )
  })
  return profile
}

/** Deletes what was stored of this cluster. */
export async function forget (profile: Profile): Promise<void> {
  await deleteCluster(profile)
  await inProfile(firstStore, async (first) => {
    const paths = [...await listed(first, pathPrefix)].filter(([, databases]) => databases === profile.databases)
    await first.batch(
      [clusterPrefix + profile.databases, ...paths.map(([path]) => pathPrefix + path)].map((key) => ({
        type: 'del',
        key
      }))
    )
  })
}

/** What `createWebPeer` would join without a link, without the secret; undefined where that is nothing. */
export async function joinedBefore (
  store: string = firstStore
): Promise<{ readonly link: Omit<JoinLink, 'secret'>, readonly hasSecret: boolean } | undefined> {
  const before = await inProfile(
    store,
    async (profile) => store === firstStore ? (await readKnown(profile)).before : await linkOf(profile)
  )
  if (before === undefined) return undefined
  const { secret, ...link } = before
  return { link, hasSecret: secret !== undefined }
}
