/** Asks one member for blocks over one stream: what is asked at the same time travels together, answers come in order. */
import type { PeerId } from '@libp2p/interface'
import type { CID } from 'multiformats/cid'
import { Backoff } from '../async/backoff.ts'
import { onAbort, withTimeout } from '../async/signals.ts'
import { TokenBucket } from '../async/token-bucket.ts'
import type { Clock } from '../component.ts'
import { asError } from '../component.ts'
import { framesOf } from '../encoding/frames.ts'
import type { FetchOptions } from '../ipfs/block-exchange.ts'
import { matchesCid } from '../ipfs/block.ts'
import { BlockMismatchError } from '../ipfs/errors.ts'
import type { ByteStream, Transport } from '../transport/transport.ts'
import type { ContentAnswer, Want } from './content-frames.ts'
import { contentProtocol, decodeAnswer, encodeRequest, maxAnswerLength, maxCids } from './content-frames.ts'

interface Question {
  readonly cid: CID
  readonly want: Want
  readonly answered: PromiseWithResolvers<ContentAnswer>
  readonly onBytes: FetchOptions['onBytes']
  abandoned: boolean
}

/** Unanswered questions at a time. So at most so many blocks of one member are in memory. */
const maxOutstanding = 32
const minRequest = 8
/** An answer of at most so many bytes has no block in it, but only says whether blocks are there. */
const longestWord = 5 * maxOutstanding
/** Damaged blocks that the member may send. Beyond this it cannot be asked. */
const damagedBlocks = { perSecond: 1 / 30, atOnce: 3 }
/** Longest time for which it is not asked again for a block that it sent damaged, in ms. */
const longestRest = 600_000

export interface SessionOptions {
  /** Longest wait for the next bytes of an answer, in ms. */
  readonly answerTimeout: number
  /** How long an unused stream stays open, in ms. */
  readonly idleTimeout: number
  /** How long the member is not asked again for a block that it sent damaged, in ms. It doubles. */
  readonly refusalTime: number
}

export class ContentSession {
  readonly #transport: Transport
  readonly #peer: PeerId
  readonly #clock: Clock
  readonly #options: SessionOptions
  readonly #queue: Question[] = []
  readonly #outstanding: Question[] = []
  readonly #stopped = new AbortController()
  /** Blocks that it sent damaged. */
  readonly #damaged: Backoff
  readonly #mayDamage: TokenBucket
  #stream: ByteStream | undefined
  #running: Promise<void> | undefined
  #sending = false
  #timer: ReturnType<typeof setTimeout> | undefined

  constructor (transport: Transport, peer: PeerId, clock: Clock, options: SessionOptions) {
    this.#transport = transport
    this.#peer = peer
    this.#clock = clock
    this.#options = options
    this.#damaged = new Backoff(clock, options.refusalTime, longestRest)
    this.#mayDamage = new TokenBucket(damagedBlocks, clock.now)
  }

  /** Questions waiting for an answer. */
  get load (): number {
    return this.#queue.length + this.#outstanding.length
  }

