/**
 * Opens TLS connections that are authenticated by a single-use pre-shared key. They arrive at the TCP port of libp2p,
 * so they need no firewall rule of their own.
 */
import { constants, createHash } from 'node:crypto'
import { once } from 'node:events'
import type { Server, Socket } from 'node:net'
import type { TLSSocket } from 'node:tls'
import { connect, createServer } from 'node:tls'
import { raceSignal } from '../../../src/base/async/signals.ts'
import type { Libp2pComponents } from '../../../src/network/transport/libp2p-options.ts'
import { needMembers } from '../../../src/network/transport/private-members.ts'

type TransportFactory = Libp2pComponents['transports'][number]

const settings = {
  minVersion: 'TLSv1.3',
  ciphers: 'TLS_AES_128_GCM_SHA256',
  secureOptions: constants.SSL_OP_NO_TICKET,
  ca: [],
  allowHalfOpen: true
} satisfies Parameters<typeof createServer>[0]
/** Maximum wait for the first bytes of an inbound connection, and for its TLS handshake, in ms. */
const handshakeTimeout = 3000

const identityOf = (key: Uint8Array): string => createHash('sha256').update(key).digest('base64url')

/** Other connections start with a random nonce, which is mistaken for a ClientHello once in 2^32 times. */
const isClientHello = (bytes: Uint8Array): boolean =>
  bytes[0] === 0x16 && bytes[1] === 3 && bytes[2] === 1 && bytes[5] === 1

interface Expected {
  readonly key: Uint8Array
  readonly resolve: (socket: TLSSocket) => void
}

export class TlsSockets {
  /** The connections that `accept` is waiting for, by PSK identity. */
  readonly #expected = new Map<string, Expected>()
  readonly #identities = new WeakMap<TLSSocket, string>()
  #server: Server | undefined

  /** Wraps the factory of @libp2p/tcp, so that its listeners hand over the expected TLS connections. */
  attach (factory: TransportFactory): TransportFactory {
    return (components) => {
      const transport = factory(components)
      const createListener = transport.createListener.bind(transport)
      transport.createListener = (options) => {
        const listener = createListener(options)
        needMembers('@libp2p/tcp', listener, ['server'])
        this.intercept((listener as unknown as { readonly server: Server }).server)
        return listener
      }
      return transport
    }
  }

  /** Inspects the server's new connections while a TLS connection is expected. */
  intercept (server: Server): void {
    const listeners = server.listeners('connection') as Array<(socket: Socket) => void>
    const pass = (socket: Socket): void => {
      for (const listener of listeners) listener(socket)
    }
    server.removeAllListeners('connection').on('connection', (socket) => {
      if (this.#expected.size === 0) return pass(socket)
      void peek(socket).then((bytes) => {
        if (socket.destroyed || !server.listening) socket.destroy()
        else if (bytes !== undefined && isClientHello(bytes)) this.#handshake(socket)
        else pass(socket.resume())
      })
    })
  }

  /** Waits for the connection that uses this key. */
  async accept (key: Uint8Array, signal: AbortSignal): Promise<TLSSocket> {
    const { promise, resolve } = Promise.withResolvers<TLSSocket>()
    this.#expected.set(identityOf(key), { key, resolve })
    try {
      return await raceSignal(promise, signal)
    } catch (error) {
      void promise.then((socket) => socket.destroy())
      throw error
    } finally {
      this.#expected.delete(identityOf(key))
    }
  }

  async dial (
    address: { readonly host: string, readonly port: number },
    key: Uint8Array,
    signal: AbortSignal
  ): Promise<TLSSocket> {
    const socket = connect({
      ...settings,
      ...address,
      // Set this explicitly, or NODE_TLS_REJECT_UNAUTHORIZED=0 would turn off the `checkServerIdentity` check below.
      rejectUnauthorized: true,
      pskCallback: () => ({ psk: key, identity: identityOf(key) }),
      // Node calls this function only for a server that presents a certificate instead of proving that it has the key.
      checkServerIdentity: () => new Error('the server did not use the pre-shared key')
    })
    // The errors of an open socket reach its reads and writes.
    socket.setNoDelay().on('error', () => {})
    try {
      await once(socket, 'secureConnect', { signal })
      return socket
    } catch (error) {
      socket.destroy()
      throw error
    }
  }

  #handshake (raw: Socket): void {
    this.#server ??= createServer({
      ...settings,
      handshakeTimeout,
      pskCallback: (socket, identity) => {
        this.#identities.set(socket, identity)
        return this.#expected.get(identity)?.key ?? null
      }
    }, (socket) => {
      const identity = this.#identities.get(socket) ?? ''
      const expected = this.#expected.get(identity)
      this.#expected.delete(identity)
      socket.on('error', () => {})
      if (expected === undefined) socket.destroy()
      else expected.resolve(socket)
    }).on('tlsClientError', (_, socket) => socket.destroy())
    raw.allowHalfOpen = true
    this.#server.emit('connection', raw)
  }
}

/** Returns the first bytes of a connection without consuming them, or undefined if none arrive in time. */
async function peek (socket: Socket): Promise<Uint8Array | undefined> {
  const { promise, resolve } = Promise.withResolvers<Uint8Array | undefined>()
  const onData = (bytes: Uint8Array): void => {
    socket.pause().unshift(bytes)
    resolve(bytes)
  }
  const giveUp = (): void => resolve(undefined)
  const timer = setTimeout(giveUp, handshakeTimeout)
  socket.once('data', onData).on('error', giveUp).on('close', giveUp)
  const bytes = await promise
  clearTimeout(timer)
  socket.off('data', onData).off('close', giveUp)
  return bytes
}
