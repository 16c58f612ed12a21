/**
 * Parses the ways in which users can refer to content: a CID in any base or letter case, a path, or a gateway URL. All
 * such input goes through this module.
 */
import { base10 } from 'multiformats/bases/base10'
import { base16 } from 'multiformats/bases/base16'
import { base32, base32hex, base32hexpad, base32pad, base32z } from 'multiformats/bases/base32'
import { base36 } from 'multiformats/bases/base36'
import { base58btc, base58flickr } from 'multiformats/bases/base58'
import { base64, base64pad, base64url, base64urlpad } from 'multiformats/bases/base64'
import { base8 } from 'multiformats/bases/base8'
import { CID } from 'multiformats/cid'
import { errorText } from '../component.ts'
import { DecodeError } from '../errors.ts'

export type Namespace = 'ipfs' | 'ipns' | 'ipld'

export interface ContentName {
  readonly namespace: Namespace
  /** The root CID as a string, or the name in the `ipns` namespace. */
  readonly root: string
  /** The path segments after the root. */
  readonly segments: readonly string[]
}

const bases = [
  base32,
  base36,
  base58btc,
  base16,
  base64url,
  base64,
  base32pad,
  base32hex,
  base32hexpad,
  base32z,
  base64pad,
  base64urlpad,
  base58flickr,
  base10,
  base8
]
const decoders = new Map(bases.map(({ prefix, decoder }) => [prefix as string, decoder]))
/**
 * Matches the multibase prefixes of case-insensitive bases. CIDs in these bases are accepted in any case, because QR
 * codes and host names change the case.
 */
const caseless = /^[bcftvkh]/i
/** Matches the multibase prefixes of the bases that use `=` padding. */
const padded = /^[ctMU]/

/** Maximum length of a CID string. The limit is needed because decoding takes quadratic time in some bases. */
const maxCidLength = 1024

/**
 * Returns an error message that identifies the first non-ASCII character in `text`, or undefined if there is none. Such
 * characters often look like ASCII letters.
 */
export function foreignCharacter (text: string): string | undefined {
  const match = /\P{ASCII}/u.exec(text)
  if (match === null) return undefined
  const code = (match[0].codePointAt(0) ?? 0).toString(16).toUpperCase().padStart(4, '0')
  return `character ${match.index + 1} (U+${code}) is not ASCII; copy the full value from its source`
}

/**
 * Parses a bare CID in any base, as strictly as the Go implementation does. Use this instead of `CID.parse` for all
 * external input. `CID.parse` accepts stray padding, and its result prints as the original text rather than in
 * canonical form.
 */
export function plainCid (given: string): CID {
  if (given.length < 2) throw new DecodeError('invalid cid: cid too short')
  if (given.length > maxCidLength) throw new DecodeError(`invalid cid: too long (${given.length} characters)`)
  const foreign = foreignCharacter(given)
  if (foreign !== undefined) throw new DecodeError(`invalid cid: ${foreign}`)
  const isV0 = given.length === 46 && given.startsWith('Qm')
  const text = !isV0 && caseless.test(given) ? given.toLowerCase() : given
  const decoder = decoders.get(text.charAt(0))
  try {
    // Use `CID.parse` for a CIDv0, because it caches the input text for later `toString` calls. The cached text is
    // always canonical, since a CIDv0 has only one valid spelling.
    if (isV0) return CID.parse(text)
    if (decoder !== undefined) {
      if (text.endsWith('=') && !padded.test(text)) throw new Error('unexpected padding')
      const cid = CID.decode(decoder.decode(text))
      if (cid.version === 0) throw new Error('Version 0 CID string must not include multibase prefix')
      return cid
    }
  } catch (cause) {
    throw new DecodeError(`invalid cid: ${errorText(cause)}`, { cause })
  }
  throw new DecodeError(
    /^qm\w{44}$/i.test(given)
      ? 'invalid cid: a CID that starts with Qm is case-sensitive, and its case was changed'
      : 'invalid cid: selected encoding not supported'
  )
}

const isNamespace = (text: string | undefined): text is Namespace =>
  text === 'ipfs' || text === 'ipns' || text === 'ipld'

/** Strips the whitespace, quotes or angle brackets that surround a copied value. */
const bare = (text: string): string => text.trim().replace(/^(?:<(.*)>|"(.*)"|'(.*)'|`(.*)`)$/s, '$1$2$3$4').trim()

