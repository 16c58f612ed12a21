/** Exchanges an invitation key for the cluster's settings, before `join` changes any setting. */
import { tcp } from '@libp2p/tcp'
import { webSockets } from '@libp2p/websockets'
import type { CID } from 'multiformats/cid'
import { createHash } from 'node:crypto'
import type { Config } from '../../../../src/config/config.ts'
import { applyEnvironment } from '../../../../src/config/environment.ts'
import { clusterKey } from '../../../../src/network/join/cluster-key.ts'
import type { InvitationKey } from '../../../../src/network/join/join-link.ts'
import { redeem } from '../../../../src/network/join/redeem.ts'
import { InvitationError } from '../../../../src/network/join/welcome.ts'
import { readHeads } from '../../../../src/pinset/crdt-map/store/state.ts'
import { invitationOf } from '../../../apis/invitation.ts'
import { defaultPeerName, readDocument } from '../../../folder/folder.ts'
import { refuseForeign } from '../../../folder/foreign-store.ts'
import { loadIdentity } from '../../../folder/identity.ts'
import { loadMemberList } from '../../../folder/member-list.ts'
import { exists, storeIdentity } from '../../../folder/setup.ts'
import { hasStore } from '../../../store/replace-store.ts'
import { readIfExists, writeAtomic } from '../../../system/files.ts'
import type { ServiceContext } from '../context.ts'
import { withStore } from '../state/crdt-store.ts'
import type { Invited } from './invitation-text.ts'
import { decoded } from './membership.ts'

/** This file holds the hash of the invitation key with which the peer last joined. */
const usedFile = 'invitation.used'
const hashOf = ({ key }: InvitationKey): string => `${createHash('sha256').update(key).digest('hex')}\n`

const currentConfig = async ({ folder, environment }: ServiceContext): Promise<Config | undefined> =>
  await exists(folder.config) ? decoded(applyEnvironment(await readDocument(folder), environment)) : undefined

const isOwnCluster = (config: Config, invitation: InvitationKey): boolean =>
  clusterKey({ clusterName: config.consensus.crdt.clusterName, secret: config.cluster.secret })
  === invitation.clusterKey

const isUsed = async ({ folder }: ServiceContext, invitation: InvitationKey): Promise<boolean> =>
  await readIfExists(folder.at(usedFile)) === hashOf(invitation)

/** Returns true if the peer already belongs to the invitation's cluster, but did not join it with this invitation. */
export async function isRejoining (context: ServiceContext, invitation: InvitationKey): Promise<boolean> {
  const config = await currentConfig(context)
  return config !== undefined && isOwnCluster(config, invitation) && !await isUsed(context, invitation)
}

/**
 * Returns the CRDT heads of the pinset that this peer keeps when it joins. Returns an empty list if the peer is
 * switching from another cluster, because it does not keep that cluster's pinset.
 */
async function headsFor (
  context: ServiceContext,
  config: Config,
  invitation: InvitationKey
): Promise<readonly CID[]> {
  const { consensus: { crdt, raft }, datastore: { leveldb: { folder } } } = config
  if (raft !== undefined || !isOwnCluster(config, invitation) || !await hasStore(context.folder.at(folder))) return []
  await refuseForeign(context.folder, config)
  return await withStore(context, folder, async (store) => await readHeads(store, crdt.datastoreNamespace))
}

/**
 * Redeems an invitation: stores the identity and the member list, and returns the cluster's settings. The list takes
 * effect only when those settings are saved.
 */
export async function redeemInvitation (
  context: ServiceContext,
  invitation: InvitationKey,
  addresses: Invited['addresses']
): Promise<Invited> {
  const { folder, environment } = context
  const config = await currentConfig(context)
  const { identity } = await storeIdentity(folder, environment)
  // The environment overrides the stored identity, as it does when the peer starts.
  const { privateKey, peerId } = await loadIdentity(folder.identity, environment) ?? identity
  const name = config?.cluster.peername ?? (environment['CLUSTER_PEERNAME'] || defaultPeerName())
  if (addresses.some((address) => address.toString().endsWith(`/p2p/${peerId.toString()}`))) {
    throw new Error('this machine created the invitation. Use it on another machine, or with another --config folder')
  }
  const heads = config === undefined ? [] : await headsFor(context, config, invitation)
  try {
    const { link, members } = await redeem(
      { privateKey, transports: [tcp(), webSockets()] },
      { key: invitation.key, addresses, name, heads }
    )
    if (link.memberListKey === undefined) return link
    const list = await loadMemberList(folder, link.memberListKey)
    await list.import(members)
    if (link.role === 'member' && list.roleOf(peerId.toString()) === 'reader') {
      context.err(
        `This machine is listed as a reader: a manager chose that role, or it has changes that the manager lacks.\nStart it. This command on a manager then makes it a member, or says what is needed for that:\n  pinswarm peers set ${peerId.toString()} --role member\n`
      )
    }
    return link
  } catch (error) {
    // If the peer has already joined with this invitation, continue with its current settings. `pinswarm join` may be
    // the command that starts the peer, so it must keep working after the invitation is no longer valid.
    if (!(error instanceof InvitationError) || config === undefined) throw error
    const current = invitationOf(config, peerId, [])
    if (!await isUsed(context, invitation) || !isOwnCluster(config, invitation)) throw error
    const cause = error.reason === 'unreachable' ? 'The inviter cannot be reached' : 'The invitation cannot be used now'
    context.err(`${cause}, but this machine has already joined. It keeps its settings.\n`)
    return { ...current, addresses: config.cluster.peerAddresses, trustedPeers: config.consensus.crdt.trustedPeers }
  }
}

/** Records that the peer has saved the settings that it received for an invitation. */
export async function markUsed ({ folder }: ServiceContext, invitation: InvitationKey): Promise<void> {
  await writeAtomic(folder.at(usedFile), hashOf(invitation), 0o600)
}
