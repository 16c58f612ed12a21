/** The JSON forms in which private links are stored and sent to other servers (docs/contributors/protocol.md). */
import { CID } from 'multiformats/cid'
import type { Json } from '../../../base/encoding/go/json.ts'
import { asText } from '../../../base/encoding/go/json.ts'
import { maxTime } from '../../../base/encoding/go/time.ts'
import type { Codec, Infer } from '../../../base/encoding/json-codec.ts'
import { boolean, checked, codec, integer, listOf, optional, struct, text } from '../../../base/encoding/json-codec.ts'
import { DecodeError } from '../../../base/errors.ts'

export const maxPath = 4096
export const maxLabel = 200
export const maxName = 128

const cid = codec<CID>((value, at) => CID.parse(asText(value, at).slice(0, 1024)), String)
const unixTime = checked(integer, (ms) => ms >= 0 && ms <= maxTime, 'invalid time')
const textUpTo = (length: number): Codec<string> => checked(text, (value) => value.length <= length, 'text too long')

const link = struct({
  /** The link works only while this CID is pinned. */
  pin: cid,
  /** The path from the pin's root to the content, without a leading slash. */
  path: textUpTo(maxPath),
  /** The CID at that path. A gateway starts here, so it never reads the folders above it. */
  content: cid,
  label: textUpTo(maxLabel),
  createdAt: unixTime,
  expiresAt: optional(unixTime),
  /**
   * The server that created the link, or the tab for which it did so, as reported by that server. Releases up to 0.4.0
   * omit this field, and drop it from the records that they receive.
   */
  creator: optional(struct({ id: textUpTo(maxName), name: textUpTo(maxName), token: optional(textUpTo(maxName)) }))
})
export type Link = Infer<typeof link>
export type Creator = NonNullable<Link['creator']>

/** The state of one link ID. A record without `link` is a revocation. */
export const linkRecord = struct({
  id: checked(text, (id) => /^[\da-f]{64}$/.test(id), 'invalid link ID'),
  link: optional(link)
})
export type LinkRecord = Infer<typeof linkRecord>

/** The first message of the receiver. */
export const greeting = struct({ isTrusted: boolean, servesAll: boolean, kubo: boolean, digests: listOf(text) })
export type Greeting = Infer<typeof greeting>
/** The first message of the sender. Its records follow. */
export const position = struct({ heads: listOf(cid) })
/** The last message of the receiver. It confirms that the revocations are stored. */
export const receipt = struct({ hasLinks: boolean })

export const encodeAs = <T>({ encode }: Codec<T>, value: T): Uint8Array =>
  new TextEncoder().encode(JSON.stringify(encode(value)))

export function decodeAs<T> ({ decode }: Codec<T>, bytes: Uint8Array): T {
  try {
    return decode(JSON.parse(new TextDecoder().decode(bytes)) as Json, 'message')
  } catch (cause) {
    throw new DecodeError('malformed data about private links', { cause })
  }
}
