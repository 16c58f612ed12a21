/**
 * Shares the send window of a connection between its yamux streams. Small messages go first, and bulk streams take
 * turns. On its own, @libp2p/yamux keeps serving the oldest stream until that stream runs out of data.
 */
import type { MessageStream } from '@libp2p/interface'
import type { SendResult } from '@libp2p/utils'
import type { Uint8ArrayList } from 'uint8arraylist'
import { raceSignal } from '../../base/async/signals.ts'
import { needMembers } from './private-members.ts'
import { SendWindow } from './send-window.ts'

/** A stream with no more than this many bytes to send goes before the others. */
const smallMessage = 2048
/**
 * The send window uses ping IDs from this value upwards, so that they do not collide with the library's own IDs, which
 * start at 0.
 */
const firstPingId = 2 ** 31

export interface ScheduledMuxer {
  send: (frame: Uint8Array | Uint8ArrayList) => boolean
  handlePingResponse: (id: number) => void
  readonly sendPing: (id: number) => void
  /** Returns the round-trip time, or -1 if it has not been measured yet. */
  readonly getRTT: () => number
}

export interface ScheduledStream {
  readonly writeBufferLength: number
  sendData: (data: Uint8ArrayList) => SendResult
  readonly onMuxerDrain: () => void
  readonly processSendQueue: () => boolean
}

/** The private members of the library's muxer that must exist. */
const scheduledMembers = ['handlePingResponse', 'sendPing'] as const

const schedulers = new WeakMap<object, StreamScheduler>()

/** Returns the scheduler of a libp2p stream, or undefined if its connection does not use yamux. */
export const schedulerOf = (stream: object): StreamScheduler | undefined => schedulers.get(stream)

export class StreamScheduler {
  readonly #connection: MessageStream
  readonly #window: SendWindow
  /** Streams waiting to send, in round-robin order. */
  readonly #waiting = new Set<ScheduledStream>()
  #turn: { readonly stream: ScheduledStream, remaining: number } | undefined

  constructor (muxer: ScheduledMuxer, connection: MessageStream) {
    needMembers('@libp2p/yamux', muxer, scheduledMembers)
    let pings = 0
    this.#connection = connection
    this.#window = new SendWindow(() => {
      const id = firstPingId + pings++ % firstPingId
      muxer.sendPing(id)
      return id
    })
    // Replace the library's `send`, which blocks all streams when the connection is full. The scheduler makes each
    // stream wait for its turn instead.
    muxer.send = (frame) => {
      connection.send(frame)
      return true
    }
    const handlePingResponse = muxer.handlePingResponse.bind(muxer)
    muxer.handlePingResponse = (id) => {
      if (muxer.getRTT() >= 0) this.#window.onRtt(muxer.getRTT())
      if (this.#window.onPong(id)) this.#serve()
      else handlePingResponse(id)
    }
    connection.addEventListener('drain', () => {
      this.#serve()
    })
  }

  /** See `SendWindow.minRtt`. */
  get minRtt (): number {
    return this.#window.minRtt
  }

  /**
   * Passes `data` to `write` in the parts that the send window allows. It is meant for another socket to the same peer,
   * whose bytes wait in the same router queue as this connection's pings.
   */
  async sendBeside (data: Uint8ArrayList, write: (part: Uint8ArrayList) => void, signal: AbortSignal): Promise<void> {
    const sent = Promise.withResolvers<void>()
    let rest = data
    const stream: ScheduledStream = {
      writeBufferLength: data.byteLength,
      sendData: (part) => {
        write(part)
        return { sentBytes: part.byteLength, canSendMore: true }
      },
      onMuxerDrain: () => {},
      processSendQueue: () => {
        while (rest.byteLength > 0) {
          const { sentBytes } = stream.sendData(rest)
          if (sentBytes === 0) return false
          rest = rest.sublist(sentBytes)
        }
        sent.resolve()
        return true
      }
    }
    this.add(stream)
    stream.processSendQueue()
    await raceSignal(sent.promise, signal).finally(() => this.#waiting.delete(stream))
  }

  /** Puts a new stream under the control of this scheduler. */
  add (stream: ScheduledStream): void {
    schedulers.set(stream, this)
    const sendData = stream.sendData.bind(stream)
    stream.sendData = (data) => {
      const turn = this.#turn?.stream === stream ? this.#turn : undefined
      const allowed = turn?.remaining ?? (this.#isBlocked || this.#waiting.size > 0 ? 0 : this.#window.quantum)
      if (allowed === 0) {
        this.#waiting.add(stream)
        return { sentBytes: 0, canSendMore: false }
      }
      // Send only as many bytes as are allowed. The library calls `sendData` again with the rest.
      const result = sendData(allowed < data.byteLength ? data.sublist(0, allowed) : data)
      if (turn !== undefined) turn.remaining -= result.sentBytes
      this.#window.onSent(result.sentBytes)
      return result
    }
  }

  get #isBlocked (): boolean {
    return this.#window.isFull || this.#connection.writableNeedsDrain
  }

  #serve (): void {
    // Send small messages even if the send window is full, because a full window can take a long time to drain after
    // the link has slowed down.
    if (!this.#connection.writableNeedsDrain) {
      const small = [...this.#waiting].filter(({ writeBufferLength }) => writeBufferLength <= smallMessage)
      for (const stream of small) this.#giveTurn(stream)
    }
    // A stream with data left after its turn is re-added to the set, so this loop visits it again.
    for (const stream of this.#waiting) {
      if (this.#isBlocked) return
      this.#giveTurn(stream)
    }
  }

  #giveTurn (stream: ScheduledStream): void {
    this.#waiting.delete(stream)
    this.#turn = { stream, remaining: this.#window.quantum }
    try {
      stream.onMuxerDrain()
      stream.processSendQueue()
    } catch {
      // Ignore the error: the library has already aborted the stream with it.
    } finally {
      this.#turn = undefined
    }
  }
}
