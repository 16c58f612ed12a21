/**
 * Negotiates data connections: TLS connections that carry the bulk of a fast stream between two Node.js peers. libp2p's
 * layers (the private network, Noise and yamux) run in JavaScript, and need several times as much CPU time per byte.
 */
import type { Connection, Startable, Stream, StreamHandler, StreamHandlerOptions } from '@libp2p/interface'
import { randomBytes } from 'node:crypto'
import type { Duplex } from 'node:stream'
import { raceSignal, within, withTimeout } from '../../../src/base/async/signals.ts'
import type { Logger } from '../../../src/base/component.ts'
import { asError, errorText, systemClock } from '../../../src/base/component.ts'
import { frame, framesOf } from '../../../src/base/encoding/frames.ts'
import { DecodeError } from '../../../src/base/errors.ts'
import type { ByteCounter } from '../../../src/network/transport/bandwidth.ts'
import type { StreamWrapper } from '../../../src/network/transport/libp2p/stream.ts'
import { Libp2pByteStream } from '../../../src/network/transport/libp2p/stream.ts'
import { schedulerOf } from '../../../src/network/transport/stream-scheduler.ts'
import type { ByteStream } from '../../../src/network/transport/transport.ts'
import type { Proposal } from './proposal.ts'
import { decodeProposal, encodeProposal, keyLength, maxProposalLength } from './proposal.ts'
import type { TlsSockets } from './sockets.ts'
import type { Detour, Rates } from './stream.ts'
import { defaultRates, DivertibleStream } from './stream.ts'

export const dataProtocol = '/pinswarm/data-connection/1.0.0'

/** Maximum number of data connections. Each buffers up to 2 MiB. */
const limits = { perConnection: 4, total: 32 }
/** Time to open a socket, in ms. The reader waits longer, because the writer decides whether the socket is used. */
const timeouts = { writer: 3000, reader: 10_000 }
const replies = { declined: 0, accepted: 1 } as const
const negotiated = new Error('the negotiation has ended')

export interface Registrar {
  readonly handle: (protocol: string, handler: StreamHandler, options: StreamHandlerOptions) => Promise<void>
  readonly unhandle: (protocol: string) => Promise<void>
}

export interface DataConnectionComponents {
  readonly registrar: Registrar
  readonly sockets: TlsSockets
  readonly log: Logger
}

/** Returns the remote address of a plain TCP connection, or undefined for other connections. */
function tcpAddressOf ({ remoteAddr }: Connection): { readonly host: string, readonly port: number } | undefined {
  const [, host, port] = /^\/(?:ip[46]|dns[46]?)\/([^/]+)\/tcp\/(\d+)(?:\/p2p\/\w+)?$/.exec(remoteAddr.toString()) ?? []
  return host === undefined ? undefined : { host, port: Number(port) }
}

async function firstFrame (stream: ByteStream): Promise<Uint8Array> {
  for await (const body of framesOf(stream.source, maxProposalLength)) return body
  throw new DecodeError('data connection: the negotiation ended early')
}

export class DataConnections implements Startable, StreamWrapper {
  readonly #components: DataConnectionComponents
  readonly #rates: Rates
  readonly #streams = new WeakMap<Stream, DivertibleStream>()
  /** The libp2p connections on which a data connection has failed, or whose peer does not support them. */
  readonly #unusable = new WeakSet<Connection>()
  readonly #proposing = new WeakSet<Connection>()
  readonly #open = new Set<{ readonly connection: Connection }>()

  constructor (components: DataConnectionComponents, rates = defaultRates) {
    this.#components = components
    this.#rates = rates
  }

