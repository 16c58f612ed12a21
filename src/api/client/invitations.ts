/** The interface through which a program invites machines and browsers to its cluster. */
import type { AbortOptions } from '../../base/component.ts'
import type { JoinRole } from '../../network/join/join-link.ts'
import { invitationsApi } from '../definitions/invitations.ts'
import { clientOf } from './client-of.ts'
import type { JsonClient } from './json-client.ts'

export interface InvitationOptions extends AbortOptions {
  /** @default `member`, or `reader` in a cluster with rewards */
  readonly role?: JoinRole | undefined
  /** The number of machines and browser profiles that can join with the invitation, up to 1,000. @default 1 */
  readonly uses?: number | undefined
  /** The lifetime, such as `12h`, up to `365d`. @default '7d' */
  readonly expires?: string | undefined
}

/** An invitation without its key. */
export interface InvitationSummary {
  readonly id: string
  readonly role: JoinRole
  /** Undefined for a public invitation, which has neither a use limit nor an expiry. */
  readonly uses?: number | undefined
  /** The Unix time in ms. */
  readonly expiresAt?: number | undefined
  /** The IDs of the peers that have used the invitation. */
  readonly joined: readonly string[]
}

export interface NewInvitation extends InvitationSummary {
  /** The secret part of a join link. Append `#` and this string to the URL of a page that calls `createWebPeer`. */
  readonly fragment: string
  /** The argument of `pinswarm join`. Undefined if no server can dial this one. */
  readonly text?: string | undefined
  /** Whether the member list enforces the role. */
  readonly isEnforced: boolean
}

/** Manages the invitations of one server, which has at most 64 at a time. */
export interface InvitationClient {
  /** Creates an invitation. Its `fragment` and `text` cannot be requested again. */
  create: (options?: InvitationOptions) => Promise<NewInvitation>
  /** Lists the invitations that have not expired. */
  list: (options?: AbortOptions) => Promise<readonly InvitationSummary[]>
  /** Cancels an invitation. The peers that have used it keep their access. */
  cancel: (id: string, options?: AbortOptions) => Promise<void>
}

export const invitationClient = (client: JsonClient): InvitationClient => ({
  create: async ({ signal, ...body } = {}) =>
    await clientOf(invitationsApi, client, { signal }).invitationCreate({ body }),
  list: async (options) => await clientOf(invitationsApi, client, options).invitations(),
  cancel: async (id, options) => await clientOf(invitationsApi, client, options).invitationCancel({ id })
})
