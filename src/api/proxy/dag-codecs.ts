/** Converts blocks between IPLD codecs, for `dag/put` and `dag/get`. */
import * as dagCbor from '@ipld/dag-cbor'
import * as dagJson from '@ipld/dag-json'
import * as dagPb from '@ipld/dag-pb'
import * as raw from 'multiformats/codecs/raw'
import { errorText } from '../../base/component.ts'
import { KuboApiError, notSupported } from './responses.ts'

export interface Codec {
  readonly name: string
  readonly code: number
  readonly decode: (bytes: Uint8Array) => unknown
  /** Throws if the codec cannot represent the value. */
  readonly encode: (value: never) => Uint8Array
}

const textOf = (bytes: Uint8Array): string => new TextDecoder('utf-8', { fatal: true }).decode(bytes)
const jsonTokens = /"(?:[^"\\]|\\.)*"|-?\d[\d.eE+-]*/g

/** The library refuses the line break that ends most files. */
const decodeJson = (bytes: Uint8Array): unknown => dagJson.parse(textOf(bytes).trim())

/** Plain JSON. It is only read, because kubo writes it with its own indentation. */
const json: Codec = {
  name: 'json',
  code: 0x0200,
  decode: (bytes) => {
    if (/"(?:\\?\/|\\u002[fF])"\s*:/.test(textOf(bytes))) throw notSupported('the key "/" in json', 'Use dag-json')
    return decodeJson(bytes)
  },
  encode: () => {
    throw notSupported('writing json', 'Use dag-json')
  }
}

const goEscapes = new Map([['\\b', '\\u0008'], ['\\f', '\\u000c'], ['\u2028', '\\u2028'], ['\u2029', '\\u2029']])

/** Writes dag-json as kubo does, which escapes more characters than the library, and writes 1e17 without a fraction. */
function encodeJson (value: unknown): Uint8Array {
  const text = dagJson.stringify(value)
  const keys = text.match(/"(?:[^"\\]|\\.)*":?/g)?.filter((token) => token.endsWith(':')).join() ?? ''
  // kubo sorts keys by their UTF-8 bytes, and the library by their UTF-16 code units.
  if (/[\u{10000}-\u{10ffff}]/u.test(keys) && /[\ue000-\uffff]/u.test(keys)) {
    throw notSupported('writing dag-json with keys both above U+FFFF and from U+E000 to U+FFFF', 'Use dag-cbor')
  }
  const respell = (token: string): string =>
    token.startsWith('"')
      ? token.replaceAll(/\\.|[\u2028\u2029]/g, (each) => goEscapes.get(each) ?? each)
      : token.replace(/\.0$/, '')
  return new TextEncoder().encode(text.replaceAll(jsonTokens, respell))
}

const codecs: readonly Codec[] = [dagCbor, { ...dagJson, decode: decodeJson, encode: encodeJson }, dagPb, raw, json]

/** Returns a codec by its name or its numeric code. */
export function codecFor (name: string | number): Codec {
  const codec = codecs.find((each) => each.name === name || each.code === Number(name))
  if (codec !== undefined) return codec
  throw notSupported(
    `converting the codec ${JSON.stringify(String(name).slice(0, 64))}`,
    'Use dag-cbor, dag-json, dag-pb or raw, or transfer the encoded block with `block put` or `block get`'
  )
}

function converting<T> (action: string, convert: () => T): T {
  try {
    return convert()
  } catch (cause) {
    throw cause instanceof KuboApiError ? cause : new KuboApiError(500, `${action}: ${errorText(cause)}`, { cause })
  }
}

const marksIn = (bytes: Uint8Array): number =>
  new TextDecoder('utf-8', { ignoreBOM: true }).decode(bytes).split('\ufeff').length

/** Decodes a block. Throws if the library has dropped a U+FEFF from the start of a string, which kubo keeps. */
export function decodeExactly (codec: Codec, bytes: Uint8Array): unknown {
  const value = converting(`invalid ${codec.name}`, () => codec.decode(bytes))
  const marks = codec.code === dagCbor.code ? marksIn(bytes) : 1
  if (marks > 1 && marks > marksIn(encodeValue(codec, value))) {
    throw notSupported('reading a string that begins with U+FEFF', 'Transfer the encoded block with `block get`')
  }
  return value
}

// The cast is safe, because each encoder validates its argument.
export const encodeValue = (codec: Codec, value: unknown): Uint8Array =>
  converting(`cannot encode the value as ${codec.name}`, () => codec.encode(value as never))

/**
 * Returns true if the decoded value lacks something that the bytes express. For example, JavaScript cannot tell the
 * float 2.0 from the integer 2, although their CIDs differ.
 */
function isLossy (codec: Codec, bytes: Uint8Array, value: unknown): boolean {
  if (!codec.name.endsWith('json')) return encodeValue(codec, value).length !== bytes.length
  for (const [token] of textOf(bytes).matchAll(jsonTokens)) {
    if (/^-?\d+[.eE]/.test(token) && Number.isSafeInteger(Number(token))) return true
  }
  return false
}

/** Encodes a block with another codec. Throws if the result could differ from kubo's. */
export function transcode (bytes: Uint8Array, from: Codec, to: Codec): Uint8Array {
  const value = decodeExactly(from, bytes)
  // In dag-json, kubo also writes 2.0 as 2.
  if (to.code !== dagJson.code && converting(`invalid ${from.name}`, () => isLossy(from, bytes, value))) {
    throw notSupported(
      'converting a float without a fraction, such as 2.0, or a block that is not canonical',
      'Write the number as an integer, or store the encoded block with `block put`'
    )
  }
  return encodeValue(to, value)
}
