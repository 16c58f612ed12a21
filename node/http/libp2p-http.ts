/** Server and client for HTTP over libp2p streams (`/libp2p-http`). */
import { identify } from '@libp2p/identify'
import type { PeerId, PrivateKey, Stream } from '@libp2p/interface'
import { noise } from '@libp2p/noise'
import { peerIdFromString } from '@libp2p/peer-id'
import { tcp } from '@libp2p/tcp'
import { webSockets } from '@libp2p/websockets'
import { yamux } from '@libp2p/yamux'
import type { Multiaddr } from '@multiformats/multiaddr'
import { multiaddr } from '@multiformats/multiaddr'
import type { Libp2pOptions } from 'libp2p'
import { createLibp2p } from 'libp2p'
import type { Duplex } from 'node:stream'
import { raceSignal } from '../../src/base/async/signals.ts'
import type { Startable } from '../../src/base/component.ts'
import { errorText } from '../../src/base/component.ts'
import { InvalidConfigError } from '../../src/base/errors.ts'
import { isQuic } from '../../src/network/transport/addresses.ts'
import type { NameResolver } from '../../src/network/transport/dial/dns-addresses.ts'
import { resolveNames } from '../../src/network/transport/dial/dns-addresses.ts'
import { Libp2pByteStream } from '../../src/network/transport/libp2p/stream.ts'
import { ownAddresses } from '../../src/network/transport/own-addresses.ts'
import { pskProtector } from '../../src/network/transport/pnet/psk.ts'
import type { Transport } from '../../src/network/transport/transport.ts'
import { noiseCrypto } from '../transport/noise-crypto.ts'
import { StreamSocket } from './stream-socket.ts'

const protocol = '/libp2p-http'
/** Maximum number of connections. This node uses no cluster secret, so anyone who can reach the port can connect. */
const maxConnections = 256
const maxStreams = 256

const socketOf = (stream: Stream, peer: PeerId): Duplex => new StreamSocket(new Libp2pByteStream(stream, peer))

const baseOptions = (): Libp2pOptions => ({
  start: false,
  transports: [tcp(), webSockets()],
  connectionEncrypters: [noise({ crypto: noiseCrypto })],
  streamMuxers: [yamux({ maxInboundStreams: maxStreams, maxOutboundStreams: maxStreams })],
  services: { identify: identify() },
  connectionGater: { denyDialMultiaddr: () => false }
})

export interface Libp2pHttpHost extends Startable {
  /** Returns the listen addresses, each ending in /p2p/<peer ID>. */
  readonly addresses: () => readonly string[]
}

export interface Libp2pHttpOptions {
  readonly privateKey: PrivateKey
  readonly listen: readonly Multiaddr[]
  /** Configuration key to report in address errors. */
  readonly listenKey: string
  readonly onSocket: (socket: Duplex) => void
}

/**
 * Creates a libp2p node that only serves the API. Anyone who knows its peer ID can connect. The node does not listen
 * until `start` is called.
 */
export async function openLibp2pHttp (
  { privateKey, listen, listenKey, onSocket }: Libp2pHttpOptions
): Promise<Libp2pHttpHost> {
  const usable = listen.filter((address) => !isQuic(address))
  if (usable.length === 0) {
    throw new InvalidConfigError(listenKey, 'must include a TCP or WebSocket address: QUIC is not supported')
  }
  const node = await createLibp2p({
    ...baseOptions(),
    privateKey,
    services: { ...baseOptions().services, ownAddresses: ownAddresses() },
    addresses: { listen: usable.map(String) },
    connectionManager: { maxConnections, inboundConnectionThreshold: 100 }
  })
  return {
    addresses: () => node.getMultiaddrs().map(String),
    start: async () => {
      await node.handle(protocol, (stream, connection) => {
        onSocket(socketOf(stream, connection.remotePeer))
      }, { maxInboundStreams: maxStreams })
      try {
        await node.start()
      } catch (cause) {
        await node.stop()
        throw new InvalidConfigError(listenKey, `cannot listen on ${usable.join(', ')}: ${errorText(cause)}`, { cause })
      }
    },
    stop: async () => {
      await node.stop()
    }
  }
}

/** Serves the API inside the cluster's private network, as Go peers do when they use Raft. */
export const serveToPeers = (transport: Transport, onSocket: (socket: Duplex) => void): Startable => ({
  start: async () => {
    await transport.handle(protocol, (stream) => onSocket(new StreamSocket(stream)), { maxInboundStreams: maxStreams })
  },
  stop: async () => await transport.unhandle(protocol)
})

export interface Libp2pHttpClient {
  /** Opens a stream to the remote peer's API. */
  readonly open: (signal: AbortSignal) => Promise<Duplex>
  readonly close: () => Promise<void>
}

/**
 * Creates a client for an API served over libp2p.
 *
 * - `address` ends in /p2p/<peer ID>, or is a /dnsaddr name that resolves to such addresses.
 * - `secret` is the key of the API's private network.
 * - `resolve` looks up names, and defaults to DNS.
 */
export async function connectLibp2pHttp (
  address: string,
  secret: Uint8Array | undefined,
  resolve?: NameResolver
): Promise<Libp2pHttpClient> {
  const node = await createLibp2p({
    ...baseOptions(),
    ...secret === undefined ? {} : { connectionProtector: pskProtector({ secret }) }
  })
  const starting = node.start()
  const closing = new AbortController()
  const find = async (): Promise<readonly [PeerId, readonly Multiaddr[]]> => {
    const failures: string[] = []
    const found = await resolveNames([multiaddr(address)], resolve, {
      signal: closing.signal,
      onFailure: (_address, error) => {
        failures.push(errorText(error))
      }
    })
    const [id] = found.flatMap((each) => each.getComponents().findLast(({ name }) => name === 'p2p')?.value ?? [])
    if (id === undefined) {
      throw new Error(
        `${address} does not resolve to a peer ID${failures.length === 0 ? '' : `: ${failures.join('; ')}`}`
      )
    }
    return [peerIdFromString(id), found.filter((each) => each.toString().endsWith(`/p2p/${id}`))]
  }
  let found: ReturnType<typeof find> | undefined
  return {
    open: async (signal) => {
      await starting
      // All requests share one address lookup, so aborting a request must not cancel the lookup. If the lookup fails,
      // the next request repeats it.
      found ??= find().catch((error: unknown) => {
        found = undefined
        throw error
      })
      const [peer, addresses] = await raceSignal(found, signal)
      const connection = await node.dial([...addresses], { signal })
      return socketOf(await connection.newStream(protocol, { signal }), peer)
    },
    close: async () => {
      closing.abort(new Error('closed'))
      await starting
      await node.stop()
    }
  }
}
