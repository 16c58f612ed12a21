/** Tests pin status and recovery in a tab after the browser has evicted the blocks but kept the pins. */
import { openDB } from 'idb'
import type { CID } from 'multiformats/cid'
import { expect, it, onTestFinished, vi } from 'vitest'
import { silentLogger } from '../../src/base/component.ts'
import { statelessTracker } from '../../src/cluster/tracker/stateless.ts'
import { HeliaConnector } from '../../src/content/ipfs/embedded/helia.ts'
import { lostPinSearch } from '../../src/content/ipfs/embedded/pins/lost-pins.ts'
import { peerConnector } from '../../src/content/ipfs/peer-connector.ts'
import { blockKey } from '../../src/model/blocks/block.ts'
import { pinWith } from '../../src/model/pin/pin.ts'
import { TabHelia } from '../../web/helia/tab-helia.ts'
import { kuboNetwork } from '../../web/ipfs/kubo-network.ts'
import { ReplicaEvictor } from '../../web/ipfs/replica-evictor.ts'
import { TabConnector } from '../../web/ipfs/tab-connector.ts'
import { deleteDatabase } from '../../web/store/database.ts'
import { openIdbBlocks } from '../../web/store/idb-blocks.ts'
import { openIdbStore } from '../../web/store/idb-store.ts'
import { browserDns } from '../../web/transport/dns.ts'
import { putAll, sampleDag } from '../contract/ipfs-connector.ts'
import { TestPinset } from '../contract/tracker.ts'
import { collect, testPeer } from '../contract/values.ts'
import { silentNetwork } from '../doubles/silent-network.ts'
import { withoutCluster } from '../doubles/without-cluster.ts'

it('reports pins with evicted blocks as not pinned, and refetches them on recover', async () => {
  const [blocks, pins] = [`lost-blocks-${Date.now()}`, `lost-pins-${Date.now()}`]
  const members = new Map<string, Uint8Array>()
  const get = async (cid: CID): Promise<Uint8Array | undefined> => members.get(cid.toString())
  const open = async () => {
    const [storage, store] = [await openIdbBlocks(blocks), await openIdbStore(pins)]
    // A fetch fails at once, so that no attempt is still waiting when the test calls `recover`.
    const fetch = async (): Promise<never> => await Promise.reject(new Error('no peer has the block'))
    const connector = new HeliaConnector({
      storage,
      store,
      logger: silentLogger,
      network: { ...silentNetwork, fetch },
      members: { fetchNow: get, fetch }
    })
    onTestFinished(() => connector.stop())
    return { connector, storage, store }
  }
  const [everywhere, allocated] = [await sampleDag('everywhere'), await sampleDag('allocated')]
  const pinset = new TestPinset()
  pinset.put(pinWith(everywhere.root.cid, { replicationFactorMin: -1, replicationFactorMax: -1 }))
  pinset.put({
    ...pinWith(allocated.root.cid, { replicationFactorMin: 1, replicationFactorMax: 1 }),
    allocations: [testPeer(1)]
  })
  const before = await open()
  for (const dag of [everywhere, allocated]) {
    await putAll(before.connector, dag.blocks)
    await before.connector.pin(pinWith(dag.root.cid))
  }
  await before.connector.stop()
  await deleteDatabase(blocks)

  const { connector, storage, store } = await open()
  const tracker = statelessTracker(
    {
      ...withoutCluster,
      peerId: testPeer(1),
      pinset,
      connector: peerConnector(connector),
      identity: () => ({ peerName: '', ipfsAddresses: [] })
    },
    { light: { keepEverywhere: true } }
  )
  await tracker.start()
  onTestFinished(() => tracker.stop())
  const search = lostPinSearch(
    { storage, store, logger: silentLogger, onLost: (cid) => tracker.recover(cid) },
    { delay: 0 }
  )
  await search.start()
  expect(await search.done()).toBe(2)
  const status = async ({ root }: typeof everywhere): Promise<string> => (await tracker.status(root.cid)).status
  await vi.waitFor(async () => {
    expect(await status(allocated)).toBe('pin_error')
  })
  expect(await status(everywhere)).toBe('remote')

  for (const dag of [everywhere, allocated]) for (const { cid, bytes } of dag.blocks) members.set(cid.toString(), bytes)
  for (const dag of [everywhere, allocated]) await tracker.recover(dag.root.cid)
  await vi.waitFor(async () => {
    expect([await status(everywhere), await status(allocated)]).toEqual(['pinned', 'pinned'])
  })
  expect(await storage.get(everywhere.root.cid)).toEqual(everywhere.root.bytes)
})

it('marks a pin with a corrupt root as incomplete, and does not evict its blocks', async () => {
  const name = `corrupt-${crypto.randomUUID()}`
  const [storage, store] = [await openIdbBlocks(name), await openIdbStore(`${name}-pins`)]
  const network = await kuboNetwork({ sources: () => [], logger: silentLogger })
  const helia = new TabHelia(async () => await Promise.reject(new Error('there is no other tab')), browserDns())
  const peer = { connection: () => 'connected' as const, addEventListener: () => {}, removeEventListener: () => {} }
  const connector = new TabConnector({ storage, store, network, logger: silentLogger }, helia.node, () => peer)
  helia.attach(connector.backend)
  onTestFinished(() => connector.stop())
  const { root, blocks } = await sampleDag('corrupt')
  for (const block of blocks) await storage.put(block)
  await connector.pin(pinWith(root.cid))
  const database = await openDB(name)
  await database.put('blocks', root.bytes.with(0, 0), `${blockKey(root.cid)}.${root.bytes.length}`)
  database.close()

  expect(await connector.blockGetLocal(root.cid)).toBeUndefined()
  await vi.waitFor(async () => {
    expect(await connector.pinStatus(pinWith(root.cid))).toBe('indirect')
  })
  vi.spyOn(network, 'fetch').mockRejectedValue(new Error('no peer has the block'))
  const copies = new ReplicaEvictor()
  copies.begin({ connector, isElsewhere: async () => false })
  expect(await copies.evict()).toBe(false)
  expect(await collect(storage.all())).toHaveLength(blocks.length - 1)
})
