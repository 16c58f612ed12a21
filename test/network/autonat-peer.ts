/**
 * A libp2p node that runs the same AutoNAT client and server as pinswarm 0.2.0. That version's server closes every
 * connection on which it receives an AutoNAT request. The node connects to the given address and prints a line for each
 * connection event. Usage: CLUSTER_SECRET=… node autonat-peer.ts <multiaddr>
 */
import { autoNAT } from '@libp2p/autonat'
import { identify } from '@libp2p/identify'
import { noise } from '@libp2p/noise'
import { ping } from '@libp2p/ping'
import { tcp } from '@libp2p/tcp'
import { yamux } from '@libp2p/yamux'
import { multiaddr } from '@multiformats/multiaddr'
import { createLibp2p } from 'libp2p'
import { pskProtector } from '../../src/network/transport/pnet/psk.ts'

const node = await createLibp2p({
  addresses: { listen: ['/ip4/0.0.0.0/tcp/9096'] },
  transports: [tcp()],
  connectionProtector: pskProtector({ secret: Buffer.from(process.env['CLUSTER_SECRET'] ?? '', 'hex') }),
  connectionEncrypters: [noise()],
  streamMuxers: [yamux()],
  services: { identify: identify(), ping: ping(), autoNat: autoNAT() }
})
for (const event of ['peer:connect', 'peer:disconnect'] as const) {
  node.addEventListener(event, ({ detail }) => process.stdout.write(`${event} ${detail.toString()}\n`))
}
await node.dial(multiaddr(process.argv[2]))
