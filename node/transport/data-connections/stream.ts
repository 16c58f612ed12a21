/**
 * A libp2p stream whose bytes travel over a TLS socket while they are written quickly. See "Data connections" in
 * docs/contributors/protocol.md.
 */
import type { PeerId } from '@libp2p/interface'
import type { Duplex } from 'node:stream'
import { Uint8ArrayList } from 'uint8arraylist'
import { Mutex } from '../../../src/base/async/mutex.ts'
import { onAbort, raceSignal } from '../../../src/base/async/signals.ts'
import type { AbortOptions } from '../../../src/base/component.ts'
import { asError, errorText, systemClock } from '../../../src/base/component.ts'
import { DecodeError } from '../../../src/base/errors.ts'
import type { ByteCounter } from '../../../src/network/transport/bandwidth.ts'
import { StreamResetError } from '../../../src/network/transport/errors.ts'
import type { StreamScheduler } from '../../../src/network/transport/stream-scheduler.ts'
import type { ByteStream } from '../../../src/network/transport/transport.ts'
import { largeChunks } from '../../system/large-chunks.ts'

/** A data connection that the peers have agreed on. `socket` resolves to undefined if it cannot be opened. */
export interface Detour {
  /** The number of bytes that the libp2p stream carries before the marker. */
  readonly offset: number
  readonly socket: Promise<Duplex | undefined>
}

/** `bytes` within `time` ms. */
interface Rate {
  readonly bytes: number
  readonly time: number
}

/** The rates at which a stream moves to a data connection, and back. */
export interface Rates {
  /** Between these two rates, the link is so fast that the data connection needs no send window. */
  readonly leave: Rate
  readonly return: Rate
  /**
   * Lower rates, for a peer whose round-trip time is at most `rtt` ms. The limit is then probably a slow or busy CPU. It
   * may also be a slow link, so the data connection keeps to the send window, which protects heartbeats. `leaveTime`
   * replaces `leave.time`, and `returnBytes` replaces `return.bytes`.
   */
  readonly nearby?: { readonly rtt: number, readonly leaveTime: number, readonly returnBytes: number }
}

export const defaultRates: Rates = {
  leave: { bytes: 4 << 20, time: 250 },
  return: { bytes: 8 << 20, time: 2000 },
  nearby: { rtt: 30, leaveTime: 2000, returnBytes: 2 << 20 }
}

interface Outgoing {
  readonly socket: Duplex
  readonly timer: NodeJS.Timeout
  sent: number
  /** True while the writes keep to the send window of the libp2p connection. */
  isPaced: boolean
}

export interface StreamComponents {
  readonly counter: ByteCounter
  /** Proposes a data connection. Returns undefined if the remote peer has not agreed. */
  readonly propose: (offset: number) => Promise<Detour | undefined>
  /** Reports that an open data connection has failed, for a reason other than a reset of its stream. */
  readonly onBroken: (reason: string) => void
  readonly rates: Rates
  readonly scheduler: StreamScheduler | undefined
}

const markers = { stay: 0, leave: 1 } as const
/**
 * The time in ms to wait for a stream reset after a data connection fails, before reporting the connection as broken.
 */
const resetDelay = 500
/**
 * A data connection counts as broken if no data arrives for this many periods of `Rates.return.time`. If the connection
 * were merely idle, the sending peer would end it within two periods.
 */
const silentPeriods = 4

export class DivertibleStream implements ByteStream {
  readonly remotePeer: PeerId
  readonly source: AsyncIterable<Uint8Array>
  readonly #inner: ByteStream
  readonly #components: StreamComponents
  /** Positions in the libp2p stream. They do not include the bytes on data connections. */
  #written = 0
  #read = 0
  #sample = { written: 0, at: performance.now() }
  #incoming: Detour | undefined
  #outgoing: Outgoing | undefined
  /** Orders the writes. It is created with the first proposal, so that other streams do not pay for it. */
  #writes: Mutex | undefined

