/**
 * Tests that the embedded store serves blocks only to the kubo nodes passed to `feed()`. Uses real connections to mock
 * nodes that implement Bitswap.
 */
import { generateKeyPair } from '@libp2p/crypto/keys'
import type { CID } from 'multiformats/cid'
import { expect, it, onTestFinished, vi } from 'vitest'
import { openHelia } from '../../../node/ipfs/helia-node.ts'
import { silentLogger } from '../../../src/base/component.ts'
import type { HeliaConnector } from '../../../src/content/ipfs/embedded/helia.ts'
import { pinWith } from '../../../src/model/pin/pin.ts'
import { putAll, sampleDag } from '../../contract/ipfs-connector.ts'
import { temporaryFolder } from '../temporary-folder.ts'
import { type Node, openNode } from './bitswap-node.ts'

async function openStore (): Promise<HeliaConnector> {
  const folder = await temporaryFolder()
  const store = await openHelia(folder, { logger: silentLogger }, { pinTimeout: 20_000 })
  onTestFinished(() => store.stop())
  return store
}

const soon = (): { signal: AbortSignal } => ({ signal: AbortSignal.timeout(15_000) })
const expectNoBlock = async ({ exchange }: Node, cid: CID): Promise<void> => {
  await expect(exchange.fetch(cid, { signal: AbortSignal.timeout(700) })).rejects.toMatchObject({
    name: 'TimeoutError'
  })
}

it('serves blocks to nodes registered with `feed`, but not to a node that it only fetched blocks from', async () => {
  const store = await openStore()
  const [here, there] = [await sampleDag('of the cluster'), await sampleDag('of an origin')]
  await putAll(store, here.blocks)
  const [kubo, origin] = [await openNode(), await openNode({ blocks: there.blocks })]
  await store.pin(pinWith(there.root.cid, { origins: [origin.address] }))
  for (let i = 0; i < 20; i++) store.feed([kubo.id])
  for (const { cid, bytes } of here.blocks) expect(await kubo.exchange.fetch(cid, soon())).toEqual(bytes)
  expect(kubo.connections()).toBe(1)
  await expectNoBlock(origin, here.root.cid)
  store.feed([])
  await expectNoBlock(kubo, here.root.cid)
})

it('does not request the blocks of a pin from the origin of another pin', async () => {
  const store = await openStore()
  const [first, second] = [await sampleDag('of an origin'), await sampleDag('of the cluster')]
  const origin = await openNode({ blocks: [...first.blocks, ...second.blocks] })
  await store.pin(pinWith(first.root.cid, { origins: [origin.address] }))
  await expect(store.pin(pinWith(second.root.cid), { signal: AbortSignal.timeout(700) })).rejects.toThrow()
  expect(await store.blockGetLocal(second.root.cid)).toBeUndefined()
})

it('answers a pending request once the block is stored and the requester is registered with `feed`', async () => {
  const store = await openStore()
  const [late, own] = [await sampleDag('comes later'), await sampleDag('of the kubo')]
  const kubo = await openNode({ blocks: own.blocks })
  const other = await openNode()
  store.feed([other.id])
  const [notYetAllowed, waiting] = [
    kubo.exchange.fetch(late.root.cid, soon()),
    other.exchange.fetch(late.root.cid, soon())
  ]
  await store.pin(pinWith(own.root.cid, { origins: [kubo.address] }))
  await putAll(store, late.blocks)
  expect(await waiting).toEqual(late.root.bytes)
  store.feed([kubo.id, other.id])
  expect(await notYetAllowed).toEqual(late.root.bytes)
})

it('reconnects to a kubo that was restarted', async () => {
  const store = await openStore()
  const { root, blocks } = await sampleDag('after the restart')
  await putAll(store, blocks)
  const key = generateKeyPair('Ed25519')
  const before = await openNode({ key })
  store.feed([before.id])
  await vi.waitFor(async () => {
    expect(await store.swarmPeers()).toHaveLength(1)
  }, 10_000)
  await before.stop()
  await vi.waitFor(async () => {
    expect(await store.swarmPeers()).toHaveLength(0)
  }, 10_000)
  const after = await openNode({ key, listen: before.address.toString().replace(/\/p2p\/.*/, '') })
  store.feed([after.id])
  expect(await after.exchange.fetch(root.cid, soon())).toEqual(root.bytes)
})
