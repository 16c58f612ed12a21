/** Guards a swarm by a shared secret, on the wire the same as go-libp2p's private network. */
import type { AbortOptions, ConnectionProtector, MultiaddrConnection } from '@libp2p/interface'
import type { SendResult } from '@libp2p/utils'
import { AbstractMultiaddrConnection, byteStream } from '@libp2p/utils'
import type { Multiaddr } from '@multiformats/multiaddr'
import type { Uint8ArrayList } from 'uint8arraylist'
import { withTimeout } from '../../async/signals.ts'
import { systemClock } from '../../component.ts'
import { DifferentSecretError } from '../errors.ts'
import { KeyStream } from './key-stream.ts'
import type { AttemptOptions, SecretAttempt } from './secret-choice.ts'
import { opening, SecretChoice } from './secret-choice.ts'

export interface ProtectorOptions {
  /** 32 bytes that every member knows. */
  readonly secret: Uint8Array
  /** Secrets by which remotes are let in, too, while the cluster changes to the one above. @default [] */
  readonly previous?: readonly Uint8Array[] | undefined
  /** Time in ms for the exchange of nonces. @default 5000 */
  readonly timeout?: number | undefined
  /** Told when a remote turns out to use another secret. */
  readonly onDifferentSecret?: ((remote: Multiaddr, direction: 'inbound' | 'outbound') => void) | undefined
  /** Told when a remote came in, or was reached, by one of `previous`. */
  readonly onPreviousSecret?: ((remote: Multiaddr, direction: 'inbound' | 'outbound') => void) | undefined
}

export type ProtectorFactory = (options: ProtectorOptions) => () => ConnectionProtector

const nonceLength = 24
/**
 * Most bytes per write: a full message of noise with its length. One write is one WebSocket message, and receivers
 * refuse huge ones.
 */
const frameSize = 65_537
/** For closing a connection in order, in ms. */
const farewellTime = 1000
/** Our own protector; why not the library's: protector.ts. */
export const pskProtector: ProtectorFactory = (options) => {
  const { timeout = 5000 } = options
  return (): ConnectionProtector => ({
    protect: async (connection: MultiaddrConnection, given: ProtectOptions = {}) => {
      const nonce = crypto.getRandomValues(new Uint8Array(nonceLength))
      const bytes = byteStream(connection)
      const [remoteNonce] = await withTimeout(
        systemClock,
        timeout,
        given,
        async (options) =>
          await Promise.all([bytes.read({ bytes: nonceLength, ...options }), bytes.write(nonce, options)])
      )
      return new ProtectedConnection(bytes.unwrap(), {
        ...options,
        nonce,
        remoteNonce: remoteNonce.subarray(),
        attempt: given.secretAttempt,
        isAnswering: connection.direction === 'inbound' || given.initiator === false
      })
    }
  })
}

/** What libp2p passes on of the dial: `initiator` is false where the other side speaks first although we dialled. */
interface ProtectOptions extends AbortOptions, AttemptOptions {
  readonly initiator?: boolean | undefined
}

interface ProtectedComponents extends Omit<ProtectorOptions, 'timeout'> {
  readonly nonce: Uint8Array
  readonly remoteNonce: Uint8Array
  readonly attempt: SecretAttempt | undefined
  readonly isAnswering: boolean
}

class ProtectedConnection extends AbstractMultiaddrConnection {
  readonly #raw: MultiaddrConnection
  readonly #components: ProtectedComponents
  #outgoing: KeyStream
  #incoming: KeyStream
  /**
   * Set until the remote's first bytes show which of several secrets it uses. What arrives before is kept: less than an
   * opening and a message.
   */
  #choice: SecretChoice | undefined
  #held: readonly Uint8Array[] = []
  #usesPrevious: boolean
  /** Bytes of the opening that have arrived. */
  #opened = 0

