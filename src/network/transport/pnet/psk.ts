/** Protects connections with a pre-shared key. Wire-compatible with go-libp2p's private networks. */
import type { AbortOptions, ConnectionProtector, MultiaddrConnection } from '@libp2p/interface'
import type { SendResult } from '@libp2p/utils'
import { AbstractMultiaddrConnection, byteStream } from '@libp2p/utils'
import type { Multiaddr } from '@multiformats/multiaddr'
import type { Uint8ArrayList } from 'uint8arraylist'
import { raceSignal, withTimeout } from '../../../base/async/signals.ts'
import { systemClock } from '../../../base/component.ts'
import { DifferentSecretError, InvitedConnectionError } from '../errors.ts'
import type { InvitationListener } from '../libp2p-options.ts'
import { KeyStream } from './key-stream.ts'
import type { AttemptOptions, SecretAttempt } from './secret-choice.ts'
import { opening, SecretChoice } from './secret-choice.ts'

export interface ProtectorOptions {
  /** The 32-byte cluster secret. */
  readonly secret: Uint8Array
  /** Older secrets that are still accepted while the cluster rotates to `secret`. @default [] */
  readonly previous?: readonly Uint8Array[] | undefined
  /** Handles the connections that use an invitation key. @default no invitation key is accepted */
  readonly invitations?: InvitationListener | undefined
  /** Timeout for the nonce exchange, in ms. @default 5000 */
  readonly timeout?: number | undefined
  /** Called when a remote peer uses a different secret. */
  readonly onDifferentSecret?: ((remote: Multiaddr, direction: 'inbound' | 'outbound') => void) | undefined
  /** Called when an inbound or outbound connection uses one of the `previous` secrets. */
  readonly onPreviousSecret?: ((remote: Multiaddr, direction: 'inbound' | 'outbound') => void) | undefined
}

export type ProtectorFactory = (options: ProtectorOptions) => () => ConnectionProtector

const nonceLength = 24
/**
 * Maximum bytes per write: a full Noise message with its length prefix. Each write becomes one WebSocket message, and
 * receivers reject very large ones. Plain TCP allows larger writes, which saves system calls.
 */
const frameSize = 65_537
/** Timeout for closing a connection gracefully, in ms. */
const closeTimeout = 1000

const isPlainTcp = (address: Multiaddr): boolean => /\/tcp\/\d+(?:\/p2p\/\w+)?$/.test(address.toString())

/**
 * Creates pinswarm's own connection protector, which replaces `@libp2p/pnet` 3.0.27. Under bulk load, that library
 * exhausts its cipher's WebAssembly memory and sends a whole write buffer as one WebSocket message. It also accepts
 * only one secret, whereas secret rotation needs several.
 */
export const pskProtector: ProtectorFactory = (options) => {
  const { timeout = 5000, invitations } = options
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
      const keys = connection.direction === 'inbound' ? invitations?.keys() ?? [] : []
      const outer = new ProtectedConnection(bytes.unwrap(), {
        ...options,
        keys,
        nonce,
        remoteNonce: remoteNonce.subarray(),
        attempt: given.secretAttempt,
        isAnswering: connection.direction === 'inbound' || given.initiator === false
      })
      const key = keys.length === 0 ? undefined : await raceSignal(outer.invitationKey, given.signal)
      if (key === undefined) return outer
      await invitations?.serve(outer, key)
      const error = new InvitedConnectionError()
      outer.abort(error)
      throw error
    }
  })
}

/** Dial options passed by libp2p. `initiator` is false if the remote peer sends first on an outbound connection. */
interface ProtectOptions extends AbortOptions, AttemptOptions {
  readonly initiator?: boolean | undefined
}

interface ProtectedComponents extends Omit<ProtectorOptions, 'timeout'> {
  /** The invitation keys that this connection may use. */
  readonly keys: readonly Uint8Array[]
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
   * Detects the remote peer's secret from the first bytes that it sends, and is cleared once the secret is known. Until
   * then, received data is buffered. The buffer stays smaller than the multistream header plus one message.
   */
  #choice: SecretChoice | undefined
  #held: readonly Uint8Array[] = []
  #usesPrevious: boolean
  readonly #key = Promise.withResolvers<Uint8Array | undefined>()
  /**
   * Resolves with the invitation key that the remote peer uses, or with undefined if it uses none. Await it only if
   * `keys` is not empty.
   */
  readonly invitationKey = this.#key.promise
  /** Number of bytes of the multistream header received so far. */
  #opened = 0

  constructor (raw: MultiaddrConnection, components: ProtectedComponents) {
    super({
      log: raw.log.newScope('psk'),
      remoteAddr: raw.remoteAddr,
      direction: raw.direction,
      maxMessageSize: isPlainTcp(raw.remoteAddr) ? 8 * frameSize : frameSize
    })
    const { nonce, remoteNonce, attempt, isAnswering, keys, previous = [] } = components
    const secret = attempt?.secret ?? components.secret
    this.#raw = raw
    this.#components = components
    this.#usesPrevious = secret !== components.secret
    this.#outgoing = new KeyStream(secret, nonce)
    this.#incoming = new KeyStream(secret, remoteNonce)
    if (isAnswering && previous.length + keys.length > 0) {
      this.#choice = new SecretChoice([components.secret, ...previous, ...keys], remoteNonce)
    }
    raw.addEventListener('message', ({ data }) => {
      for (const part of data instanceof Uint8Array ? [data] : data) this.#choose(part)
    })
    raw.addEventListener('drain', () => {
      this.onMuxerDrain()
    })
    raw.addEventListener('close', (event) => {
      // If the connection closes before the multistream header has arrived, assume that the remote peer has a different
      // secret. A peer that cannot decrypt the data may close the connection without sending anything.
      if (attempt !== undefined && this.#opened < opening.byteLength) attempt.refused = true
      this.#key.resolve(undefined)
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
    const choice = this.#choice.push(bytes)
    this.#held = [...this.#held, bytes]
    if (choice.state === 'open') return
    const held = this.#held
    this.#choice = undefined
    this.#held = []
    if (choice.state === 'none') {
      this.#refuse()
      return
    }
    const { nonce, remoteNonce, secret, keys } = this.#components
    const key = keys.find((each) => each === choice.secret)
    this.#key.resolve(key)
    if (choice.secret !== secret) {
      this.#usesPrevious = key === undefined
      this.#outgoing = new KeyStream(choice.secret, nonce)
      this.#incoming = new KeyStream(choice.secret, remoteNonce)
    }
    for (const part of held) this.#receive(part)
    this.onMuxerDrain()
  }

  #receive (bytes: Uint8Array): void {
    for (let start = 0; start < bytes.byteLength && this.readStatus !== 'closed'; start += frameSize) {
      const part = bytes.subarray(start, start + frameSize)
      // Decrypt in place, since nothing else uses the received buffer.
      const plain = this.#incoming.xorParts([part], part)
      if (!this.#checkOpening(plain)) return
      this.onData(plain)
    }
  }

  /** Verifies the multistream header, so that a wrong secret is detected immediately instead of by a timeout. */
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

  /**
   * Refuses a connection that uses a different secret. On an inbound connection, it first sends the encrypted
   * multistream header, so that the dialer fails to decrypt it and can tell that the secrets differ. A reset alone
   * would not tell the dialer why it was refused.
   */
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
    withTimeout(systemClock, closeTimeout, {}, async (options) => {
      await this.#raw.close(options)
    }).catch(() => {}).finally(() => {
      this.abort(error)
    })
  }
}
