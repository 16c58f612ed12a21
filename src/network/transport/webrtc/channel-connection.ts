/**
 * Wraps a single data channel as a connection, so that WebRTC also uses yamux. The library's own muxer opens a data
 * channel per stream, has no backpressure, and aborts a stream with 4 MiB of unread data.
 */
import type { AbortOptions, MultiaddrConnection } from '@libp2p/interface'
import type { SendResult } from '@libp2p/utils'
import { AbstractMultiaddrConnection } from '@libp2p/utils'
import type { Uint8ArrayList } from 'uint8arraylist'
import { systemClock } from '../../../base/component.ts'
import type { DataChannel } from './data-channel.ts'

/** Writing pauses when the channel's buffered bytes reach the high mark, and resumes when they fall to the low mark. */
const bufferHigh = 1_048_576
const bufferLow = 262_144
/** Interval for checking whether a closing channel has flushed its buffer, in ms. */
const drainInterval = 10

export class ChannelConnection extends AbstractMultiaddrConnection {
  readonly #raw: MultiaddrConnection
  readonly #channel: DataChannel

  /** `raw` is the underlying peer connection. Closing either connection closes the other. */
  constructor (raw: MultiaddrConnection, channel: DataChannel, maxMessageSize: number) {
    super({ log: raw.log.newScope('channel'), remoteAddr: raw.remoteAddr, direction: raw.direction, maxMessageSize })
    this.#raw = raw
    this.#channel = channel
    channel.bufferedAmountLowThreshold = bufferLow
    channel.onbufferedamountlow = () => {
      this.onMuxerDrain()
    }
    channel.onmessage = ({ data }) => {
      if (data instanceof ArrayBuffer) this.onData(new Uint8Array(data))
      else this.abort(new Error('received text on a binary data channel'))
    }
    channel.onclose = () => {
      this.#ended()
    }
    raw.addEventListener('close', () => {
      this.#ended()
    })
  }

  sendData (data: Uint8ArrayList): SendResult {
    try {
      this.#channel.send(new Uint8Array(data.subarray()))
    } catch {
      // The channel has just closed, but its close event has not fired yet. Treat this as a normal close.
      queueMicrotask(() => {
        this.#ended()
      })
    }
    return { sentBytes: data.byteLength, canSendMore: this.#channel.bufferedAmount < bufferHigh }
  }

  sendReset (error: Error): void {
    this.#raw.abort(error)
  }

  async sendClose ({ signal }: AbortOptions = {}): Promise<void> {
    while (this.#channel.readyState === 'open' && this.#channel.bufferedAmount > 0) {
      await systemClock.sleep(drainInterval, { signal })
    }
    await this.#raw.close(signal === undefined ? {} : { signal })
  }

  /** No-op: the yamux window of each stream already limits buffering. */
  sendPause (): void {}
  sendResume (): void {}

  #ended (): void {
    this.onTransportClosed()
    if (this.#raw.status === 'open') this.#raw.abort(new Error('the data channel is closed'))
  }
}