function named (namespace: Namespace, [root = '', ...segments]: readonly string[], text: string): ContentName {
  if (root === '') throw new DecodeError(`invalid path ${JSON.stringify(text)}: path does not have enough components`)
  if (namespace === 'ipns') return { namespace, root, segments }
  try {
    return { namespace, root: plainCid(root).toString(), segments }
  } catch (cause) {
    throw new DecodeError(`invalid path ${JSON.stringify(text)}: ${errorText(cause)}`, { cause })
  }
}

/**
 * Decodes a domain name that a subdomain gateway has packed into one DNS label. For example,
 * `en-wikipedia--on--ipfs-org` becomes `en.wikipedia-on-ipfs.org`.
 */
export const domainOf = (label: string): string =>
  label.includes('.') ? label : label.replaceAll(/--|-/g, (dashes) => dashes === '--' ? '-' : '.')

/** Parses a gateway URL: `https://host/ipfs/<CID>/a` or `https://<CID>.ipfs.host/a`. */
function parseGatewayUrl (address: string): ContentName {
  let url
  try {
    url = new URL(address)
  } catch (cause) {
    throw new DecodeError(`${JSON.stringify(address)} is not a valid URL`, { cause })
  }
  let segments
  try {
    segments = url.pathname.split('/').filter((segment) => segment !== '').map(decodeURIComponent)
  } catch (cause) {
    throw new DecodeError(`${JSON.stringify(address)} contains invalid percent-encoding`, { cause })
  }
  const [, label = '', space] = /^(.+)\.(ipfs|ipns)\..+$/.exec(url.hostname) ?? []
  if (isNamespace(space)) {
    const isKey = space === 'ipfs' || /^(?:k|bafz)\w{50,}$/.test(label)
    return named(space, [isKey ? label : domainOf(label), ...segments], address)
  }
  const [namespace, ...below] = segments
  if (!isNamespace(namespace)) {
    throw new DecodeError(`${JSON.stringify(address)} is not a gateway URL: expected /ipfs/ followed by a CID`)
  }
  return named(namespace, below, address)
}

/** Parses a path, tolerating a missing namespace and repeated slashes. */
function parsePath (path: string): ContentName {
  const segments = path.split('/').filter((segment) => segment !== '')
  const [first, ...below] = segments
  if (isNamespace(first)) return named(first, below, path)
  if (path.startsWith('/')) throw new DecodeError(`invalid path ${JSON.stringify(path)}: unknown namespace`)
  return named('ipfs', segments, `/ipfs/${path}`)
}

/** Parses a content reference in any supported form. Throws DecodeError with the reason if it is invalid. */
export function readContentName (given: string): ContentName {
  const text = bare(given)
  const [, scheme = '', rest = ''] = /^(?:web\+)?([a-z]+):(?!\d)(.*)$/is.exec(text) ?? []
  const kind = scheme.toLowerCase()
  if (kind === 'http' || kind === 'https') return parseGatewayUrl(text)
  if (isNamespace(kind)) {
    const [first = '', ...below] = rest.replace(/[?#].*$/s, '').split('/').filter((segment) => segment !== '')
    // Also accept the legacy form ipfs://ipfs/<CID>.
    return isNamespace(first) ? named(first, below, text) : named(kind, [first, ...below], text)
  }
  if (kind === 'dweb') return parsePath(rest)
  // Recognize a gateway URL that lacks `https://`, as browsers display it. The text must start with a host name or IPv4
  // address, and contain `/ipfs/`, `/ipns/`, `.ipfs.` or `.ipns.`.
  const isHost = /^(?:localhost|[\w.-]+\.[a-z]{2,}|\d+(?:\.\d+){3})(?::\d+)?\//i.test(`${text}/`)
    && /\/ip[fn]s\/|\.ip[fn]s\./.test(text)
  return isHost ? parseGatewayUrl(`https://${text}`) : parsePath(text)
}

/** Formats a content reference as a path such as `/ipfs/<CID>/a/b`. */
export const contentPathOf = ({ namespace, root, segments }: ContentName): string =>
  `/${[namespace, root, ...segments].join('/')}`

/**
 * Parses a CID from any supported form of content reference. Throws DecodeError with the message that the API returns.
 */
export function decodeCid (given: string): CID {
  try {
    return plainCid(given)
  } catch (error) {
    if (!/[\s/"'<`.]/.test(given)) throw error
    const { namespace, root, segments } = readContentName(given)
    if (namespace === 'ipns') {
      throw new DecodeError(`invalid cid: ${JSON.stringify(given.slice(0, 200))} is an IPNS name, not a CID`, {
        cause: error
      })
    }
    if (segments.length > 0) {
      throw new DecodeError(`invalid cid: ${JSON.stringify(given.slice(0, 200))} is a path, not a CID`, {
        cause: error
      })
    }
    return CID.parse(root)
  }
}
