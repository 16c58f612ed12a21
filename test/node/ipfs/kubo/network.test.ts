/**
 * Tests how a browser peer fetches from the kubo nodes of cluster peers. Uses mock nodes on loopback, and a real kubo
 * if `ipfs` is in PATH.
 */
import type { Multiaddr } from '@multiformats/multiaddr'
import { multiaddr } from '@multiformats/multiaddr'
import { expect, it, onTestFinished } from 'vitest'
import { nodeKuboPost } from '../../../../node/ipfs/kubo-post.ts'
import { silentLogger } from '../../../../src/base/component.ts'
import { MemoryStore } from '../../../../src/base/store/memory.ts'
import { MemoryBlockStorage } from '../../../../src/content/ipfs/embedded/block-storage.ts'
import { HeliaConnector } from '../../../../src/content/ipfs/embedded/helia.ts'
import { KuboConnector } from '../../../../src/content/ipfs/kubo/kubo.ts'
import type { Block } from '../../../../src/model/blocks/connector.ts'
import { pinWith } from '../../../../src/model/pin/pin.ts'
import { isBrowserDialable, kuboNetwork } from '../../../../web/ipfs/kubo-network.ts'
import { putAll, sampleDag } from '../../../contract/ipfs-connector.ts'
import { has, needs } from '../../../prerequisites.ts'
import { openNode } from '../bitswap-node.ts'
import { startKubo } from './daemon.ts'

const peer = '12D3KooWD3eckifWpRn9wQpMG9R9hX3sD158z7EqHWmweQAJU5SA'

/** Serves blocks as a kubo with a `/ws` listener does. */
const openServer = async (blocks: readonly Block[]): Promise<Multiaddr> =>
  (await openNode({ blocks, listen: '/ip4/127.0.0.1/tcp/0/ws' })).address

async function tab (sources: () => readonly Multiaddr[]): Promise<HeliaConnector> {
  const network = await kuboNetwork({ sources, logger: silentLogger, secure: false, webRtc: false })
  const connector = new HeliaConnector(
    { storage: new MemoryBlockStorage(), store: new MemoryStore(), network, logger: silentLogger },
    { pinTimeout: 20_000 }
  )
  onTestFinished(() => connector.stop())
  return connector
}

it('pins content from the kubo of a cluster peer', async () => {
  const { root, blocks } = await sampleDag('in a kubo')
  const address = await openServer(blocks)
  const connector = await tab(() => [multiaddr(`/ip4/127.0.0.1/tcp/1/p2p/${peer}`), address])
  await connector.pin(pinWith(root.cid))
  for (const { cid, bytes } of blocks) expect(await connector.blockGetLocal(cid)).toEqual(bytes)
  expect((await connector.swarmPeers()).length).toBe(1)
})

it('fetches from a kubo that is announced later, and from the origins of a pin', async () => {
  const [one, other] = [await sampleDag('announced later'), await sampleDag('of an origin')]
  const known: Multiaddr[] = []
  const connector = await tab(() => known)
  const pinning = connector.pin(pinWith(one.root.cid))
  known.push(await openServer(one.blocks))
  await pinning
  await connector.pin(pinWith(other.root.cid, { origins: [await openServer(other.blocks)] }))
})

it('makes no connections if no address is dialable', async () => {
  const { root } = await sampleDag('nowhere')
  const connector = await tab(() => [multiaddr(`/ip4/127.0.0.1/tcp/4001/p2p/${peer}`)])
  await expect(connector.pin(pinWith(root.cid), { signal: AbortSignal.timeout(300) })).rejects.toThrow(/timeout/)
  expect(await connector.swarmPeers()).toEqual([])
})

it('dials only addresses that a browser supports', () => {
  const dialable = (text: string, { secure = true, webRtc = true } = {}): boolean =>
    isBrowserDialable(multiaddr(`${text}/p2p/${peer}`), { secure, webRtc })
  const hash = 'uEiDDq4_xNyDorZBH3TlGazyJdOWSwvo4PUo5YHFMrvDE8g'
  expect(dialable('/dns4/kubo.example/tcp/443/wss')).toBe(true)
  expect(dialable('/ip4/1.2.3.4/tcp/443/tls/sni/a.libp2p.direct/ws')).toBe(true)
  expect(dialable('/ip4/1.2.3.4/tcp/4001/ws')).toBe(false)
  expect(dialable('/ip4/1.2.3.4/tcp/4001/ws', { secure: false })).toBe(true)
  expect(dialable('/ip4/127.0.0.1/tcp/4001/ws')).toBe(true)
  expect(dialable(`/ip4/1.2.3.4/udp/4001/webrtc-direct/certhash/${hash}`)).toBe(true)
  expect(dialable(`/ip4/1.2.3.4/udp/4001/webrtc-direct/certhash/${hash}`, { webRtc: false })).toBe(false)
  expect(dialable('/ip4/1.2.3.4/udp/4001/webrtc-direct')).toBe(false)
  expect(dialable('/ip4/1.2.3.4/tcp/4001')).toBe(false)
  expect(dialable('/ip4/1.2.3.4/udp/4001/quic-v1')).toBe(false)
  expect(dialable(`/dns4/relay.example/tcp/443/wss/p2p/${peer}/p2p-circuit`)).toBe(false)
})

it.runIf(has('kubo'))(`pins from a real kubo over WebSocket${needs('kubo')}`, async () => {
  const daemon = await startKubo()
  const { post, close } = nodeKuboPost()
  const kubo = new KuboConnector(daemon.api, { logger: silentLogger }, { post })
  onTestFinished(async () => {
    await kubo.stop()
    close()
    await daemon.stop()
  })
  const { root, blocks } = await sampleDag('in a real kubo')
  await putAll(kubo, blocks)
  const { addresses } = await kubo.id()
  const connector = await tab(() => addresses)
  await connector.pin(pinWith(root.cid))
  for (const { cid, bytes } of blocks) expect(await connector.blockGetLocal(cid)).toEqual(bytes)
})
