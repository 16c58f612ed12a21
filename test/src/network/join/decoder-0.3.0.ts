/** The join link decoder of release 0.3.0, which shows how that release reads new links. Do not update it. */
import type { Multiaddr } from '@multiformats/multiaddr'
import { base64url } from 'multiformats/bases/base64'
import { addressOfText, peerIdOfText } from '../../../../src/base/encoding/parse-address.ts'
import { InvalidJoinLinkError, type JoinLink } from '../../../../src/network/join/join-link.ts'

const begin = 'eyJ2Ijo'
const maxLength = 2 ** 20
const maxAddresses = 64
/** Maximum number of trusted peers in a link. A link with more would exceed `maxLength`. */
const maxTrusted = 12_000

export function decodeJoinLink (text: string, assumeLink = false): JoinLink | undefined {
  // Undo changes that mail and chat programs make to a link: remove percent escapes, HTML entities and all
  // non-base64url characters. Quoted-printable mail encodes `=` as `=3D`, so the check below allows a leftover `3D`.
  const letters = text.replace(/%[\da-f]{2}|&\w+;|[^\w-]/gi, '')
  const at = letters.indexOf(begin)
  if (!assumeLink && (at < 0 ? !/(?:^|#)join=/.test(text) : !/join[-\dD]*$/i.test(letters.slice(0, at).slice(-16)))) {
    return undefined
  }
  if (at < 0) throw new InvalidJoinLinkError(damaged)
  const fields = parse(letters.slice(at, at + maxLength))
  const { v: version, n: clusterName, s: secret, a: addresses, r: role, t: trusted, l: light, p: payer, e } = fields
  if (version !== 1 && version !== 2) {
    throw new InvalidJoinLinkError('unsupported join link version')
  }
  if (typeof clusterName !== 'string' || clusterName === '' || clusterName.length > 256) {
    throw new InvalidJoinLinkError('the join link has no valid cluster name')
  }
  if (secret !== undefined && (typeof secret !== 'string' || !/^[0-9a-f]{64}$/i.test(secret))) {
    throw new InvalidJoinLinkError('the secret in the join link is not 64 hexadecimal characters')
  }
  if (role !== 'member' && role !== 'reader') throw new InvalidJoinLinkError('the join link has an invalid role')
  return {
    clusterName,
    secret,
    role,
    allowLightPeers: light === true,
    ...version === 2 ? { isRaft: true } : {},
    ...payer === undefined ? {} : { payer: list([payer], 'payers', 1, peerIdOfText).join() },
    ...e === 1 || e === 2 ? { replication: e === 1 ? 'repair' : 'rebalance' } : {},
    addresses: list(addresses, 'addresses', maxAddresses, addressOf),
    trustedPeers: trusted === undefined ? '*' : list(trusted, 'trusted peers', maxTrusted, peerIdOfText)
  }
}

const damaged = 'the join link is damaged. Copy the whole link again'

/** Parses the link's JSON object, ignoring any characters that follow it. */
function parse (letters: string): Readonly<Record<string, unknown>> {
  try {
    const text = new TextDecoder().decode(base64url.baseDecode(letters + 'A'.repeat(-letters.length & 3)))
    const [object = ''] = /^\{(?:"(?:[^"\\]|\\.)*"|[^"}])*\}/s.exec(text) ?? []
    if (!object.includes('\uFFFD')) return JSON.parse(object) as Readonly<Record<string, unknown>>
  } catch {
    // Discard the parse error instead of passing it on as the cause, because its message may quote the secret.
  }
  throw new InvalidJoinLinkError(
    letters.length < maxLength ? damaged : `the join link is longer than ${maxLength} characters`
  )
}

function addressOf (text: string): Multiaddr {
  const address = addressOfText(text)
  if (!address.getComponents().some(({ name }) => name === 'p2p')) throw new TypeError('the address has no peer ID')
  return address
}

function list<T> (value: unknown, what: string, limit: number, decode: (text: string) => T): readonly T[] {
  if (!Array.isArray(value) || value.length > limit) {
    throw new InvalidJoinLinkError(`the ${what} in the join link must be a list of at most ${limit} entries`)
  }
  return value.map((item: unknown) => {
    try {
      return decode(item as string)
    } catch (error) {
      throw new InvalidJoinLinkError(`one of the ${what} in the join link is not valid`, { cause: error })
    }
  })
}
