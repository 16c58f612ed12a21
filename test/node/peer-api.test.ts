/** Runs the contract of the peer API on `createNodePeer`. */
import { multiaddr } from '@multiformats/multiaddr'
import { join } from 'node:path'
import { onTestFinished } from 'vitest'
import { createNodePeer } from '../../node/peer.ts'
import type { Config } from '../../src/config/config.ts'
import { peerApiContract } from '../contract/peer-api.ts'
import { temporaryFolder } from './temporary-folder.ts'

const configure = (config: Config): Config => ({
  ...config,
  cluster: {
    ...config.cluster,
    secret: 'cd'.repeat(32),
    mdnsInterval: 0,
    listenMultiaddress: [multiaddr('/ip4/127.0.0.1/tcp/0')]
  }
})

peerApiContract('Node.js', async () => {
  const home = await temporaryFolder()
  const server = await createNodePeer({ folder: join(home, 'server'), restApi: false, configure })
  const stopServer = async (): Promise<void> => await server.stop()
  onTestFinished(stopServer)
  await server.start()
  await server.ready()
  const bootstrap = server.addresses()
  return {
    peer: await createNodePeer({ folder: join(home, 'peer'), restApi: false, configure, bootstrap }),
    stopServer
  }
})
