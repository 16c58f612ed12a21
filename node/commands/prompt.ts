/** Questions on the terminal, and whatever else comes by stdin. */
import type { Readable } from 'node:stream'
import { setTimeout as sleep } from 'node:timers/promises'
import { TextPieces } from '../../src/input/text.ts'

/**
 * Text from a stream. All callers for one stream share it, so each continues where the last one stopped, and nothing is
 * lost between two questions.
 */
export class Input {
  static readonly #known = new WeakMap<Readable, Input>()
  readonly #chunks: AsyncIterator<Uint8Array | string>
  readonly #pieces = new TextPieces('stdin')
  #waiting = ''
  #coming: Promise<boolean> | undefined

  private constructor (stream: Readable) {
    this.#chunks = stream[Symbol.asyncIterator]() as AsyncIterator<Uint8Array | string>
  }

  static of (stream: Readable): Input {
    const input = Input.#known.get(stream) ?? new Input(stream)
    Input.#known.set(stream, input)
    return input
  }

  /** False at the end of the stream. */
  async #more (): Promise<boolean> {
    this.#coming ??= this.#chunks.next().then(({ done, value }) => {
      this.#coming = undefined
      this.#waiting += done === true ? this.#pieces.end() : this.#pieces.next(Buffer.from(value))
      return done !== true
    })
    return await this.#coming
  }

  /** The next line; undefined at the end of the stream, and where none has come `within` so many ms. */
  async line (within?: number): Promise<string | undefined> {
    while (!this.#waiting.includes('\n')) {
      const more = this.#more()
      const came = within === undefined
        ? await more
        : await Promise.race([more, sleep(within, undefined, { ref: false })])
      if (came === undefined || (!came && this.#waiting === '')) return undefined
      if (!came) break
    }
    const [line = ''] = this.#waiting.split('\n', 1)
    this.#waiting = this.#waiting.slice(line.length + 1)
    return line.replace(/\r$/, '')
  }

  /** All that is left, as it comes. */
  async *rest (): AsyncGenerator<string> {
    for (let isOpen = true; isOpen;) {
      isOpen = await this.#more()
      yield this.#waiting
      this.#waiting = ''
    }
  }
}

/** The next line; undefined at the end of the stream. */
export const nextLine = async ({ stdin }: Pick<Streams, 'stdin'>): Promise<string | undefined> =>
  await Input.of(stdin).line()

export const isYes = (line: string): boolean => /^\s*y(?:es)?\s*$/i.test(line)

/** `[y/n]`, up to three tries; nothing is no. Undefined where nobody is there to answer. */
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
  /** Results in bulk: resolves when stdout takes more. */
  readonly write: (bytes: Uint8Array) => Promise<void>
  /** Talk: never results. */
  readonly tell: (text: string) => void
}
