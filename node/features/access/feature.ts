/** Attaches access control to a server: the member list, invitations and the join page. */
import type { Invitation, RestRoute } from '../../../src/api/routes/route.ts'
import type { Store } from '../../../src/base/store/store.ts'
import { ListEnforcer } from '../../../src/features/access/enforcer.ts'
import type { ListManager } from '../../../src/features/access/list-manager.ts'
import type { ListSigner } from '../../../src/features/access/list-signer.ts'
import { loadSightings } from '../../../src/features/access/sightings.ts'
import type { Rewards } from '../../../src/features/rewards/rewards.ts'
import type { PrivateLinks } from '../../../src/features/sharing/private-links/private-links.ts'
import { resolvedInvitation } from '../../apis/invitation.ts'
import type { FeatureHooks } from '../../assembly/hooks.ts'
import type { RunOptions } from '../../assembly/run-options.ts'
import type { Server } from '../../assembly/server.ts'
import { openInvitations } from '../../invitations/open-invitations.ts'
import { JoinPage } from '../../join-page/join-page.ts'
import { joinPageRoutes } from '../../join-page/routes.ts'
import type { Feature } from '../feature.ts'
import { listHistory } from './list-history.ts'
import { mayCreateList } from './new-list.ts'
import { openListSigner } from './open-signer.ts'
import { replicatedRevocations } from './revocations.ts'
import { serverMembership } from './server-membership.ts'

export interface Access extends Feature {
  readonly joinPage: JoinPage
  /** The subset of `routes` that callers in this process can use too. */
  readonly localRoutes: readonly RestRoute[]
  /** Returns the data for a join link that contains the cluster secret. Used by `GET /invite`. */
  readonly secretInvitation: () => Promise<Invitation>
}

export interface PreparedAccess {
  readonly signer: ListSigner
  readonly hooks: Pick<FeatureHooks, 'list' | 'issuer' | 'enforceList'>
  /**
   * Attaches the feature. When a peer is revoked, the feature uses `links` to report the private links that the peer
   * created, and `rewards` to end the peer's rewards.
   */
  readonly attach: (server: Server, links: PrivateLinks, rewards: Rewards | undefined) => Access
}

export async function prepareAccess (options: RunOptions, store: Store): Promise<PreparedAccess> {
  const { identity: { peerId }, config, file } = options
  const signer = await openListSigner(options, store, options.logger.forComponent('service'))
  const { list } = signer
  const sightings = await loadSightings(store, list)
  let enforcer: ListEnforcer | undefined
  let manager: ListManager | undefined
  const invitations = openInvitations(options, signer, () => {
    if (manager === undefined) throw new Error('the peer is still starting')
    return manager
  })
  const { issuer } = invitations

  function attach (server: Server, links: PrivateLinks, rewards: Rewards | undefined): Access {
    const { peer, transport, inlet, headsOf } = server
    if (enforcer === undefined) throw new Error('the peer was created without the hook enforceList')
    const membership = serverMembership(options, {
      peer,
      signer,
      enforcer,
      sightings,
      headsOf,
      hasPublicInvitation: () => issuer.hasPublic,
      mayCreateList: async () => options.joinThrough.length === 0 && await mayCreateList(options, peerId),
      linkCreators: () => links.list().flatMap(({ link }) => links.isExpired(link) ? [] : [link.creator?.id]),
      beforeRevoking: async (id) => await issuer.expectRevocation(id)
    }, rewards)
    manager = membership.manager
    const joinPage = new JoinPage({ ...options, peerId, upgrade: inlet.upgrade })
    const settings = async (): Promise<Invitation> =>
      joinPage.complete(await resolvedInvitation(config(), peerId, transport.addresses()))
    const record = (text: string): void => void server.recorder.history.add({ kind: 'settings:changed', text })
    const localRoutes = invitations.routes(settings, record)
    return {
      joinPage,
      localRoutes,
      secretInvitation: async () => await invitations.withSecret(settings),
      services: [
        joinPage,
        ...membership.services,
        sightings.watching(peer),
        listHistory(list, record),
        replicatedRevocations(peer.context, options.folder, issuer)
      ],
      routes: [...joinPageRoutes(joinPage, file, config), ...localRoutes, ...membership.routes],
      problems: membership.problems
    }
  }

  return {
    signer,
    hooks: { list, issuer, enforceList: (context) => enforcer = new ListEnforcer(context, list, sightings.isTab) },
    attach
  }
}
