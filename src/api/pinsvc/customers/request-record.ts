/**
 * A customer's request for a pin. It is a record on the contacted server until the content is complete, and then a version
 * of the name `users/OWNER/pins/SLOT`. A request that replaces another one takes over its slot.
 */
import { bytesToHex, randomBytes } from '@noble/hashes/utils.js'
import { encodeJson, parseJson } from '../../../base/encoding/go/json.ts'
import {
  boolean,
  cid,
  type Infer,
  int64,
  listOf,
  mapOf,
  optional,
  struct,
  text
} from '../../../base/encoding/json-codec.ts'
import { prefixOfOwner } from '../../../content/versions/syntax.ts'

/** The fields that the version keeps in its metadata. It has no origins, because the holders must not dial them. */
const described = { id: text, name: text, meta: mapOf(text), created: text }
const describedJson = struct(described)
export type Description = Infer<typeof describedJson>

const requestJson = struct({
  ...described,
  cid,
  origins: listOf(text),
  owner: text,
  maxBytes: int64,
  share: boolean,
  deadline: int64,
  /** The reason why the request has failed for good. */
  failure: optional(text)
})
export type PinRequest = Infer<typeof requestJson>

/** The maximum length of a record, in characters. It bounds the name, the metadata and the origins. */
export const maxRequestLength = 16_384

export const encodeRequest = (request: PinRequest): string => encodeJson(requestJson.encode(request))
export const encodeDescription = (request: Description): string => encodeJson(describedJson.encode(request))

function decodeWith<T> (decode: (value: ReturnType<typeof parseJson>, at: string) => T, record = ''): T | undefined {
  try {
    return record.length > 2 * maxRequestLength ? undefined : decode(parseJson(record), 'request')
  } catch {
    return undefined
  }
}

/** Both functions return undefined for an invalid text. */
export const decodeRequest = (record: string): PinRequest | undefined => decodeWith(requestJson.decode, record)
export const decodeDescription = (record: string | undefined): Description | undefined =>
  decodeWith(describedJson.decode, record)

const randomPart = (): string => bytesToHex(randomBytes(8))

/** Returns a new request ID, which begins with its slot. */
export const newRequestId = (slot = randomPart()): string => `${slot}-${randomPart()}`

/** Returns the slot of a request ID, or undefined if the ID is malformed. */
export const slotOf = (id: string): string | undefined => /^([\da-f]{16})-[\da-f]{16}$/.exec(id)?.[1]

export const pinsPrefix = (owner: string): string => `${prefixOfOwner(owner)}pins/`

/** Returns the name under which a request is stored. */
export const nameOfRequest = ({ owner, id }: Pick<PinRequest, 'owner' | 'id'>): string =>
  pinsPrefix(owner) + (slotOf(id) ?? '')
