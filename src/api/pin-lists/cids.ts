/** Finds the CIDs in arbitrary text, including damaged CIDs: words that look like a CID but cannot be decoded. */
import type { CID } from 'multiformats/cid'
import { errorText } from '../../base/component.ts'
import { decodeCid } from '../../base/encoding/content-name.ts'

export interface FoundCid {
  /** The canonical string of the CID, or the original text if it is damaged. */
  readonly cid: string
  /** Offset in the text. */
  readonly start: number
  /**
   * What the CID refers to. `content` is a plain content CID, `path` is the root of a longer path, and `fragment` is
   * part of a longer word, such as a file name. `peer` (a peer ID or IPNS key), `shard` (a CAR file) and `deal` (a
   * Filecoin commitment) are not content to pin. `damaged` is not a usable CID.
   */
  readonly kind: 'content' | 'path' | 'fragment' | 'peer' | 'shard' | 'deal' | 'damaged'
  /** Why a damaged CID cannot be used. */
  readonly error?: string
}

/**
 * Maps each multicodec that does not denote pinnable content to the kind of CID that it indicates. These codecs are
 * libp2p-key, car and the two Filecoin commitments.
 */
const kindByCodec: ReadonlyMap<number, FoundCid['kind']> = new Map([
  [0x72, 'peer'],
  [0x0202, 'shard'],
  [0xf101, 'deal'],
  [0xf102, 'deal']
])
const filecoinPieceHash = 0x1011

/**
 * These two patterns match the most common forms of valid CIDs, so that such CIDs need not be decoded. The first
 * matches a base32 CIDv1 with SHA-256 and the dag-pb, raw or dag-cbor codec. The second matches a CIDv0.
 */
const commonV1 = /^baf(?:ybei|krei|yrei)[a-h][a-z2-7]{50}[aeimquy4]$/
const commonV0 = /^Qm[P-Za-e][1-9A-HJ-NP-Za-km-z]{43}$/
/** Matches the first characters of a CID in the commonly used bases. */
const prefix = /^(?:qm|ba[fg]|z[bdD]|k[25]|f01|[um]A[XVY]|v05|c[a]f)/i
const embedded = /Qm[1-9A-HJ-NP-Za-km-z]{44}|ba(?:fy|fk)[a-z2-7]{55}/g

/**
 * Checks without decoding whether the text is a valid CID in one of the most common forms. Returns false for valid CIDs
 * in other forms.
 */
export const isCommonCid = (text: string): boolean => commonV1.test(text) || commonV0.test(text)

/** Returns true if the whole string was probably meant as a CID or a link to one. */
export const looksLikeCid = (text: string): boolean =>
  /^(?:\/ip|ip[fn]s:|https?:|qm|baf|z[bd]|k[25]|f01)\S{20}|^[^\s/]{40,1024}$/i.test(text)

const kindOf = ({ code, multihash }: CID): FoundCid['kind'] =>
  multihash.code === filecoinPieceHash ? 'deal' : kindByCodec.get(code) ?? 'content'

/**
 * Decodes one word as a CID. The result holds the CID as a string, because a million CID objects take too much memory.
 */
function decodeWord (word: string, start: number): FoundCid {
  if (isCommonCid(word)) return { cid: word, start, kind: 'content' }
  try {
    const cid = decodeCid(word)
    return { cid: cid.toString(), start, kind: kindOf(cid) }
  } catch (error) {
    return { cid: word, start, kind: 'damaged', error: errorText(error) }
  }
}

/**
 * Returns the error message for a `text` in which no CID was found: the decoding error if it looks like a CID, or else
 * a generic message.
 */
export const reasonWithoutCid = (text: string): string =>
  (looksLikeCid(text) ? decodeWord(text, 0).error : undefined) ?? 'no CID found'

/**
 * Adjusts the `kind` of a valid CID based on the surrounding text, which can show that it is an IPNS name, a peer ID,
 * the root of a path or part of a longer word.
 */
function inContext (found: FoundCid, text: string, end: number): FoundCid {
  if (found.start === 0 && end === text.length) return found
  const before = text.slice(Math.max(0, found.start - 24), found.start)
  const after = text.slice(end, end + 8)
  if (/ipns(?::\/)?\/$/.test(before) || after.startsWith('.ipns.')) {
    return { ...found, kind: 'damaged', error: 'an IPNS name is not a CID' }
  }
  if (found.kind !== 'content') return found
  if (/\/(?:p2p|(?:tcp\/\d+|wss?|quic|quic-v1)\/ipfs)\/$/.test(before)) return { ...found, kind: 'peer' }
  const isPath = after.startsWith('.ipfs.')
    ? /^[\w.:-]+\/[\p{L}\p{N}%_]/u.test(text.slice(end, end + 256))
    : /^\/+\.?[\p{L}\p{N}%_]/u.test(after)
  if (isPath) return { ...found, kind: 'path' }
  return /^(?!\.ipfs\.)[._-][a-z\d]/i.test(after) || /[a-z\d][_-]$/i.test(before)
    ? { ...found, kind: 'fragment' }
    : found
}

/** Yields every CID in the text, in order. Takes linear time. */
export function* cidsIn (text: string): Generator<FoundCid> {
  if (text.length < 8) return
  if (isCommonCid(text)) return yield { cid: text, start: 0, kind: 'content' }
  // Some CID encodings, such as base64, can contain punctuation. Recognize such a CID only if it is the entire text.
  if (/^[um]A[\w+/=-]{40,200}$|^[079hv][a-z\d]{40,400}$/i.test(text)) {
    const whole = decodeWord(text, 0)
    if (whole.kind !== 'damaged') return yield whole
  }
  for (const { 0: word, index } of text.matchAll(/[a-z\d]{8}[a-z\d]*/gi)) {
    if (word.length < 24 && !word.startsWith('bafkq')) continue
    const found = prefix.test(word) ? decodeWord(word, index) : undefined
    if (found !== undefined && found.kind !== 'damaged') yield inContext(found, text, index + word.length)
    // If an undecodable word starts like a CID, report it as a damaged CID. Hexadecimal words are excluded, because a
    // checksum can also begin with "baf".
    else if (found !== undefined && /^(?:qm|baf)/i.test(word) && /[g-z]/i.test(word)) yield found
    else if (word.length > 46) {
      for (const part of word.matchAll(embedded)) {
        const inner = decodeWord(part[0], index + part.index)
        if (inner.kind === 'content') yield { ...inner, kind: 'fragment' }
      }
    }
  }
}

/** Returns true if the text contains a CID, valid or damaged. */
export const hasCid = (text: string): boolean => cidsIn(text).next().done !== true

/** Returns true if the text is a single CID or a link to one. */
export const isCid = (text: string): boolean => !/[\s,;|]/.test(text) && hasCid(text)
