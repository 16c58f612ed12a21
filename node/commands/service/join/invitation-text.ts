/** Encodes and parses the invitation that `invite` prints and `join` accepts. */
import type { JoinLink } from '../../../../src/network/join/join-link.ts'
import { decodeJoinLink, encodeJoinFragment, InvalidJoinLinkError } from '../../../../src/network/join/join-link.ts'
import { parsePeers } from '../../../folder/setup.ts'

/** A parsed invitation. If the user typed plain addresses, only `addresses` is set. */
export type Invited = Pick<JoinLink, 'addresses'> & Partial<JoinLink>

const prefix = 'join='

/** Encodes the argument for `join`. The result contains no shell metacharacters. */
export const invitationText = (link: JoinLink): string => encodeJoinFragment(link).slice(prefix.length)

/**
 * Parses an invitation, a browser join link or a comma-separated list of peer addresses, ignoring surrounding quotes
 * and punctuation. Throws on any other input. The error does not include the input, which may contain the secret.
 */
export function readInvitation (text: string): Invited {
  const trimmed = text.replaceAll(/^[\s"'`<([]+|(?<![\s"'`>)\].,;])[\s"'`>)\].,;]+$/g, '')
  if (trimmed.startsWith('/')) return { addresses: parsePeers(trimmed.replaceAll(/\s+/g, ','), 'the invitation') }
  const link = decodeJoinLink(trimmed, true)
  if (link === undefined || link.addresses.length === 0) {
    throw new InvalidJoinLinkError('the invitation contains no address')
  }
  const [min, max] = link.copies ?? [-1, -1]
  if (min === -1 ? max !== -1 : min < 1 || min > max || max >= 2 ** 31) {
    throw new InvalidJoinLinkError('the invitation has an invalid number of copies. Create a new one')
  }
  return link
}
