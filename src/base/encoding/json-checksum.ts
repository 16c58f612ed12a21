/**
 * A checksum for the JSON files that grant access. In such a file, one flipped bit could remove a limit or an expiry.
 */
import { sha256 } from '@noble/hashes/sha2.js'
import { base32 } from 'multiformats/bases/base32'
import { DecodeError } from '../errors.ts'
import { encodeJson, type JsonObject } from './go/json.ts'

const checksumOf = (value: JsonObject): string =>
  base32.baseEncode(sha256(new TextEncoder().encode(encodeJson(value))).subarray(0, 10))

export const withChecksum = (value: JsonObject): JsonObject => ({ ...value, checksum: checksumOf(value) })

/**
 * Verifies an object's checksum, and returns the object without it. Throws DecodeError if the checksum is wrong. A
 * missing checksum is accepted, because files written by 0.4.0 and earlier have none.
 */
export function withoutChecksum ({ checksum, ...value }: JsonObject): JsonObject {
  if (checksum === undefined || checksum === checksumOf(value)) return value
  throw new DecodeError('the content does not match its checksum')
}
