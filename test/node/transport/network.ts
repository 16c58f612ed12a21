/** Test helpers that create peers of a private network on loopback. */
import { generateKeyPair } from '@libp2p/crypto/keys'
import type { Multiaddr } from '@multiformats/multiaddr'
import { multiaddr } from '@multiformats/multiaddr'
import { createSocket } from 'node:dgram'
import { once } from 'node:events'
import { limitHandshakes } from '../../../node/transport/handshake-limits.ts'
import { replaceIceEvents } from '../../../node/transport/ice-events.ts'
import { lastingListener } from '../../../node/transport/lasting-listener.ts'
import type { NodeTransportOptions } from '../../../node/transport/node-transports.ts'
import { nodeTransports } from '../../../node/transport/node-transports.ts'
import type { ComponentLogger } from '../../../src/base/component.ts'
import { silentLogger } from '../../../src/base/component.ts'
import type {
  Libp2pTransport,
  Libp2pTransportComponents,
  Libp2pTransportOptions
} from '../../../src/network/transport/libp2p/libp2p.ts'
import { createLibp2pTransport } from '../../../src/network/transport/libp2p/libp2p.ts'
import { webRtcTransports } from '../../../src/network/transport/webrtc/webrtc.ts'

export const secret = '0123456789abcdef'.repeat(4)

/** Returns a UDP port that is currently free. */
export async function freeUdpPort (): Promise<number> {
  const socket = createSocket('udp4').bind(0, '127.0.0.1')
  await once(socket, 'listening')
  const { port } = socket.address()
  socket.close()
  await once(socket, 'close')
  return port
}

/** Replaces UDP port 0 with a free UDP port, so that a peer keeps its port when it restarts. */
const withUdpPort = async (address: Multiaddr): Promise<Multiaddr> =>
  address.toString().includes('/udp/0/')
    ? multiaddr(address.toString().replace('/udp/0/', `/udp/${await freeUdpPort()}/`))
    : address

/** Creates a peer without starting it. By default it listens on loopback over TCP. */
export async function newMember (
  options: Partial<Libp2pTransportOptions> = {},
  logger: ComponentLogger = silentLogger,
  parts: Partial<NodeTransportOptions> = {}
): Promise<Libp2pTransport> {
  const listen = await Promise.all((options.listen ?? [multiaddr('/ip4/127.0.0.1/tcp/0')]).map(withUdpPort))
  const { transports, ...others } = nodeTransports({ listen, secret: options.secret ?? secret, ...parts })
  // Use a webrtc-direct transport that can also dial, because these test peers simulate browser tabs too. Real Node.js
  // peers use webrtc-direct only to listen.
  const [, direct] = webRtcTransports({ certificate: parts.certificate })
  replaceIceEvents()
  return await createLibp2pTransport(
    {
      ...others,
      transports: [...transports.slice(0, -1), lastingListener(limitHandshakes(direct))],
      privateKey: await generateKeyPair('Ed25519'),
      logger
    },
    { secret, dialTimeout: 5000, pubsub: { heartbeatInterval: 200 }, ...options, listen }
  )
}

export const webSocketListen = [multiaddr('/ip4/127.0.0.1/tcp/0/ws')]
export const webRtcDirectListen = [multiaddr('/ip4/127.0.0.1/udp/0/webrtc-direct')]

/** Creates a peer that behaves like a browser tab: it cannot be dialed directly and has no discovery services. */
export async function newHiddenMember (
  options: Partial<Libp2pTransportOptions> = {},
  listen = [multiaddr('/p2p-circuit'), multiaddr('/webrtc')],
  components: Partial<Libp2pTransportComponents> = {}
): Promise<Libp2pTransport> {
  const { transports } = nodeTransports({ listen, secret })
  return await createLibp2pTransport(
    { transports, privateKey: await generateKeyPair('Ed25519'), logger: silentLogger, ...components },
    { secret, dialTimeout: 5000, pubsub: { heartbeatInterval: 200 }, ...options, listen }
  )
}
