/** Schema building blocks for rewards records, policies and messages. */
import * as dagCbor from '@ipld/dag-cbor'
import { CID } from 'multiformats/cid'
import * as v from 'valibot'
import { errorText } from '../../base/component.ts'
import { DecodeError } from '../../base/errors.ts'

export const whole = (min = 0, max = Number.MAX_SAFE_INTEGER) => {
  const message = `must be a whole number from ${min} to ${max}`
  return v.pipe(v.number(message), v.safeInteger(message), v.minValue(min, message), v.maxValue(max, message))
}
export const listOf = <T extends v.GenericSchema>(item: T, max: number) =>
  v.pipe(v.array(item), v.maxLength(max, `must have at most ${max} entries`))
export const bytesOf = (max: number) =>
  v.custom<Uint8Array>((value) => value instanceof Uint8Array && value.length <= max, `must be at most ${max} bytes`)

/**
 * Schema for a peer ID string. It only matches a pattern, because decoding the thousands of IDs in an auditor's summary
 * would be slow. An invalid ID that passes is harmless, because it is never looked up.
 */
export const peerText = v.pipe(
  v.string(),
  v.regex(/^(?:12D3KooW[^\W_]{44}|16Uiu2HA[^\W_]{45}|Qm[^\W_]{44})$/, 'must be a full peer ID')
)
export const cidText = v.pipe(v.string(), v.regex(/^[^\W_]{8,200}$/, 'must be a CID'))
export const link = v.custom<CID>((value) => value instanceof CID, 'must be an IPLD link (a CID)')
export const hashText = v.pipe(v.string(), v.regex(/^[\da-f]{64}$/))
/** Schema for text from another peer. Control characters are rejected, because the text is printed to terminals. */
export const sentence = v.pipe(v.string(), v.maxLength(500), v.regex(/^\P{Cc}*$/u))
export const asSentence = (error: unknown): string =>
  errorText(error).replaceAll(/\p{Cc}/gu, ' ').slice(0, 500).toWellFormed()

/** Validates a value against a schema. Throws a DecodeError that names the invalid key. */
export function validated<T extends v.GenericSchema> (schema: T, value: unknown): v.InferOutput<T> {
  const { success, output, issues } = v.safeParse(schema, value, { abortEarly: true })
  if (success) return output
  const [issue] = issues
  const path = v.getDotPath(issue)
  const isOfKey = issue.path?.at(-1)?.origin === 'key' && issue.type === 'strict_object'
  const reason = isOfKey ? issue.expected === 'never' ? 'is not a known key' : 'is missing' : issue.message
  throw new DecodeError(asSentence(path === null ? reason : `${path}: ${reason}`))
}

export function decodeValidated<T extends v.GenericSchema> (schema: T, bytes: Uint8Array): v.InferOutput<T> {
  try {
    return validated(schema, dagCbor.decode(bytes))
  } catch (cause) {
    throw cause instanceof DecodeError ? cause : new DecodeError(asSentence(cause), { cause })
  }
}
