/** The messages of the welcome protocol, in which a joining peer exchanges an invitation for the cluster's settings. */
import { CID } from 'multiformats/cid'
import type { JoinLink } from './join-link.ts'
import { decodeJoinLink, encodeJoinFragment, InvalidJoinLinkError } from './join-link.ts'

/** Maximum sizes of a name, a request and a response, in bytes. */
const maxName = 256
export const maxRequest = 65_536
export const maxResponse = 8_388_608
const maxHeads = 1000

/** The request that a joining peer sends to identify itself. */
export interface Introduction {
  readonly name: string
  /**
   * The CRDT heads of the pinset that the joining peer has already stored for this cluster. Empty if the peer is new,
   * and undefined if the heads are unknown.
   */
  readonly heads?: readonly CID[] | undefined
}

export const encodeName = (name: string): Uint8Array => new TextEncoder().encode(`${name}\n`).subarray(0, maxName)

/**
 * Encodes a request as two lines: the peer's name, and its heads. The second line is empty if the heads are unknown, or
 * if there are more than `maxHeads`.
 */
export function encodeIntroduction ({ name, heads }: Introduction): Uint8Array {
  const line = heads === undefined || heads.length > maxHeads ? '' : ['heads', ...heads].join(' ')
  return new TextEncoder().encode(`${name.replaceAll('\n', '').slice(0, maxName)}\n${line}`)
}

/** Decodes a request of protocol version 1.0.0 or 1.1.0. Malformed heads are treated as unknown. */
export function decodeIntroduction (bytes: Uint8Array): Introduction {
  const [given = '', line = ''] = new TextDecoder().decode(bytes).split('\n', 2)
  const name = given.replaceAll(/\p{Cc}/gu, '').slice(0, maxName)
  const [label, ...texts] = line.split(' ')
  try {
    if (label !== 'heads' || texts.length > maxHeads || texts.some(({ length }) => length > maxName)) return { name }
    return { name, heads: texts.map((text) => CID.parse(text)) }
  } catch {
    return { name }
  }
}

/** Everything that a newcomer receives in exchange for an invitation. */
export interface Welcome {
  readonly link: JoinLink & { readonly secret: string }
  /** The signed records of the member list, as one line of JSON. */
  readonly members: string
}

/** Thrown when an invitation cannot be exchanged for the cluster's settings. */
export class InvitationError extends Error {
  override name = 'InvitationError'
  /** Why the exchange failed. If the issuer was `unreachable`, the same invitation may work later. */
  readonly reason: 'unreachable' | 'refused'
  constructor (reason: InvitationError['reason'], message: string, options?: ErrorOptions) {
    super(message, options)
    this.reason = reason
  }
}

const refusals = {
  invalid: 'it has expired or was cancelled',
  used: 'it has already been used',
  revoked: 'this machine, or another one that used it, was revoked',
  denied: 'the machine that created it can no longer admit new machines with it',
  failed: 'the machine that created it could not save the new member, and has logged the cause'
}
export type Refusal = keyof typeof refusals

export const refusalError = (refusal: Refusal): InvitationError =>
  new InvitationError(
    'refused',
    `the invitation was refused: ${refusals[refusal]}. Ask for a new one${
      refusal === 'revoked' ? ' or, if this machine was revoked, ask a manager to admit it again' : ''
    }`
  )

/** Encodes a response: either a refusal, or a line with a join link and a line with the member list. */
export const encodeWelcome = (response: Welcome | Refusal): Uint8Array =>
  new TextEncoder().encode(
    typeof response === 'string' ? response : `${encodeJoinFragment(response.link)}\n${response.members}`
  )

/** Decodes a response. Throws InvitationError for a refusal, and InvalidJoinLinkError if it is malformed. */
export function decodeWelcome (bytes: Uint8Array): Welcome {
  const [line = '', members = '[]'] = new TextDecoder().decode(bytes).split('\n', 2)
  if (Object.hasOwn(refusals, line)) throw refusalError(line as Refusal)
  const link = decodeJoinLink(line)
  if (link?.secret === undefined) throw new InvalidJoinLinkError('the response to the invitation is invalid')
  return { link: { ...link, secret: link.secret }, members }
}
