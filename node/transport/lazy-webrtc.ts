/**
 * Lazily loaded WebRTC transports for Node. The library needs a native addon (node-datachannel) that is not available
 * on every platform, so it is loaded only when the peer listens or connects over WebRTC. Everything else works without
 * the addon.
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
import type { Logger } from '../../src/base/component.ts'
import { asError, errorText } from '../../src/base/component.ts'
import { isWebRtc, isWebRtcDirect } from '../../src/network/transport/addresses.ts'
import type { Libp2pComponents } from '../../src/network/transport/libp2p/libp2p.ts'
import type { DirectCertificate, webRtcTransports } from '../../src/network/transport/webrtc/webrtc.ts'
import { limitHandshakes } from './handshake-limits.ts'
import { lastingListener } from './lasting-listener.ts'
import { addonFailure } from './webrtc-addon.ts'

type Factory = Libp2pComponents['transports'][number]
type StreamHandler = (stream: Stream, connection: Connection) => void | Promise<void>
interface Registrar {
  handle: (protocol: string, handler: StreamHandler, options?: object) => Promise<void>
  unhandle: (protocol: string) => Promise<void>
}

/** Signaling protocol of @libp2p/webrtc, which sets up a WebRTC connection over an existing connection. */
const signalling = '/webrtc-signaling/0.0.1'

interface LazyComponents {
  readonly name: string
  readonly load: () => Promise<Factory>
  /** Returns true for addresses that this transport dials and listens on. */
  readonly supports: (address: Multiaddr) => boolean
  readonly listen: readonly Multiaddr[]
  readonly log: Logger
  /** Registers the signaling protocol. Undefined for webrtc-direct, which does not use it. */
  readonly registrar?: Registrar | undefined
}

/**
 * A transport that loads the real WebRTC transport lazily. It loads at startup if there is an address to listen on, and
 * otherwise on first use.
 */
class LazyTransport implements Transport, Startable {
  readonly [transportSymbol] = true
  readonly #components: object
  readonly #config: LazyComponents
  #loading: Promise<Transport & Partial<Startable>> | undefined
  #loaded: Transport | undefined
  /** The library's handler for the signaling protocol. */
  #onSignal: StreamHandler = () => {}

  constructor (components: object, config: LazyComponents) {
    this.#components = components
    this.#config = config
  }

  get [Symbol.toStringTag] (): string {
    return this.#config.name
  }

  async start (): Promise<void> {
    const { registrar, listen, supports, log } = this.#config
    await registrar?.handle(signalling, async (stream, connection) => {
      try {
        await this.#load()
      } catch (error) {
        stream.abort(asError(error))
        return
      }
      await this.#onSignal(stream, connection)
    }, { runOnLimitedConnection: true })
    const addresses = listen.filter(supports)
    if (addresses.length === 0) return
    await this.#load().catch((error: unknown) => {
      log.warn(
        `WebRTC is unavailable, so this peer does not listen on ${
          addresses.join(', ')
        } for browsers. Other transports are unaffected. Failed to load node-datachannel:`,
        errorText(error).split('\n', 1)[0]
      )
    })
  }

  async stop (): Promise<void> {
    await this.#config.registrar?.unhandle(signalling)
    await (await this.#loading?.catch(() => undefined))?.stop?.()
  }

  listenFilter (addresses: Multiaddr[]): Multiaddr[] {
    return this.#loaded?.listenFilter(addresses) ?? []
  }
  dialFilter (addresses: Multiaddr[]): Multiaddr[] {
    return addresses.filter(this.#config.supports)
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
    const { load, registrar } = this.#config
    // Give the library a registrar that only stores its handler, because `start` has already registered the signaling
    // protocol.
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
  /** Loads the WebRTC transports. @default the library and its native addon are imported */
  readonly load?: (() => Promise<{ readonly webRtcTransports: typeof webRtcTransports }>) | undefined
}

async function library (): Promise<{ readonly webRtcTransports: typeof webRtcTransports }> {
  const failure = await addonFailure()
  if (failure !== undefined) throw new Error(failure)
  const { replaceIceEvents } = await import('./ice-events.ts')
  replaceIceEvents()
  return await import('../../src/network/transport/webrtc/webrtc.ts')
}

/**
 * Returns two transports: WebRTC, for peers reached through a relay, and webrtc-direct, for browsers that dial this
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
        supports: isWebRtc,
        listen,
        log,
        registrar: (components as { readonly registrar: Registrar }).registrar
      }),
    (components) =>
      new LazyTransport(components, {
        name: '@libp2p/webrtc-direct',
        load: async () => lastingListener(limitHandshakes((await transports())[1])),
        supports: isWebRtcDirect,
        listen,
        log
      })
  ]
}
