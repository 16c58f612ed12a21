/** Runs the contract of the peer API on `createNodePeer`. */
import { multiaddr } from '@multiformats/multiaddr'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { createNodePeer } from '../../node/peer.ts'
import type { Config } from '../../src/config/config.ts'
import { decodeJoinLink } from '../../src/network/join/join-link.ts'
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

test('a server without a REST API creates, lists and cancels invitations', async () => {
  const environment = { CLUSTER_LISTENMULTIADDRESS: '/ip4/127.0.0.1/tcp/0/ws', CLUSTER_MDNSINTERVAL: '0s' }
  const peer = await createNodePeer({ folder: join(await temporaryFolder(), 'peer'), restApi: false, environment })
  onTestFinished(async () => await peer.stop())
  await expect(peer.invitations.create()).rejects.toThrow('Call start() first')
  await peer.start()

  const { id, fragment, expiresAt } = await peer.invitations.create({ uses: 2, expires: '1h' })
  const link = decodeJoinLink(`#${fragment}`)
  expect(link?.secret).toBeUndefined()
  expect(link?.invitation).toBeDefined()
  expect(link?.addresses.map(String)).toEqual(peer.addresses().map(String))
  expect(await peer.invitations.list()).toEqual([{ id, role: 'member', uses: 2, expiresAt, joined: [] }])
  await expect(peer.invitations.create({ expires: '366d' })).rejects.toThrow('between 1s and 365d')

  await peer.invitations.cancel(id)
  expect(await peer.invitations.list()).toEqual([])
  await expect(peer.invitations.cancel(id)).rejects.toMatchObject({ code: 404 })
})
