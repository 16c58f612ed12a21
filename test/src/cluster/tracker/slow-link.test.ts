import { expect, it, onTestFinished, vi } from 'vitest'
import { silentLogger } from '../../../../src/base/component.ts'
import { MemoryStore } from '../../../../src/base/store/memory.ts'
import { MemoryBlockStorage } from '../../../../src/content/ipfs/embedded/block-storage.ts'
import { HeliaConnector } from '../../../../src/content/ipfs/embedded/helia.ts'
import { pinWith } from '../../../../src/model/pin/pin.ts'
import { ContentExchange } from '../../../../src/network/exchange/content.ts'
import { rawBlock } from '../../../contract/ipfs-connector.ts'
import { TestPinset } from '../../../contract/tracker.ts'
import { ManualClock, testPeer } from '../../../contract/values.ts'
import { createMemoryNetwork } from '../../../doubles/memory-network.ts'
import { silentNetwork } from '../../../doubles/silent-network.ts'
import { testTracker } from './test-tracker.ts'

it('a light peer stores a block even if a slow link makes the transfer take longer than the stall timeout', async () => {
  const block = await rawBlock('x'.repeat(80_000))
  const link = createMemoryNetwork({ window: 1000, latency: 5 }) // Transferring the block over this link takes 400 ms.
  const [provider, self] = [link.join(testPeer(2)), link.join(testPeer(1))]
  const [serving, members] = [provider, self].map((transport) =>
    new ContentExchange({ transport, blocks: { get: async () => block.bytes }, logger: silentLogger })
  ) as [ContentExchange, ContentExchange]
  for (const part of [provider, self, serving, members]) {
    await part.start()
    onTestFinished(() => part.stop())
  }
  await link.connectAll()
  const network = {
    ...silentNetwork,
    fetch: async () => {
      throw new Error('there is no other network')
    }
  }
  const connector = new HeliaConnector(
    { storage: new MemoryBlockStorage(), store: new MemoryStore(), network, members, logger: silentLogger },
    { pinTimeout: 200 }
  )
  const pinset = new TestPinset()
  const tracker = testTracker(
    { pinset, connector, clock: new ManualClock(), identity: () => ({ peerName: 'tab', ipfsAddresses: [] }) },
    { light: { keepEverywhere: true, patience: 200 } }
  )
  await tracker.start()
  tracker.track(pinset.put(pinWith(block.cid, { replicationFactorMin: -1, replicationFactorMax: -1 })))
  await vi.waitFor(async () => {
    expect((await tracker.status(block.cid)).status).toBe('pinned')
  })
})
