/**
 * The contract that the fuzzer checks: for any input, a decoder returns a value or throws a declared error, in bounded
 * time and memory.
 */
import { equals, toHex } from 'multiformats/bytes'

export interface Decoder {
  readonly name: string
  /** Valid inputs, which the fuzzer mutates. */
  readonly seeds: () => Promise<readonly Uint8Array[]> | readonly Uint8Array[]
  /** Names of the errors that the decoder may throw. */
  readonly errors: readonly string[]
  /** Decodes the bytes. A stream decoder must consume the whole stream. */
  readonly decode: (bytes: Uint8Array) => unknown
  /** Encodes a decoded value. Decoding the result must give the same value again. */
  readonly encode?: (value: never) => Uint8Array
}

/** A contract violation and the input that caused it. */
export interface Finding {
  readonly decoder: string
  readonly bytes: Uint8Array
  readonly what: string
}

/** Formats a finding, with the `--bytes` command that reproduces it. */
export const findingText = ({ decoder, bytes, what }: Finding): string =>
  `${decoder}: ${what}\n  npm run fuzz -- ${decoder} --bytes ${toHex(bytes) || "''"}`

const textOf = (error: unknown): string =>
  error instanceof Error
    ? `${error.name}: ${error.message.slice(0, 200)}${
      (error.stack ?? '').split('\n').filter((line) => /^\s+at /.test(line)).slice(0, 3).map((line) => `\n   ${line}`)
        .join('')
    }`
    : `${String(error)} (not an Error)`

/**
 * Returns a description of the contract violation if the decoder does not declare this error, or undefined if it does.
 */
function errorFault (decoder: Decoder, error: unknown): string | undefined {
  return decoder.errors.includes((error as Error | undefined)?.name ?? '')
    ? undefined
    : `threw ${textOf(error)}`
}

type Encode = (value: unknown) => Uint8Array

function encodedAgain (decoder: Decoder, value: unknown): readonly [Encode, Uint8Array] | string | undefined {
  const encode = decoder.encode as Encode | undefined
  if (encode === undefined) return undefined
  try {
    return [encode, encode(value)]
  } catch (error) {
    return `failed to encode the decoded value: ${textOf(error)}`
  }
}

const sameAgain = (encode: Encode, once: Uint8Array, value: unknown): string | undefined =>
  equals(encode(value), once) ? undefined : `the decoded value changed in an encode/decode round trip: ${toHex(once)}`

/**
 * Runs the decoder on one input, and returns a description of the contract violation, or undefined if there is none.
 * Returns a promise for stream decoders.
 */
export function faultOf (decoder: Decoder, bytes: Uint8Array): string | undefined | Promise<string | undefined> {
  let value: unknown
  try {
    value = decoder.decode(bytes)
  } catch (error) {
    return errorFault(decoder, error)
  }
  if (value instanceof Promise) return value.then(() => undefined, (error: unknown) => errorFault(decoder, error))
  const again = encodedAgain(decoder, value)
  if (again === undefined || typeof again === 'string') return again
  const [encode, once] = again
  try {
    return sameAgain(encode, once, decoder.decode(once))
  } catch (error) {
    return `failed to decode the re-encoded value ${toHex(once)}: ${textOf(error)}`
  }
}

/** Splits the bytes into chunks, as a network would. The chunk size is derived from the input length. */
export async function* pieces (bytes: Uint8Array): AsyncGenerator<Uint8Array> {
  const size = 1 + bytes.length % 61
  for (let at = 0; at < bytes.length; at += size) yield bytes.subarray(at, at + size)
}

export async function readAll (values: AsyncIterable<unknown>): Promise<void> {
  for await (const _ of values) { /* discard the values */ }
}
