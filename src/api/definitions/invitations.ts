/**
 * Routes for invitations. An invitation contains a key instead of the cluster secret. Only servers have these routes.
 */
import type { Infer } from '../../base/encoding/json-codec.ts'
import {
  boolean,
  checked,
  choice,
  integer,
  listOf,
  optional,
  peerId,
  struct,
  text,
  time
} from '../../base/encoding/json-codec.ts'
import { define, route } from './definition.ts'

const maxUses = 1000
const role = choice(['member', 'reader'])

export const invitationFields = {
  id: text,
  role,
  uses: optional(integer).about('how many peers it admits; omitted if it is public'),
  expiresAt: optional(time),
  joined: listOf(peerId).about('the peers that have used it; empty if it is public')
}
const invitation = struct(invitationFields).about({ title: 'Invitation' })
export type InvitationInfo = Infer<typeof invitation>

const request = struct({
  role: optional(role).about('the default is `member`, or `reader` with rewards or `public`'),
  uses: optional(
    checked(
      integer,
      (uses) => Number.isInteger(uses) && uses >= 1 && uses <= maxUses,
      `uses: must be a whole number from 1 to ${maxUses}`
    )
  ).about('how many peers it admits; the default is 1'),
  expires: optional(text).about('a duration of at most 365d; the default is 7d'),
  public: optional(boolean).about('admits any number of readers, and does not expire')
})
export type InvitationRequest = Infer<typeof request>

const created = struct({
  ...invitationFields,
  text: optional(text).about('the argument of `pinswarm join`; omitted if no server can dial this peer'),
  fragment: text.about('the URL fragment of a join link; it has no addresses if no browser can dial this peer'),
  isEnforced: boolean.about('whether the member list enforces the role')
})
export type CreatedInvitation = Infer<typeof created>

const unsaved = { 500: 'failed to write invitations.json' }

export const invitationsApi = define({
  invitations: route('GET', '/invitations', ['invite'], {
    needs: 'invite',
    response: listOf(invitation),
    noStore: true
  }).about({
    summary: 'List the unexpired invitations of this peer',
    returns: 'the invitations, without their keys'
  }),
  invitationCreate: route('POST', '/invitations', ['invite'], {
    needs: 'invite',
    body: request,
    response: created,
    noStore: true
  })
    .about({
      summary: 'Create an invitation',
      description: "The invitation expires no later than the caller's token.",
      body: 'the role and the limits',
      returns: 'the invitation. Its key cannot be requested again',
      failures: {
        400: 'invalid body',
        409: 'this peer cannot issue such an invitation, or already has 64',
        ...unsaved
      }
    }),
  invitationCancel: route('DELETE', '/invitations/:id', ['invite'], { needs: 'invite' }).about({
    summary: 'Cancel an invitation',
    returns: 'the invitation is cancelled. Peers that have joined keep their access',
    failures: { 400: 'invalid URL escape', 404: 'no such invitation', ...unsaved }
  })
})
