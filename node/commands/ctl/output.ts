/** Prints command output as human-readable text, or as JSON identical to that of the Go implementation. */
import type { Json } from '../../../src/base/encoding/go/json.ts'
import { encodeJson } from '../../../src/base/encoding/go/json.ts'
import { printable, printableLines } from '../../../src/base/encoding/printable.ts'
import { wrap } from '../cli/wrap.ts'

export type Encoding = 'text' | 'json'
export type Write = (bytes: Uint8Array) => Promise<void>

export const jsonIndent = '    '
/** Formats a value as JSON with four-space indentation and a trailing newline. */
export const prettyJson = (value: Json): string => `${encodeJson(value, jsonIndent)}\n`

/**
 * Escapes control characters in every string and key, so that a name can neither add a line to text output nor control
 * the terminal.
 */
export function printableJson<T extends Json> (value: T): T {
  const escape = (item: Json | undefined): Json | undefined => {
    if (typeof item === 'string') return printable(item)
    if (typeof item !== 'object' || item === null) return item
    if (Array.isArray(item)) return (item as readonly Json[]).map((each) => escape(each) ?? null)
    return Object.fromEntries(Object.entries(item).map(([key, each]) => [printable(key), escape(each)]))
  }
  // The cast is safe, because only the content of strings changes.
  return escape(value) as T
}

/** Formats a value as text. `isPlain` is true if the text is for a person at a terminal (see `Output.isPlain`). */
type Format<T> = (value: T, isPlain: boolean) => string

export class Output {
  readonly encoding: Encoding
  /** True if text is for a person at a terminal, and need not have the format of the Go implementation. */
  readonly isPlain: boolean
  readonly #columns: number | undefined
  readonly #write: Write
  readonly #encoder = new TextEncoder()

  /** With `columns`, values are formatted for a person, and wrapped to that width. */
  constructor (encoding: Encoding, write: Write, columns?: number) {
    this.isPlain = columns !== undefined
    this.#columns = columns
    this.encoding = encoding
    this.#write = write
  }

  /** Prints a value as JSON, or as text using `format`, which receives the value with its strings escaped. */
  async value<T extends Json> (value: T, format: Format<T>): Promise<void> {
    if (this.encoding === 'json') return await this.text(prettyJson(value))
    const text = format(printableJson(value), this.isPlain)
    await this.text(this.#columns === undefined ? text : wrap(text, this.#columns))
  }

  async values<T extends Json> (values: AsyncIterable<T>, format: Format<T>): Promise<void> {
    for await (const value of values) await this.value(value, format)
  }

  /** Prints preformatted text. Line feeds are kept, so escape any names in it with `printable` first. */
  async text (text: string): Promise<void> {
    if (text !== '') await this.#write(this.#encoder.encode(this.encoding === 'json' ? text : printableLines(text)))
  }
  async bytes (bytes: Uint8Array): Promise<void> {
    await this.#write(bytes)
  }
}
