/** What the records, the policy and the messages of rewards are made of. */
import * as dagCbor from '@ipld/dag-cbor'
import { CID } from 'multiformats/cid'
import * as v from 'valibot'
import { errorText } from '../component.ts'
import { DecodeError } from '../errors.ts'

export const whole = (least = 0, most = Number.MAX_SAFE_INTEGER) => {
  const message = `must be a whole number from ${least} to ${most}`
  return v.pipe(v.number(message), v.safeInteger(message), v.minValue(least, message), v.maxValue(most, message))
}
export const listOf = <T extends v.GenericSchema>(item: T, most: number) =>
  v.pipe(v.array(item), v.maxLength(most, `may have ${most} entries`))
export const bytesOf = (most: number) =>
  v.custom<Uint8Array>((value) => value instanceof Uint8Array && value.length <= most, `must be up to ${most} bytes`)

/** By its look only: a Day has thousands, and one that is no peer's is never looked up. */
export const peerText = v.pipe(
  v.string(),
  v.regex(/^(?:12D3KooW[^\W_]{44}|16Uiu2HA[^\W_]{45}|Qm[^\W_]{44})$/, 'must be a whole peer ID')
)
export const cidText = v.pipe(v.string(), v.regex(/^[^\W_]{8,200}$/, 'must be a CID'))
export const link = v.custom<CID>((value) => value instanceof CID, 'must be a link')
export const hashText = v.pipe(v.string(), v.regex(/^[\da-f]{64}$/))
/** Words of another peer, which end up in terminals. */
export const sentence = v.pipe(v.string(), v.maxLength(500), v.regex(/^\P{Cc}*$/u))
export const asSentence = (error: unknown): string =>
  errorText(error).replaceAll(/\p{Cc}/gu, ' ').slice(0, 500).toWellFormed()

/** Throws a DecodeError that names the key. */
export function shaped<T extends v.GenericSchema> (schema: T, value: unknown): v.InferOutput<T> {
  const { success, output, issues } = v.safeParse(schema, value, { abortEarly: true })
  if (success) return output
  const [issue] = issues
  const path = v.getDotPath(issue)
  const isOfKey = issue.path?.at(-1)?.origin === 'key' && issue.type === 'strict_object'
  const reason = isOfKey ? issue.expected === 'never' ? 'is no known key' : 'is missing' : issue.message
  throw new DecodeError(asSentence(path === null ? reason : `${path}: ${reason}`))
}

export function decodeShaped<T extends v.GenericSchema> (schema: T, bytes: Uint8Array): v.InferOutput<T> {
  try {
    return shaped(schema, dagCbor.decode(bytes))
  } catch (cause) {
    throw cause instanceof DecodeError ? cause : new DecodeError(asSentence(cause), { cause })
  }
}
