/** The REST routes that list, create and cancel invitations. */
import type { Multiaddr } from '@multiformats/multiaddr'
import type { InvitationRequest } from '../../src/api/definitions/invitations.ts'
import { invitationsApi } from '../../src/api/definitions/invitations.ts'
import { ApiError, badRequest, forbidden, orBadRequest } from '../../src/api/errors.ts'
import { handle } from '../../src/api/routes/handle.ts'
import type { Invitation, RestRoute, RouteContext } from '../../src/api/routes/route.ts'
import { plural } from '../../src/base/encoding/counts.ts'
import { parseDuration } from '../../src/base/encoding/go/duration.ts'
import { defaultRole, encodeJoinFragment } from '../../src/network/join/join-link.ts'
import type { Issuer, Terms } from './issuer.ts'

export interface InvitationHost {
  readonly issuer: Issuer
  /** Returns the settings that a join link passes to a new peer, including the addresses that browsers can dial. */
  readonly settings: () => Promise<Invitation>
  readonly serverAddresses: () => readonly Multiaddr[]
  readonly isEnforced: () => boolean
  /** Adds an entry to the history. */
  readonly record: (text: string) => void
  /** Creates the member list if this is the first invitation of a new cluster. */
  readonly createListIfNew: () => Promise<void>
}

const maxLifetime = 365 * 86_400_000

function termsOf (
  { role, uses, expires, public: isPublic }: InvitationRequest,
  payer: string | undefined,
  { clock, rights }: RouteContext
): Terms {
  if (isPublic === true) {
    if (rights.expiresAt !== undefined) throw forbidden('a token that expires cannot create a public invitation')
    if (role !== 'member' && uses === undefined && expires === undefined) return { role: 'reader' }
    throw badRequest('a public invitation is for readers, and has neither a use limit nor an expiry')
  }
  const lifetime = orBadRequest(() => parseDuration(expires ?? '7d'), (reason) => `expires: ${reason}`)
  if (lifetime < 1000 || lifetime > maxLifetime) throw badRequest('expires: must be between 1s and 365d')
  const seconds = Math.min(
    Math.ceil((clock.now() + lifetime) / 1000),
    Math.floor((rights.expiresAt ?? Infinity) / 1000)
  )
  return { role: role ?? defaultRole(payer), uses: uses ?? 1, expiresAt: seconds * 1000 }
}

export const invitationRoutes = (
  { issuer, settings, serverAddresses, isEnforced, createListIfNew, record }: InvitationHost
): readonly RestRoute[] => [
  handle(invitationsApi.invitations, () => issuer.unrevoked()),
  handle(invitationsApi.invitationCreate, async (context, { body }) => {
    const link = await settings()
    const terms = termsOf(body, link.payer, context)
    const [forServers, forBrowsers] = [serverAddresses(), link.isRaft === true ? [] : link.addresses]
    if (forServers.length + forBrowsers.length === 0) {
      throw new ApiError(
        409,
        'this machine has no fixed address: set cluster.listen_multiaddress or cluster.announce_multiaddress'
      )
    }
    await createListIfNew()
    const invitation = await issuer.create(terms)
    record(`Created an invitation for ${terms.uses === undefined ? 'any reader' : plural(terms.uses, terms.role)}`)
    const fragmentWith = (addresses: readonly Multiaddr[]): string =>
      encodeJoinFragment({ ...link, role: terms.role, invitation, addresses })
    return {
      ...invitation,
      text: forServers.length === 0 ? undefined : fragmentWith(forServers).slice('join='.length),
      fragment: fragmentWith(forBrowsers),
      isEnforced: isEnforced()
    }
  }),
  handle(invitationsApi.invitationCancel, async (_, { id }) => {
    if (!await issuer.cancel(id)) {
      throw new ApiError(404, 'this machine has no such invitation. See `pinswarm invite --list`')
    }
    record('Cancelled an invitation')
  })
]