  constructor (inner: ByteStream, components: StreamComponents) {
    this.remotePeer = inner.remotePeer
    this.#inner = inner
    this.#components = components
    this.source = this.#readAll()
  }

  get closed (): AbortSignal {
    return this.#inner.closed
  }

  abort (reason: Error): void {
    this.#inner.abort(reason)
  }

  async write (bytes: Uint8Array | Uint8ArrayList, options: AbortOptions = {}): Promise<void> {
    const first = this.#writes === undefined ? this.#speed() : undefined
    if (first === 'slow') return await this.#writeInner(bytes, options)
    await this.#inOrder(options, async () => {
      const speed = first ?? this.#speed()
      if (speed !== 'slow') await this.#leave(speed === 'paced')
      await (this.#outgoing === undefined ? this.#writeInner(bytes) : this.#writeSocket(this.#outgoing, bytes))
    })
  }

  async closeWrite (options: AbortOptions = {}): Promise<void> {
    if (this.#writes !== undefined) await this.#inOrder(options, async () => await this.#return())
    await this.#inner.closeWrite(options)
  }

  /** Registers the data connection that the remote peer has proposed. Throws if it does not fit this stream. */
  expect (offset: number, open: () => Detour['socket']): void {
    if (this.#incoming !== undefined || offset < this.#read) throw new DecodeError('data connection: invalid offset')
    this.#incoming = { offset, socket: this.#own(open()) }
  }

  /** Destroys the socket when the stream closes. */
  async #own (opening: Detour['socket']): Detour['socket'] {
    const socket = await opening
    socket?.once('close', onAbort(this.closed, () => socket.destroy()))
    return socket
  }

  /** Runs `work` after earlier writes. A failure resets the stream, because the reader's position is then unknown. */
  async #inOrder ({ signal }: AbortOptions, work: () => Promise<void>): Promise<void> {
    signal?.throwIfAborted()
    const running = (this.#writes ??= new Mutex()).run(async () => {
      await work().catch(async (cause: unknown) => await this.#fail(cause))
    })
    await raceSignal(running, signal)
  }

  /**
   * Resets the stream after a failure, and reports the data connection as broken unless the remote peer resets the
   * stream first. Such a reset means that the peer has canceled the transfer, which also closes the socket.
   */
  async #fail (cause: unknown): Promise<never> {
    await systemClock.sleep(resetDelay, { signal: this.closed }).catch(() => {})
    if (!this.closed.aborted) this.#components.onBroken(errorText(cause))
    this.abort(asError(cause))
    throw new StreamResetError(undefined, { cause })
  }

  /** The lower rates, if they apply to this peer. */
  get #nearby (): Rates['nearby'] {
    const { rates: { nearby }, scheduler } = this.#components
    return nearby !== undefined && scheduler !== undefined && scheduler.minRtt <= nearby.rtt ? nearby : undefined
  }

  /** Rates the latest writes to the libp2p stream. The result is `slow` until there have been enough of them. */
  #speed (): 'slow' | 'paced' | 'fast' {
    const { bytes, time } = this.#components.rates.leave
    const { written, at } = this.#sample
    if (this.#written - written < bytes) return 'slow'
    this.#sample = { written: this.#written, at: performance.now() }
    const taken = this.#sample.at - at
    return taken <= time ? 'fast' : taken <= (this.#nearby?.leaveTime ?? 0) ? 'paced' : 'slow'
  }

  async #writeInner (bytes: Uint8Array | Uint8ArrayList, options?: AbortOptions): Promise<void> {
    this.#written += bytes.byteLength
    try {
      await this.#inner.write(bytes, options)
    } catch (error) {
      // It is unknown how much was written, so no offset can be proposed any more.
      this.#sample.written = Infinity
      throw error
    }
  }

  async #leave (isPaced: boolean): Promise<void> {
    const detour = await this.#components.propose(this.#written)
    if (detour === undefined) return
    const socket = await this.#own(detour.socket)
    await this.#writeInner(Uint8Array.of(socket === undefined ? markers.stay : markers.leave))
    if (socket === undefined) return
    const { leave, return: { bytes, time } } = this.#components.rates
    let before = 0
    const timer = setInterval(() => {
      const sent = outgoing.sent - before
      outgoing.isPaced = outgoing.isPaced ? sent / time < leave.bytes / leave.time : sent < bytes
      if (sent < (this.#nearby?.returnBytes ?? bytes)) {
        clearInterval(timer)
        // A failure has reset the stream, which its next read or write reports.
        this.#inOrder({}, async () => await this.#return()).catch(() => {})
      }
      before = outgoing.sent
    }, time).unref()
    const outgoing = this.#outgoing = { socket, timer, sent: 0, isPaced }
  }

  async #writeSocket (outgoing: Outgoing, bytes: Uint8Array | Uint8ArrayList): Promise<void> {
    const { counter, scheduler } = this.#components
    const [{ socket, isPaced }, data] = [outgoing, new Uint8ArrayList(bytes)]
    const written = Promise.withResolvers<Error | null | undefined>()
    let left = data.byteLength
    const write = (part: Uint8ArrayList): void => {
      const buffers = [...part]
      outgoing.sent += part.byteLength
      left -= part.byteLength
      counter.out(part.byteLength)
      socket.cork()
      for (const buffer of buffers.slice(0, -1)) socket.write(buffer)
      socket.write(buffers.at(-1) ?? '', left === 0 ? written.resolve : undefined)
      socket.uncork()
    }
    if (isPaced && scheduler !== undefined && left > 0) await scheduler.sendBeside(data, write, this.closed)
    else write(data)
    const error = await written.promise
    if (error != null) throw error
  }

  /** Ends the data connection, and checks that all bytes have arrived. TLS in Node does not detect truncation. */
  async #return (): Promise<void> {
    if (this.#outgoing === undefined) return
    const { socket, timer, sent } = this.#outgoing
    this.#outgoing = undefined
    clearInterval(timer)
    const expected = receiptFor(sent)
    let receipt = ''
    for await (const chunk of socket.end()) {
      receipt += String(chunk)
      if (receipt.length >= expected.length) break
    }
    if (receipt !== expected) throw new Error('the data connection has lost bytes')
  }

  async *#readAll (): AsyncGenerator<Uint8Array> {
    for await (let chunk of this.#inner.source) {
      const start = this.#read
      this.#read += chunk.length
      const detour = this.#incoming
      if (detour !== undefined && detour.offset < this.#read) {
        const at = detour.offset - start
        if (at > 0) yield chunk.subarray(0, at)
        if (chunk[at] === markers.leave) yield* this.#readSocket(await detour.socket)
        else void detour.socket.then((socket) => socket?.destroy())
        this.#incoming = undefined
        chunk = chunk.subarray(at + 1)
      }
      if (chunk.length > 0) yield chunk
    }
  }

  async *#readSocket (socket: Duplex | undefined): AsyncGenerator<Uint8Array> {
    const { onBroken, rates } = this.#components
    const watchSilence = (): NodeJS.Timeout =>
      setTimeout(onBroken, silentPeriods * rates.return.time, 'no data arrives').unref()
    let silence = watchSilence()
    let received = 0
    try {
      if (socket === undefined) throw new Error('the data connection could not be opened')
      for await (const chunk of largeChunks(socket)) {
        clearTimeout(silence)
        received += chunk.length
        this.#components.counter.in(chunk.length)
        yield chunk
        silence = watchSilence()
      }
      socket.end(receiptFor(received))
    } catch (cause) {
      await this.#fail(cause)
    } finally {
      clearTimeout(silence)
    }
  }
}

const receiptFor = (bytes: number): string => `${bytes}\n`