  async start (): Promise<void> {
    await this.#components.registrar.handle(dataProtocol, async (stream, connection) => {
      await this.#answer(new Libp2pByteStream(stream, connection.remotePeer), connection)
    }, { maxInboundStreams: 2 * limits.perConnection })
  }

  /** The sockets close with their streams. */
  async stop (): Promise<void> {
    await this.#components.registrar.unhandle(dataProtocol)
  }

  wrap (inner: ByteStream, stream: Stream, connection: Connection, counter: ByteCounter): ByteStream {
    const propose = async (offset: number): Promise<Detour | undefined> =>
      await this.#propose(connection, { key: randomBytes(keyLength), offset, stream: stream.id }, inner.closed)
    const onBroken = (reason: string): void => {
      if (this.#unusable.has(connection)) return
      this.#unusable.add(connection)
      this.#components.log.info(
        'a data connection with %s failed, so content stays on libp2p: %s',
        connection.remotePeer,
        reason
      )
    }
    const wrapped = new DivertibleStream(inner, {
      counter,
      propose,
      onBroken,
      rates: this.#rates,
      scheduler: schedulerOf(stream)
    })
    this.#streams.set(stream, wrapped)
    return wrapped
  }

  #hasRoom (connection: Connection): boolean {
    return !this.#unusable.has(connection) && tcpAddressOf(connection) !== undefined && this.#open.size < limits.total
      && [...this.#open].filter((each) => each.connection === connection).length < limits.perConnection
  }

  async #propose (connection: Connection, proposal: Proposal, closed: AbortSignal): Promise<Detour | undefined> {
    if (!this.#hasRoom(connection) || this.#proposing.has(connection)) return undefined
    this.#proposing.add(connection)
    return await this.#negotiate(connection, proposal, closed).finally(() => this.#proposing.delete(connection))
  }

  /** Throws if it is unknown whether the remote peer expects a marker. */
  async #negotiate (connection: Connection, proposal: Proposal, closed: AbortSignal): Promise<Detour | undefined> {
    const opened = await connection.newStream(dataProtocol, { signal: closed }).catch(() => undefined)
    if (opened === undefined) {
      if (!closed.aborted) this.#unusable.add(connection)
      return undefined
    }
    const control = new Libp2pByteStream(opened, connection.remotePeer)
    const cancel = new AbortController()
    const connect = async (): Detour['socket'] =>
      await this.#connect(connection, proposal.key, timeouts.writer, cancel.signal)
    // The listening side must expect the socket before the other side learns the key.
    const expected = connection.direction === 'inbound' ? connect() : undefined
    let isAccepted = false
    try {
      await control.write(frame([encodeProposal(proposal)]))
      isAccepted = (await raceSignal(firstFrame(control), closed))[0] === replies.accepted
      return isAccepted ? { offset: proposal.offset, socket: expected ?? connect() } : undefined
    } finally {
      control.abort(negotiated)
      if (!isAccepted) {
        cancel.abort(negotiated)
        void expected?.then((socket) => socket?.destroy())
      }
    }
  }

  async #answer (control: ByteStream, connection: Connection): Promise<void> {
    try {
      const { key, offset, stream: id } = decodeProposal(
        await within(systemClock, timeouts.reader, {}, async () => await firstFrame(control))
      )
      const stream = connection.streams.find((each) => each.id === id)
      const target = stream !== undefined && this.#hasRoom(connection) ? this.#streams.get(stream) : undefined
      target?.expect(offset, async () => await this.#connect(connection, key, timeouts.reader, target.closed))
      await control.write(frame([Uint8Array.of(target === undefined ? replies.declined : replies.accepted)]))
      await control.closeWrite()
    } catch (error) {
      control.abort(asError(error))
    }
  }

  /** Opens the socket in the direction of the libp2p connection, which is known to pass NAT and firewalls. */
  async #connect (
    connection: Connection,
    key: Uint8Array,
    timeout: number,
    outer: AbortSignal
  ): Promise<Duplex | undefined> {
    const { sockets, log } = this.#components
    const address = connection.direction === 'outbound' ? tcpAddressOf(connection) : undefined
    const slot = { connection }
    this.#open.add(slot)
    try {
      const socket = await withTimeout(
        systemClock,
        timeout,
        { signal: outer },
        async ({ signal }) =>
          await (address === undefined ? sockets.accept(key, signal) : sockets.dial(address, key, signal))
      )
      log.debug('opened a data connection with %s', connection.remotePeer)
      return socket.once('close', () => this.#open.delete(slot))
    } catch (error) {
      this.#open.delete(slot)
      if (outer.aborted) return undefined
      this.#unusable.add(connection)
      log.info(
        'cannot open a data connection with %s, so content stays on libp2p: %s',
        connection.remotePeer,
        errorText(error)
      )
      return undefined
    }
  }
}
