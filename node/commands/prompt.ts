/** Reads answers to prompts and other input from stdin. */
import type { Readable } from 'node:stream'
import { setTimeout as sleep } from 'node:timers/promises'
import { TextPieces } from '../../src/base/input/text.ts'

/**
 * Reads text from a stream. All callers share one instance per stream, so no buffered input is lost between prompts.
 */
export class Input {
  static readonly #known = new WeakMap<Readable, Input>()
  readonly #chunks: AsyncIterator<Uint8Array | string>
  readonly #pieces = new TextPieces('stdin')
  #buffer = ''
  #reading: Promise<boolean> | undefined

  private constructor (stream: Readable) {
    this.#chunks = stream[Symbol.asyncIterator]() as AsyncIterator<Uint8Array | string>
  }

  static of (stream: Readable): Input {
    return Input.#known.getOrInsertComputed(stream, () => new Input(stream))
  }

  /** Buffers the next chunk. Returns false at the end of the stream. */
  async #more (): Promise<boolean> {
    this.#reading ??= this.#chunks.next().then(({ done, value }) => {
      this.#reading = undefined
      this.#buffer += done === true ? this.#pieces.end() : this.#pieces.next(Buffer.from(value))
      return done !== true
    })
    return await this.#reading
  }

  /** Reads the next line. Returns undefined at the end of the stream, or if no input arrives for `within` ms. */
  async line (within?: number): Promise<string | undefined> {
    while (!this.#buffer.includes('\n')) {
      const more = this.#more()
      const hasData = within === undefined
        ? await more
        : await Promise.race([more, sleep(within, undefined, { ref: false })])
      if (hasData === undefined || (!hasData && this.#buffer === '')) return undefined
      if (!hasData) break
    }
    const [line = ''] = this.#buffer.split('\n', 1)
    this.#buffer = this.#buffer.slice(line.length + 1)
    return line.replace(/\r$/, '')
  }

  /** Yields the remaining text as it arrives. */
  async *rest (): AsyncGenerator<string> {
    for (let isOpen = true; isOpen;) {
      isOpen = await this.#more()
      yield this.#buffer
      this.#buffer = ''
    }
  }
}

/** Reads the next line from stdin. Returns undefined at the end of the stream. */
export const nextLine = async ({ stdin }: Pick<Streams, 'stdin'>): Promise<string | undefined> =>
  await Input.of(stdin).line()

export const isYes = (line: string): boolean => /^\s*y(?:es)?\s*$/i.test(line)

/** Asks a yes/no question, up to three times. An empty answer means no. Returns undefined if stdin has ended. */
export async function confirm (streams: Streams, question: string): Promise<boolean | undefined> {
  for (let tries = 0; tries < 3; tries++) {
    streams.out(`${question} Continue? [y/n]: `)
    const line = await nextLine(streams)
    if (line === undefined) return undefined
    if (isYes(line)) return true
    if (/^\s*(?:no?)?\s*$/i.test(line)) return false
  }
  return false
}

export interface Streams {
  readonly stdin: Readable
  readonly out: (text: string) => void
  /** Writes bulk output to stdout. Resolves when stdout can accept more. */
  readonly write: (bytes: Uint8Array) => Promise<void>
  /** Writes diagnostics to stderr. Never used for results. */
  readonly err: (text: string) => void
}
