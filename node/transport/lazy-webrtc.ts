/**
 * WebRTC of a Node peer. Its library needs a native addon (node-datachannel), which not every platform has. So it is
 * loaded only where the peer listens by WebRTC, or when it meets another member that way. Without the addon, all but
 * WebRTC works.
 */
import type {
  Connection,
  CreateListenerOptions,
  DialTransportOptions,
  Listener,
  Startable,
  Stream,
  Transport
} from '@libp2p/interface'
import { transportSymbol } from '@libp2p/interface'
import type { Multiaddr } from '@multiformats/multiaddr'
import type { Logger } from '../../src/component.ts'
import { asError, errorText } from '../../src/component.ts'
import { isWebRtc, isWebRtcDirect } from '../../src/transport/addresses.ts'
import type { Libp2pComponents } from '../../src/transport/libp2p/libp2p.ts'
import type { DirectCertificate, webRtcTransports } from '../../src/transport/webrtc/webrtc.ts'
import { lastingListener } from './lasting-listener.ts'
import { addonFailure } from './webrtc-addon.ts'

type Factory = Libp2pComponents['transports'][number]
type StreamHandler = (stream: Stream, connection: Connection) => void | Promise<void>
interface Registrar {
  handle: (protocol: string, handler: StreamHandler, options?: object) => Promise<void>
  unhandle: (protocol: string) => Promise<void>
}

/** Protocol of @libp2p/webrtc. Two members use it to set up a WebRTC connection over a connection that they have. */
const signalling = '/webrtc-signaling/0.0.1'

interface LazyComponents {
  readonly name: string
  readonly load: () => Promise<Factory>
  /** Addresses that it dials and listens on. */
  readonly isOurs: (address: Multiaddr) => boolean
  readonly listen: readonly Multiaddr[]
  readonly log: Logger
  /** Registers the signalling protocol. Undefined for webrtc-direct, which does not use it. */
  readonly registrar?: Registrar | undefined
}

/** Loaded at the start where it listens, else when it is first used. */
class LazyTransport implements Transport, Startable {
  readonly [transportSymbol] = true
  readonly #components: object
  readonly #parts: LazyComponents
  #loading: Promise<Transport & Partial<Startable>> | undefined
  #loaded: Transport | undefined
  /** The library's handler of the signalling protocol. */
  #onSignal: StreamHandler = () => {}

  constructor (components: object, parts: LazyComponents) {
    this.#components = components
    this.#parts = parts
  }

  get [Symbol.toStringTag] (): string {
    return this.#parts.name
  }

  async start (): Promise<void> {
    const { registrar, listen, isOurs, log } = this.#parts
    await registrar?.handle(signalling, async (stream, connection) => {
      try {
        await this.#load()
      } catch (error) {
        stream.abort(asError(error))
        return
      }
      await this.#onSignal(stream, connection)
    }, { runOnLimitedConnection: true })
    const addresses = listen.filter(isOurs)
    if (addresses.length === 0) return
    await this.#load().catch((error: unknown) => {
      log.warn(
        `WebRTC is not available here, so this peer does not listen on ${
          addresses.join(', ')
        } for browsers. Everything else works. The package node-datachannel cannot be loaded:`,
        errorText(error).split('\n', 1)[0]
      )
    })
  }

  async stop (): Promise<void> {
    await this.#parts.registrar?.unhandle(signalling)
    await (await this.#loading?.catch(() => undefined))?.stop?.()
  }

  listenFilter (addresses: Multiaddr[]): Multiaddr[] {
    return this.#loaded?.listenFilter(addresses) ?? []
  }
  dialFilter (addresses: Multiaddr[]): Multiaddr[] {
    return addresses.filter(this.#parts.isOurs)
  }

  createListener (options: CreateListenerOptions): Listener {
    if (this.#loaded === undefined) throw new Error('WebRTC is not loaded')
    return this.#loaded.createListener(options)
  }

  async dial (address: Multiaddr, options: DialTransportOptions): Promise<Connection> {
    return await (await this.#load()).dial(address, options)
  }

  async #load (): Promise<Transport> {
    return await (this.#loading ??= this.#create())
  }

  async #create (): Promise<Transport & Partial<Startable>> {
    const { load, registrar } = this.#parts
    // `start` has already registered the protocol, so the library's handler is only remembered.
    const own: Registrar | undefined = registrar === undefined ? undefined : {
      handle: async (_, handler) => {
        this.#onSignal = handler
      },
      unhandle: async () => {}
    }
    const transport: Transport & Partial<Startable> = (await load())(
      own === undefined ? this.#components : Object.create(this.#components, { registrar: { value: own } }) as object
    )
    await transport.start?.()
    return this.#loaded = transport
  }
}

export interface LazyWebRtcOptions {
  readonly listen: readonly Multiaddr[]
  readonly certificate?: DirectCertificate | undefined
  readonly log: Logger
  /** @default the library with its addon */
  readonly load?: (() => Promise<{ readonly webRtcTransports: typeof webRtcTransports }>) | undefined
}

async function library (): Promise<{ readonly webRtcTransports: typeof webRtcTransports }> {
  const failure = await addonFailure()
  if (failure !== undefined) throw new Error(failure)
  return await import('../../src/transport/webrtc/webrtc.ts')
}

/**
 * Two transports: WebRTC to members that are reached through a relay, and webrtc-direct for browsers that dial this
 * peer.
 */
export function lazyWebRtc (
  { listen, certificate, log, load = library }: LazyWebRtcOptions
): readonly [webRtc: Factory, direct: Factory] {
  const transports = async (): Promise<readonly [Factory, Factory]> => (await load()).webRtcTransports({ certificate })
  return [
    (components) =>
      new LazyTransport(components, {
        name: '@libp2p/webrtc',
        load: async () => (await transports())[0],
        isOurs: isWebRtc,
        listen,
        log,
        registrar: (components as { readonly registrar: Registrar }).registrar
      }),
    (components) =>
      new LazyTransport(components, {
        name: '@libp2p/webrtc-direct',
        load: async () => lastingListener((await transports())[1]),
        isOurs: isWebRtcDirect,
        listen,
        log
      })
  ]
}
