/**
 * Decodes text files. The byte-order mark selects the encoding; unsupported encodings are rejected with an explanation
 * instead of being garbled.
 */
import { concat } from '../encoding/bytes.ts'
import { InvalidValueError } from '../errors.ts'
import type { TextPosition } from './json-error-position.ts'
import { locateJsonError } from './json-error-position.ts'

const lineEnd = 0x0a
const remedy = 'save it as UTF-8'
const unnamed = 'the text'

/** Selects UTF-16 if the first two bytes are its byte-order mark, and UTF-8 otherwise. */
const decoderOf = ([first, second]: Uint8Array): TextDecoder =>
  new TextDecoder(
    first === 0xff && second === 0xfe ? 'utf-16le' : first === 0xfe && second === 0xff ? 'utf-16be' : 'utf-8',
    { fatal: true }
  )

function countLineEnds (bytes: Uint8Array): number {
  let count = 0
  for (let at = bytes.indexOf(lineEnd); at >= 0; at = bytes.indexOf(lineEnd, at + 1)) count++
  return count
}

/** Counts the lines before the first one that is not valid UTF-8. */
function linesBeforeError (bytes: Uint8Array): number {
  const decoder = new TextDecoder('utf-8', { fatal: true })
  for (let at = 0, line = 0;; line++) {
    const end = bytes.indexOf(lineEnd, at)
    if (end < 0) return line
    try {
      decoder.decode(bytes.subarray(at, end))
    } catch {
      return line
    }
    at = end + 1
  }
}

/**
 * Returns the offset of a trailing multi-byte UTF-8 character, which may continue in the next chunk, or `bytes.length`
 * if there is none.
 */
function lastCharacter (bytes: Uint8Array): number {
  let at = bytes.length - 1
  while (at > 0 && at > bytes.length - 4 && ((bytes[at] ?? 0) & 0xc0) === 0x80) at--
  return (bytes[at] ?? 0) >= 0xc0 ? at : bytes.length
}

/** Decodes a file incrementally from arbitrary chunks, so that a large file is never held in memory. */
export class TextPieces {
  readonly #name: string
  #decoder: TextDecoder | undefined
  #waiting: Uint8Array = new Uint8Array()
  #lines = 0

  /** `name` is the file name to use in errors. */
  constructor (name = unnamed) {
    this.#name = name
  }

  /** Decodes the next chunk. Throws InvalidValueError with the line number if it is not valid UTF-8. */
  next (piece: Uint8Array): string {
    const bytes = this.#waiting.length === 0 ? piece : concat([this.#waiting, piece])
    // Choose between UTF-8 and UTF-16 as early as possible, because an interactive user may have typed just one
    // character. Wait for a second byte only if the first could start a UTF-16 byte-order mark.
    if (bytes.length > 1 || (bytes[0] ?? 0xff) < 0xfe) this.#decoder ??= decoderOf(bytes)
    const end = this.#decoder === undefined
      ? 0
      : this.#decoder.encoding === 'utf-8'
      ? lastCharacter(bytes)
      : bytes.length
    this.#waiting = bytes.slice(end)
    return end === 0 ? '' : this.#decode(bytes.subarray(0, end), true)
  }

  /** Decodes the bytes that remain at the end of the file. */
  end (): string {
    const last = this.#waiting
    this.#waiting = new Uint8Array()
    return this.#decode(last, false)
  }

  #decode (bytes: Uint8Array, stream: boolean): string {
    this.#decoder ??= decoderOf(bytes)
    let text: string
    try {
      text = this.#decoder.decode(bytes, { stream })
    } catch (cause) {
      const reason = this.#decoder.encoding === 'utf-8'
        ? `line ${this.#lines + linesBeforeError(bytes) + 1} is not valid UTF-8`
        : 'is not valid UTF-16'
      throw new InvalidValueError(this.#name, `${reason}: ${remedy}`, { cause })
    }
    if (text.includes('\0')) {
      throw new InvalidValueError(
        this.#name,
        `contains NUL bytes and may be UTF-16 without a byte-order mark: ${remedy}`
      )
    }
    this.#lines += countLineEnds(bytes)
    return text
  }
}

/**
 * Decodes a file as UTF-8 (with or without a byte-order mark) or UTF-16 (with one). Throws InvalidValueError for
 * anything else. `name` is the file name to use in errors.
 */
export function decodeText (bytes: Uint8Array, name?: string): string {
  const pieces = new TextPieces(name)
  return pieces.next(bytes) + pieces.end()
}

/**
 * Parses one JSON value. On a syntax error, throws an InvalidValueError that gives the position but does not quote the
 * text, which may be secret. `start` is the position of the text in its file.
 */
export function parseJsonText (text: string, name = unnamed, start?: TextPosition): unknown {
  // Strip the byte-order mark that Windows editors add.
  const json = text.startsWith('\uFEFF') ? text.slice(1) : text
  try {
    return JSON.parse(json) as unknown
  } catch {
    throw new InvalidValueError(
      name,
      json.trim() === '' ? 'is empty' : `not valid JSON at ${locateJsonError(json, start).place}`
    )
  }
}
