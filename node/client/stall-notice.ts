/** Tells the user once that a command is waiting for the server. */
import type { Transport } from '../../src/api/client/requests/transport.ts'

/** How long a download may go without data before the notice is printed, in ms. */
const delay = 10_000
/** How long all requests together may go without data before `withWaitNotice` reports it, in ms. */
const serverDelay = 5000

/**
 * Wraps a transport to report a silent server on a terminal. The time that the command takes to read its input does not
 * count. The body of a GET response is not watched, because events may be rare, and downloads have a `StallNotice`.
 */
export function withWaitNotice (transport: Transport, err: (text: string) => void): Transport {
  const pending = { server: 0, input: 0 }
  let timer: NodeJS.Timeout | undefined
  let isPrinted = false
  const print = (): void => {
    isPrinted = true
    // The escape sequence erases a progress bar.
    err(
      `\r\u001b[Kwaiting: the server has sent nothing for ${
        serverDelay / 1000
      } s. It may be busy, or waiting for another machine.\n`
    )
  }
  const count = (kind: keyof typeof pending, change: number): void => {
    pending[kind] += change
    clearTimeout(timer)
    if (!isPrinted && pending.server > 0 && pending.input === 0) timer = setTimeout(print, serverDelay).unref()
  }
  async function* watched (kind: keyof typeof pending, chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
    count(kind, 1)
    try {
      for await (const chunk of chunks) {
        count(kind, -1)
        try {
          yield chunk
        } finally {
          count(kind, 1)
        }
      }
    } finally {
      count(kind, -1)
    }
  }
  return async (request) => {
    const { method, body } = request
    const isStream = typeof body === 'object' && !(body instanceof Blob)
    count('server', 1)
    const response = await transport(isStream ? { ...request, body: watched('input', body) } : request)
      .finally(() => count('server', -1))
    return method === 'GET' ? response : { ...response, body: watched('server', response.body) }
  }
}

/** Reports a download that is waiting, because the server may search for a lost block for minutes. */
export class StallNotice {
  readonly #err: (text: string) => void
  #isPrinted = false

  constructor (err: (text: string) => void) {
    this.#err = err
  }

  /** Waits for `work`, and prints the notice if it takes long. */
  async during<T> (work: Promise<T>): Promise<T> {
    const timer = this.#startTimer()
    return await work.finally(() => clearTimeout(timer))
  }

  /** Yields the items, and prints the notice if one is late. The time that the consumer takes does not count. */
  async *between<T> (items: AsyncIterable<T>): AsyncGenerator<T> {
    let timer = this.#startTimer()
    try {
      for await (const item of items) {
        clearTimeout(timer)
        yield item
        timer = this.#startTimer()
      }
    } finally {
      clearTimeout(timer)
    }
  }

  #startTimer (): NodeJS.Timeout {
    return setTimeout(() => {
      if (this.#isPrinted) return
      this.#isPrinted = true
      this.#err(
        `waiting: no data has arrived for ${
          delay / 1000
        } s. A block may be corrupt, or only on a machine that is offline. To check, run: pinswarm status\n`
      )
    }, delay)
  }
}