  /**
   * What the member answers. Rejects with a BlockMismatchError when that block is damaged, and with another error when
   * the member cannot be asked, breaks off or sends many of those.
   */
  async ask (
    cid: CID,
    want: Want,
    { signal, onBytes }: Pick<FetchOptions, 'signal' | 'onBytes'> = {}
  ): Promise<ContentAnswer> {
    signal?.throwIfAborted()
    if (this.#damaged.isWaiting(cid.toString())) return { here: false }
    const question: Question = {
      cid,
      want,
      answered: Promise.withResolvers<ContentAnswer>(),
      onBytes,
      abandoned: false
    }
    const leave = onAbort(signal, (reason) => {
      question.abandoned = true
      question.answered.reject(reason)
    })
    this.#queue.push(question)
    this.#running ??= this.#run()
    this.#send()
    try {
      return await question.answered.promise
    } finally {
      leave()
    }
  }

  async stop (): Promise<void> {
    this.#stopped.abort(new Error('the content exchange has stopped'))
    this.#fail(new Error('the content exchange has stopped'))
    await this.#running
  }

  /** One stream from its opening to its end; the next question opens another. */
  async #run (): Promise<void> {
    let stream: ByteStream | undefined
    let reason = new Error('the member ended the content stream')
    try {
      stream = await withTimeout(
        this.#clock,
        this.#options.answerTimeout,
        this.#stopped,
        async (options) => await this.#transport.openStream(this.#peer, contentProtocol, options)
      )
      this.#stream = stream
      this.#send()
      for await (const body of framesOf(this.#watched(stream.source), maxAnswerLength)) await this.#take(body)
    } catch (error) {
      reason = asError(error)
    }
    // An idle stream was closed by us. What is asked by now belongs to the next one.
    if (this.#stream !== stream) return
    this.#running = undefined
    this.#fail(reason)
  }

  #fail (reason: Error): void {
    clearTimeout(this.#timer)
    this.#stream?.abort(reason)
    this.#stream = undefined
    for (const question of [...this.#outstanding.splice(0), ...this.#queue.splice(0)]) question.answered.reject(reason)
  }

  #closeIdle (): void {
    const stream = this.#stream
    this.#stream = undefined
    this.#running = undefined
    stream?.abort(new Error('idle'))
  }

  /** Any bytes restart the timeout. Answers come in order, so each brings all that wait nearer. */
  async *#watched (source: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
    for await (const chunk of source) {
      this.#watch()
      if (chunk.length > longestWord) { for (const { onBytes } of this.#outstanding) onBytes?.() }
      yield chunk
    }
  }

  #watch (): void {
    clearTimeout(this.#timer)
    const idle = this.#outstanding.length === 0
    this.#timer = setTimeout(() => {
      if (idle) this.#closeIdle()
      else this.#stream?.abort(new Error(`no answer within ${this.#options.answerTimeout} ms`))
    }, idle ? this.#options.idleTimeout : this.#options.answerTimeout)
  }

  async #take (body: Uint8Array): Promise<void> {
    const question = this.#outstanding.shift()
    if (question === undefined) throw new Error('the member answered what was not asked')
    try {
      const answer = decodeAnswer(body)
      const isWhole = !answer.here || question.want === 'have'
        || (answer.bytes !== undefined && await matchesCid(question.cid, answer.bytes))
      if (isWhole) question.answered.resolve(answer)
      else this.#refuse(question)
    } catch (error) {
      question.answered.reject(error)
      throw error
    }
    this.#watch()
    this.#send()
  }

  /** One damaged block says nothing of the others that the member has. */
  #refuse ({ cid, answered }: Question): void {
    this.#damaged.failed(cid.toString())
    if (!this.#mayDamage.take(1)) throw new Error('the member sends many damaged blocks')
    answered.reject(new BlockMismatchError(cid))
  }

  /**
   * Up to `room` questions of one kind. If many wait, it waits for more room, so that requests do not become many and
   * small.
   */
  #pick (room: number): Question[] {
    const picked: Question[] = []
    if (room < Math.min(minRequest, this.#queue.length)) return picked
    for (let next = this.#queue[0]; next !== undefined && picked.length < room; next = this.#queue[0]) {
      if (!next.abandoned && picked[0] !== undefined && picked[0].want !== next.want) break
      this.#queue.shift()
      if (!next.abandoned) picked.push(next)
    }
    return picked
  }

  /** Sends what may be asked now. */
  #send (): void {
    const stream = this.#stream
    if (stream === undefined || this.#sending) return
    const questions = this.#pick(Math.min(maxCids, maxOutstanding - this.#outstanding.length))
    if (questions.length === 0) return
    this.#outstanding.push(...questions)
    this.#watch()
    this.#sending = true
    stream.write(encodeRequest({ want: questions[0]?.want ?? 'block', cids: questions.map(({ cid }) => cid) })).then(
      () => {
        this.#sending = false
        this.#send()
      },
      (error: unknown) => {
        this.#sending = false
        stream.abort(asError(error))
      }
    )
  }
}
