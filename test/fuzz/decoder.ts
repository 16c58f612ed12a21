/** What a decoder owes to any bytes: a value, or the error that it names; soon, and without much memory. */
import { equals, toHex } from 'multiformats/bytes'

export interface Decoder {
  readonly name: string
  /** Valid bytes, which are changed to make inputs. */
  readonly seeds: () => Promise<readonly Uint8Array[]> | readonly Uint8Array[]
  /** Names of the errors that it may throw. */
  readonly errors: readonly string[]
  /** Reads the bytes; of a stream all of it. */
  readonly decode: (bytes: Uint8Array) => unknown
  /** Writes what was decoded: the same value has to come out of these bytes again. */
  readonly encode?: (value: never) => Uint8Array
}

/** What a decoder did wrong, and with which bytes. */
export interface Finding {
  readonly decoder: string
  readonly bytes: Uint8Array
  readonly what: string
}

/** The bytes as a text that can be copied: `--bytes` of the command takes it. */
export const findingText = ({ decoder, bytes, what }: Finding): string =>
  `${decoder}: ${what}\n  npm run fuzz -- ${decoder} --bytes ${toHex(bytes) || "''"}`

const textOf = (error: unknown): string =>
  error instanceof Error
    ? `${error.name}: ${error.message.slice(0, 200)}${
      (error.stack ?? '').split('\n').filter((line) => /^\s+at /.test(line)).slice(0, 3).map((line) => `\n   ${line}`)
        .join('')
    }`
    : `${String(error)}, which is no error`

/** What is wrong with this outcome; undefined where nothing is. */
function ruled (decoder: Decoder, error: unknown): string | undefined {
  return decoder.errors.includes((error as Error | undefined)?.name ?? '')
    ? undefined
    : `it throws ${textOf(error)}`
}

type Encode = (value: unknown) => Uint8Array

function encodedAgain (decoder: Decoder, value: unknown): readonly [Encode, Uint8Array] | string | undefined {
  const encode = decoder.encode as Encode | undefined
  if (encode === undefined) return undefined
  try {
    return [encode, encode(value)]
  } catch (error) {
    return `what it decodes is not encoded: ${textOf(error)}`
  }
}

const sameAgain = (encode: Encode, once: Uint8Array, value: unknown): string | undefined =>
  equals(encode(value), once) ? undefined : `what it decodes is another value once it was encoded: ${toHex(once)}`

/** What the decoder does wrong with these bytes; a promise where it reads a stream. */
export function faultOf (decoder: Decoder, bytes: Uint8Array): string | undefined | Promise<string | undefined> {
  let value: unknown
  try {
    value = decoder.decode(bytes)
  } catch (error) {
    return ruled(decoder, error)
  }
  if (value instanceof Promise) return value.then(() => undefined, (error: unknown) => ruled(decoder, error))
  const again = encodedAgain(decoder, value)
  if (again === undefined || typeof again === 'string') return again
  const [encode, once] = again
  try {
    return sameAgain(encode, once, decoder.decode(once))
  } catch (error) {
    return `it refuses what was encoded of its value, ${toHex(once)}: ${textOf(error)}`
  }
}

/** The bytes as a network brings them: in pieces, the size of which they decide themselves. */
export async function* pieces (bytes: Uint8Array): AsyncGenerator<Uint8Array> {
  const size = 1 + bytes.length % 61
  for (let at = 0; at < bytes.length; at += size) yield bytes.subarray(at, at + size)
}

export async function readAll (values: AsyncIterable<unknown>): Promise<void> {
  for await (const _ of values) { /* only read */ }
}
