/**
 * A dial-only libp2p node outside the private network that exchanges blocks with other peers' kubo nodes over bitswap.
 * Loaded on first use.
 */
import { identify } from '@libp2p/identify'
import type { PeerId, PrivateKey } from '@libp2p/interface'
import { noise } from '@libp2p/noise'
import { ping } from '@libp2p/ping'
import { yamux } from '@libp2p/yamux'
import type { Libp2p, Libp2pOptions } from 'libp2p'
import { createLibp2p } from 'libp2p'
import type { ComponentLogger } from '../../base/component.ts'
import type { ContentLink } from '../../model/blocks/block-sources.ts'
import { Libp2pByteStream } from '../transport/libp2p/stream.ts'
import type { ByteStream } from '../transport/transport.ts'
import type { BitswapComponents } from './bitswap.ts'
import { bitswapExchange } from './bitswap.ts'

export interface BitswapLinkComponents extends Pick<BitswapComponents, 'blocks' | 'serves'> {
  readonly key: PrivateKey
  /** Wraps each outgoing stream, to limit its bandwidth. */
  readonly wrapStream?: ((stream: ByteStream) => ByteStream) | undefined
  readonly logger: ComponentLogger
  readonly transports: NonNullable<Libp2pOptions['transports']>
}

export interface BitswapLinkOptions {
  /** Connection limit. The least used connections are closed when it is exceeded. @default 100 */
  readonly maxConnections?: number | undefined
}

export async function openBitswapLink (
  { key, transports, ...components }: BitswapLinkComponents,
  { maxConnections = 100 }: BitswapLinkOptions = {}
): Promise<ContentLink> {
  const node = await createLibp2p({
    privateKey: key,
    addresses: { listen: [] },
    transports,
    connectionEncrypters: [noise()],
    streamMuxers: [yamux()],
    // Allow all addresses, because the default gater in browsers refuses to dial local network addresses.
    connectionGater: { denyDialMultiaddr: () => false },
    connectionManager: { maxConnections },
    services: { identify: identify(), ping: ping() }
  })
  return await bitswapLink(node, components)
}

/** Runs Bitswap on a started node. Stopping the link stops the node. */
export async function bitswapLink (
  node: Libp2p,
  components: Omit<BitswapLinkComponents, 'key' | 'transports'>
): Promise<ContentLink> {
  const exchange = bitswapExchange({ ...components, transport: streamsOf(node, components.wrapStream) })
  try {
    await exchange.start()
  } catch (error) {
    await node.stop()
    throw error
  }
  return {
    peers: () => node.getPeers(),
    dial: async (addresses, options) => {
      await node.dial([...addresses], options)
    },
    get: async (cid, options) => await exchange.fetch(cid, options),
    offer: (cid) => {
      exchange.offer(cid)
    },
    hangUp: (peer) => {
      for (const connection of node.getConnections(peer)) connection.abort(new Error('the remote peer is refused'))
    },
    reconsider: (peer) => {
      exchange.reconsider(peer)
    },
    stop: async () => {
      try {
        await exchange.stop()
      } finally {
        await node.stop()
      }
    }
  }
}

/** Adapts a libp2p node to the subset of Transport that bitswap uses. */
function streamsOf (node: Libp2p, wrap = (stream: ByteStream) => stream): BitswapComponents['transport'] {
  const listen = (event: 'peer:connect' | 'peer:disconnect', listener: (peer: PeerId) => void): () => void => {
    const onEvent = ({ detail }: CustomEvent<PeerId>): void => {
      listener(detail)
    }
    node.addEventListener(event, onEvent)
    return () => {
      node.removeEventListener(event, onEvent)
    }
  }
  return {
    connectedPeers: () => node.getPeers(),
    onConnect: (listener) => listen('peer:connect', listener),
    onDisconnect: (listener) => listen('peer:disconnect', listener),
    openStream: async (peer, protocol, options) => {
      // Bitswap does not run on the limited connections of public relays.
      const connection = node.getConnections(peer).find(({ limits }) => limits === undefined)
      if (connection === undefined) throw new Error(`${peer.toString()} is not connected`)
      return wrap(new Libp2pByteStream(
        await connection.newStream(protocol, options?.signal === undefined ? {} : { signal: options.signal }),
        peer
      ))
    },
    handle: async (protocol, handler, { maxInboundStreams = 1024 } = {}) => {
      await node.handle(protocol, (stream, { remotePeer }) => {
        handler(new Libp2pByteStream(stream, remotePeer))
      }, { maxInboundStreams })
    },
    unhandle: async (protocol) => {
      await node.unhandle(protocol)
    },
    // Kubo nodes are not cluster peers, so a protocol violation only closes the stream.
    penalize: () => {}
  }
}
