/** What `invite` prints for `join`, and whatever else says how to get into a cluster. */
import type { JoinLink } from '../../../../src/join/join-link.ts'
import { decodeJoinLink, encodeJoinFragment, InvalidJoinLinkError } from '../../../../src/join/join-link.ts'
import { parsePeers } from '../../../folder/setup.ts'

/** Addresses that were typed by hand say nothing else. */
export type Invited = Pick<JoinLink, 'addresses'> & Partial<JoinLink>

const prefix = 'join='

/** The text after `join`, without characters that a shell reads. */
export const invitationText = (link: JoinLink): string => encodeJoinFragment(link).slice(prefix.length)

/**
 * Reads an invitation, a join link for browsers, or addresses of members separated by commas, also in quotes and the
 * like. Throws where it is none of these. The error does not repeat the text, which may hold the secret.
 */
export function readInvitation (text: string): Invited {
  const trimmed = text.replaceAll(/^[\s"'`<([]+|(?<![\s"'`>)\].,;])[\s"'`>)\].,;]+$/g, '')
  if (trimmed.startsWith('/')) return { addresses: parsePeers(trimmed.replaceAll(/\s+/g, ','), 'the invitation') }
  const link = decodeJoinLink(trimmed, true)
  if (link === undefined || link.addresses.length === 0) {
    throw new InvalidJoinLinkError('the invitation names no member to join through')
  }
  return link
}
