/** A js-libp2p node of a DHT on loopback. */
import { identify } from '@libp2p/identify'
import type { Libp2p } from '@libp2p/interface'
import { kadDHT, passthroughMapper } from '@libp2p/kad-dht'
import { noise } from '@libp2p/noise'
import { ping } from '@libp2p/ping'
import { tcp } from '@libp2p/tcp'
import { yamux } from '@libp2p/yamux'
import { createLibp2p } from 'libp2p'
import { dhtProtocol } from '../../../node/ipfs/dht/messages.ts'
import { noiseCrypto } from '../../../node/transport/noise-crypto.ts'
import { noRandomWalk } from '../../../src/network/transport/libp2p/full-services.ts'

export const startDhtNode = async (mode: 'client' | 'server'): Promise<Libp2p> =>
  await createLibp2p({
    addresses: { listen: ['/ip4/127.0.0.1/tcp/0'] },
    transports: [tcp()],
    connectionEncrypters: [noise({ crypto: noiseCrypto })],
    streamMuxers: [yamux()],
    connectionManager: { inboundConnectionThreshold: Infinity },
    connectionMonitor: { enabled: false },
    services: {
      noRandomWalk,
      identify: identify(),
      ping: ping(),
      dht: kadDHT({
        protocol: dhtProtocol,
        clientMode: mode === 'client',
        peerInfoMapper: passthroughMapper,
        initialQuerySelfInterval: 1,
        // The default timeout adapts to earlier requests, and is too short on a busy machine.
        networkDialTimeout: { minTimeout: 60_000 }
      })
    }
  })
