/** Text out of files: whatever an editor saved it as is read by its mark, or refused by name, and never garbled. */
import { concat } from '../encoding/bytes.ts'
import { InvalidValueError } from '../errors.ts'
import type { Place } from './json-place.ts'
import { faultIn } from './json-place.ts'

const lineEnd = 0x0a
const wayOut = 'save it as UTF-8'
const unnamed = 'the text'

/** Editors mark UTF-16 by its first two bytes; the mark of UTF-8 says nothing new. */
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

/** How many lines are before the one that is not UTF-8. */
function linesBeforeFault (bytes: Uint8Array): number {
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

/** Where the last character begins, if it takes several bytes: the rest of it may be in the next piece. */
function lastCharacter (bytes: Uint8Array): number {
  let at = bytes.length - 1
  while (at > 0 && at > bytes.length - 4 && ((bytes[at] ?? 0) & 0xc0) === 0x80) at--
  return (bytes[at] ?? 0) >= 0xc0 ? at : bytes.length
}

/** The text of a file that comes in pieces, however it is cut: a large file is never held whole. */
export class TextPieces {
  readonly #name: string
  #decoder: TextDecoder | undefined
  #waiting: Uint8Array = new Uint8Array()
  #lines = 0

  /** `name`: of the file, for errors. */
  constructor (name = unnamed) {
    this.#name = name
  }

  /** Throws InvalidValueError that says where the file is not UTF-8. */
  next (piece: Uint8Array): string {
    const bytes = this.#waiting.length === 0 ? piece : concat([this.#waiting, piece])
    // A mark of UTF-16 has two bytes. Any other first byte is given at once: it may be all that somebody types.
    if (bytes.length > 1 || (bytes[0] ?? 0xff) < 0xfe) this.#decoder ??= decoderOf(bytes)
    const end = this.#decoder === undefined
      ? 0
      : this.#decoder.encoding === 'utf-8'
      ? lastCharacter(bytes)
      : bytes.length
    this.#waiting = bytes.slice(end)
    return end === 0 ? '' : this.#decode(bytes.subarray(0, end), true)
  }

  /** What is left at the end of the file. */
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
        ? `line ${this.#lines + linesBeforeFault(bytes) + 1} is not UTF-8`
        : 'is damaged UTF-16'
      throw new InvalidValueError(this.#name, `${reason}: ${wayOut}`, { cause })
    }
    if (text.includes('\0')) {
      throw new InvalidValueError(this.#name, `has zero bytes, as UTF-16 without a byte-order mark does: ${wayOut}`)
    }
    this.#lines += countLineEnds(bytes)
    return text
  }
}

/**
 * The text of a file; `name` is the file's, for errors. UTF-8 with or without a byte-order mark, and UTF-16 with one;
 * all else is an InvalidValueError.
 */
export function decodeText (bytes: Uint8Array, name?: string): string {
  const pieces = new TextPieces(name)
  return pieces.next(bytes) + pieces.end()
}

/**
 * One JSON value. The InvalidValueError says where the text breaks, and never what it holds, which may be a secret.
 * `start`: where the text begins in its file.
 */
export function parseJsonText (text: string, name = unnamed, start?: Place): unknown {
  // as editors of Windows begin a file
  const json = text.startsWith('\uFEFF') ? text.slice(1) : text
  try {
    return JSON.parse(json) as unknown
  } catch {
    throw new InvalidValueError(
      name,
      json.trim() === '' ? 'is empty' : `not valid JSON at ${faultIn(json, start).place}`
    )
  }
}
