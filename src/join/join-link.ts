/**
 * A join link: everything a newcomer needs, in the fragment of a URL, which no server and no log ever sees.
 * `https://host/webui/#join=<base64url of JSON>`
 */
import type { PeerId } from '@libp2p/interface'
import type { Multiaddr } from '@multiformats/multiaddr'
import { base64url } from 'multiformats/bases/base64'
import { addressOfText, peerIdOfText } from '../encoding/parse-address.ts'

/** `member` may change the pinset where it is trusted; `reader` only follows. */
export type JoinRole = 'member' | 'reader'

export interface JoinLink {
  readonly clusterName: string
  /** 64 hex characters; absent where the newcomer is to be asked for it. */
  readonly secret?: string | undefined
  /** Members to join through, best first; each ends in /p2p/<peer ID>. */
  readonly addresses: readonly Multiaddr[]
  readonly role: JoinRole
  /** `consensus.crdt.trusted_peers` for the newcomer. */
  readonly trustedPeers: '*' | readonly PeerId[]
  /** Tabs may be given allocations: `cluster.allow_light_peers`. */
  readonly allowLightPeers: boolean
  /** The cluster has Raft consensus, so only servers can join. @default false */
  readonly isRaft?: boolean | undefined
  /** `rewards.payer`. @default the cluster has no rewards */
  readonly payer?: string | undefined
}

/** A link that cannot be read; `message` says why, without the secret. */
export class InvalidJoinLinkError extends Error {
  override name = 'InvalidJoinLinkError'
}

export const noTabsInRaft = 'a browser cannot be a member of a Raft cluster: use the dashboard or the API of a member'

const prefix = 'join='
/** What the JSON of every link begins with, `{"v":`, in base64url. */
const begin = 'eyJ2Ijo'
const maxLength = 2 ** 20
const maxAddresses = 64
/** More would make a link longer than `maxLength`. */
const maxTrusted = 12_000

/** The fragment without its `#`. Throws InvalidJoinLinkError where a link cannot hold all that it has to say. */
export function encodeJoinFragment (
  { clusterName, secret, addresses, role, trustedPeers, allowLightPeers, isRaft, payer }: JoinLink
): string {
  if (trustedPeers.length > maxTrusted) {
    throw new InvalidJoinLinkError(
      `a join link holds at most ${maxTrusted} trusted peers, and this cluster has ${trustedPeers.length}`
    )
  }
  const fields = {
    // Programs that know no Raft refuse version 2.
    v: isRaft === true ? 2 : 1,
    n: clusterName,
    ...secret === undefined ? {} : { s: secret },
    a: addresses.map(String),
    r: role,
    p: payer,
    ...trustedPeers === '*' ? {} : { t: trustedPeers.map(String) },
    ...allowLightPeers ? { l: true } : {}
  }
  return prefix + base64url.baseEncode(new TextEncoder().encode(JSON.stringify(fields)))
}

/**
 * Reads the link in a text, or its fragment with or without `#`. Undefined if there is none. It skips what chat and
 * mail programs have put around the link or between its lines. With `isMeant`, the text is read as a link even without
 * `join=`. Throws InvalidJoinLinkError.
 */
export function decodeJoinLink (text: string, isMeant = false): JoinLink | undefined {
  // Nothing else is a letter of base64url; `=3D` and the like leave their letters.
  const letters = text.replace(/%[\da-f]{2}|&\w+;|[^\w-]/gi, '')
  const at = letters.indexOf(begin)
  if (!isMeant && (at < 0 ? !/(?:^|#)join=/.test(text) : !/join[-\dD]*$/i.test(letters.slice(0, at).slice(-16)))) {
    return undefined
  }
  if (at < 0) throw new InvalidJoinLinkError(damaged)
  const fields = parse(letters.slice(at, at + maxLength))
  const { v: version, n: clusterName, s: secret, a: addresses, r: role, t: trusted, l: light, p: payer } = fields
  if (version !== 1 && version !== 2) {
    throw new InvalidJoinLinkError('the join link is of a version that this program does not know')
  }
  if (typeof clusterName !== 'string' || clusterName === '' || clusterName.length > 256) {
    throw new InvalidJoinLinkError('the join link names no cluster')
  }
  if (secret !== undefined && (typeof secret !== 'string' || !/^[0-9a-f]{64}$/i.test(secret))) {
    throw new InvalidJoinLinkError('the secret in the join link is not 64 hexadecimal characters')
  }
  if (role !== 'member' && role !== 'reader') throw new InvalidJoinLinkError('the join link has no known role')
  return {
    clusterName,
    secret,
    role,
    allowLightPeers: light === true,
    ...version === 2 ? { isRaft: true } : {},
    ...payer === undefined ? {} : { payer: list([payer], 'payers', 1, peerIdOfText).join() },
    addresses: list(addresses, 'addresses', maxAddresses, addressOf),
    trustedPeers: trusted === undefined ? '*' : list(trusted, 'trusted peers', maxTrusted, peerIdOfText)
  }
}

const damaged = 'the join link is damaged: copy it again, whole'

/** Of what follows the link in its text, the letters are still here: the object ends before them. */
function parse (letters: string): Readonly<Record<string, unknown>> {
  try {
    const text = new TextDecoder().decode(base64url.baseDecode(letters + 'A'.repeat(-letters.length & 3)))
    const [object = ''] = /^\{(?:"(?:[^"\\]|\\.)*"|[^"}])*\}/s.exec(text) ?? []
    if (!object.includes('\uFFFD')) return JSON.parse(object) as Readonly<Record<string, unknown>>
  } catch {
    // The text may hold the secret: it stays out of the error.
  }
  throw new InvalidJoinLinkError(
    letters.length < maxLength ? damaged : `the join link is longer than ${maxLength} characters`
  )
}

function addressOf (text: string): Multiaddr {
  const address = addressOfText(text)
  if (!address.getComponents().some(({ name }) => name === 'p2p')) throw new TypeError('no peer ID')
  return address
}

function list<T> (value: unknown, what: string, limit: number, decode: (text: string) => T): readonly T[] {
  if (!Array.isArray(value) || value.length > limit) {
    throw new InvalidJoinLinkError(`the ${what} in the join link are not a list of at most ${limit}`)
  }
  return value.map((item: unknown) => {
    try {
      return decode(item as string)
    } catch (error) {
      throw new InvalidJoinLinkError(`one of the ${what} in the join link is not valid`, { cause: error })
    }
  })
}
