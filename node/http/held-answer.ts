/**
 * Holds answers to uploads until the last byte of the upload has been read. A proxy stops sending an upload when the
 * answer begins, and both sides would then wait for ever.
 */
import { setImmediate as turn, setTimeout as sleep } from 'node:timers/promises'
import type { ApiResponse, Body } from '../../src/api/http/response.ts'
import { UploadAnswer, withBody } from '../../src/api/http/upload-response.ts'
import { Spool } from './spool.ts'
import type { Upload } from './upload.ts'

/**
 * Ms to wait for a failure after the end of an upload that came by a proxy. Within this time it can still be an error
 * answer. Later it could only be a trailer, and proxies drop trailers.
 */
const outcomeTime = 1000

/** Reads the chunks of an answer ahead of its reader until `letGo`. After that the reader sets the pace. */
class ReadAhead {
  readonly #source: AsyncIterator<Uint8Array>
  readonly #spool = new Spool()
  #isAhead = true
  #isEnded = false
  #grown = Promise.withResolvers<void>()
  /** Settles when nothing more is taken ahead; rejects with what ended it. */
  readonly taken: Promise<void>
  #isTaken = false

  constructor (source: AsyncIterable<Uint8Array>) {
    this.#source = source[Symbol.asyncIterator]()
    this.taken = this.#take()
    this.taken.catch(() => {})
  }

  async #take (): Promise<void> {
    try {
      while (this.#isAhead) {
        const { done, value } = await this.#source.next()
        if (done === true) {
          this.#isEnded = true
          return
        }
        await this.#spool.push(value)
        this.#grow()
      }
    } finally {
      this.#isTaken = true
      this.#grow()
    }
  }

  #grow (): void {
    this.#grown.resolve()
    this.#grown = Promise.withResolvers()
  }

  letGo (): void {
    this.#isAhead = false
  }

  async *read (): AsyncGenerator<Uint8Array> {
    try {
      for (;;) {
        const [isLast, { promise: grown }] = [this.#isTaken, this.#grown]
        const chunk = await this.#spool.take()
        if (chunk.length > 0) yield chunk
        else if (isLast) break
        else await grown
      }
      await this.taken
      while (!this.#isEnded) {
        const { done, value } = await this.#source.next()
        if (done === true) this.#isEnded = true
        else yield value
      }
    } finally {
      await this.leave()
    }
  }

  /** Does not wait for the source, which may be busy for long. */
  async leave (): Promise<void> {
    this.letGo()
    if (!this.#isEnded) this.#source.return?.().catch(() => {})
    await this.#spool.close()
  }
}

const isStream = (body: Body | undefined): body is AsyncIterable<Uint8Array> =>
  typeof body === 'object' && !(body instanceof Uint8Array)

/**
 * Resolves with the answer when it may begin. What it produces until then is kept in memory, and beyond a few MB in a
 * temporary file.
 */
export async function whenUploaded (answer: ApiResponse, upload: Upload | null): Promise<ApiResponse> {
  const { body } = answer
  const { isEarly, instead } = answer instanceof UploadAnswer ? answer : { isEarly: false, instead: undefined }
  if (upload === null || !isStream(body)) return answer
  // An upload that arrived together with its headers is complete after one turn of the event loop.
  if (upload.isUnderWay) await turn()
  const isAwaited = instead !== undefined && upload.isForwarded
  // Answers that are forwarded from a kubo begin at once, unless a proxy sends the upload.
  const isUnderWay = upload.isUnderWay && (instead !== undefined || (upload.isTaken && upload.isForwarded))
  if (!isUnderWay && !isAwaited) return answer
  const ahead = new ReadAhead(body)
  if (isEarly && !upload.isForwarded) {
    void upload.ended().then(() => {
      ahead.letGo()
    })
    return withBody(answer, ahead.read())
  }
  let failure: unknown
  const taken = ahead.taken.catch((error: unknown) => {
    failure = error
  })
  await Promise.race([upload.ended(), taken])
  if (isAwaited) await Promise.race([taken, sleep(outcomeTime, undefined, { ref: false })])
  ahead.letGo()
  const other = instead?.(failure)
  if (other === undefined) return withBody(answer, ahead.read())
  await ahead.leave()
  return other
}