  constructor (raw: MultiaddrConnection, components: ProtectedComponents) {
    super({
      log: raw.log.newScope('psk'),
      remoteAddr: raw.remoteAddr,
      direction: raw.direction,
      maxMessageSize: frameSize
    })
    const { nonce, remoteNonce, attempt, isAnswering, previous = [] } = components
    const secret = attempt?.secret ?? components.secret
    this.#raw = raw
    this.#components = components
    this.#usesPrevious = secret !== components.secret
    this.#outgoing = new KeyStream(secret, nonce)
    this.#incoming = new KeyStream(secret, remoteNonce)
    if (isAnswering && previous.length > 0) {
      this.#choice = new SecretChoice([components.secret, ...previous], remoteNonce)
    }
    raw.addEventListener('message', ({ data }) => {
      for (const part of data instanceof Uint8Array ? [data] : data) this.#choose(part)
    })
    raw.addEventListener('drain', () => {
      this.onMuxerDrain()
    })
    raw.addEventListener('close', (event) => {
      // A remote that cannot read us may end without a word that tells so.
      if (attempt !== undefined && this.#opened < opening.byteLength) attempt.refused = true
      if (event.error === undefined) this.onTransportClosed()
      else if (event.local === true) this.abort(event.error)
      else this.onRemoteReset()
    })
  }

  sendData (data: Uint8ArrayList): SendResult {
    if (this.#choice !== undefined) return { sentBytes: 0, canSendMore: false }
    return {
      sentBytes: data.byteLength,
      canSendMore: this.#raw.send(this.#outgoing.xorParts(data, new Uint8Array(data.byteLength)))
    }
  }

  sendReset (error: Error): void {
    this.#raw.abort(error)
    // A WebSocket refuses the close code its connection resets with, and would stay open.
    if (this.#raw instanceof AbstractMultiaddrConnection) {
      const raw = this.#raw
      withTimeout(systemClock, farewellTime, {}, async (options) => {
        await raw.sendClose(options)
      }).catch(() => {})
    }
  }

  async sendClose (options?: AbortOptions): Promise<void> {
    await this.#raw.close(options)
  }

  sendPause (): void {
    if (this.#raw.status === 'open') this.#raw.pause()
  }

  sendResume (): void {
    if (this.#raw.status === 'open') this.#raw.resume()
  }

  #choose (bytes: Uint8Array): void {
    if (this.#choice === undefined || bytes.byteLength === 0) {
      this.#receive(bytes)
      return
    }
    const choice = this.#choice.hear(bytes)
    this.#held = [...this.#held, bytes]
    if (choice.state === 'open') return
    const held = this.#held
    this.#choice = undefined
    this.#held = []
    if (choice.state === 'none') {
      this.#refuse()
      return
    }
    const { nonce, remoteNonce, secret } = this.#components
    if (choice.secret !== secret) {
      this.#usesPrevious = true
      this.#outgoing = new KeyStream(choice.secret, nonce)
      this.#incoming = new KeyStream(choice.secret, remoteNonce)
    }
    for (const part of held) this.#receive(part)
    this.onMuxerDrain()
  }

  #receive (bytes: Uint8Array): void {
    for (let start = 0; start < bytes.byteLength && this.readStatus !== 'closed'; start += frameSize) {
      const part = bytes.subarray(start, start + frameSize)
      // What came from the network is nobody else's: it is read where it stands.
      const plain = this.#incoming.xorParts([part], part)
      if (!this.#checkOpening(plain)) return
      this.onData(plain)
    }
  }

  /** With another secret the opening is unreadable. So this is noticed at once, and not by a later timeout. */
  #checkOpening (plain: Uint8Array): boolean {
    for (let index = 0; index < plain.byteLength && this.#opened < opening.byteLength; index++) {
      if (plain[index] !== opening[this.#opened++]) {
        this.#refuse()
        return false
      }
      if (this.#opened === opening.byteLength && this.#usesPrevious) {
        this.#components.onPreviousSecret?.(this.#raw.remoteAddr, this.#raw.direction)
      }
    }
    return true
  }

  /** A reset alone would not tell the dialler why. So it gets our opening first, which it cannot read either. */
  #refuse (): void {
    const error = new DifferentSecretError()
    const { attempt } = this.#components
    if (attempt !== undefined) attempt.refused = true
    if (attempt?.isLast !== false) this.#components.onDifferentSecret?.(this.#raw.remoteAddr, this.#raw.direction)
    if (this.#raw.direction === 'outbound' || this.#raw.status !== 'open') {
      this.abort(error)
      return
    }
    this.#raw.send(this.#outgoing.xor(opening))
    withTimeout(systemClock, farewellTime, {}, async (options) => {
      await this.#raw.close(options)
    }).catch(() => {}).finally(() => {
      this.abort(error)
    })
  }
}
