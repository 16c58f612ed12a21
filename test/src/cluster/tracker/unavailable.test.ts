/** Tests the status of a pin whose content no peer has. */
import { multiaddr } from '@multiformats/multiaddr'
import { expect, it, onTestFinished, vi } from 'vitest'
import { silentLogger } from '../../../../src/base/component.ts'
import { MemoryStore } from '../../../../src/base/store/memory.ts'
import { MemoryBlockStorage } from '../../../../src/content/ipfs/embedded/block-storage.ts'
import { SourceNetwork, type SourceNetworkOptions } from '../../../../src/content/ipfs/embedded/fetch/source-network.ts'
import { HeliaConnector } from '../../../../src/content/ipfs/embedded/helia.ts'
import { pinWith } from '../../../../src/model/pin/pin.ts'
import { putAll, rawBlock } from '../../../contract/ipfs-connector.ts'
import { TestPinset } from '../../../contract/tracker.ts'
import { ManualClock, settle, testPeer } from '../../../contract/values.ts'
import { untilAborted } from '../../../contract/waiting.ts'
import { testTracker } from './test-tracker.ts'

const reason = /^no connected peer has bafk\w+\. .* set ipfs_connector\.helia\.network to "public"$/

/** Pins a block that neither this peer nor any other node has. */
async function pinMissing (options: SourceNetworkOptions = {}) {
  const [clock, logger, pinset] = [new ManualClock(), silentLogger, new TestPinset()]
  const open = async () => ({
    peers: () => [],
    dial: async () => {},
    get: async (_cid: unknown, given: { readonly signal: AbortSignal }) => await untilAborted(given),
    stop: async () => {}
  })
  const network = new SourceNetwork({ id: testPeer(2), logger, clock, isDialable: () => true, open }, options)
  const connector = new HeliaConnector({ storage: new MemoryBlockStorage(), store: new MemoryStore(), network, logger })
  onTestFinished(() => connector.stop())
  const tracker = testTracker({ pinset, connector, clock })
  await tracker.start()
  const block = await rawBlock('missing')
  const fetch = vi.spyOn(network, 'fetch')
  tracker.track(pinset.put(pinWith(block.cid, { replicationFactorMin: -1, replicationFactorMax: -1 })))
  await vi.waitFor(() => expect(fetch).toHaveBeenCalled())
  const after = async (time: number) => {
    await clock.advance(time)
    return await tracker.status(block.cid)
  }
  return { tracker, connector, block, after }
}

it('reports the reason within seconds, and completes the pin if the content then arrives', async () => {
  const { tracker, connector, block, after } = await pinMissing()
  expect(await after(3000)).toMatchObject({ status: 'pinning', error: '' })
  expect(await after(1000)).toMatchObject({ status: 'pin_error', error: expect.stringMatching(reason) })
  expect(tracker.counts()).toEqual({ pinQueued: 0, pinning: 0, pinError: 1 })
  const events: string[] = []
  tracker.onChange(({ status }) => events.push(status))
  await putAll(connector, [block])
  await vi.waitFor(() => expect([...new Set(events)]).toEqual(['pinning', 'pinned']))
  expect(tracker.counts()).toEqual({ pinQueued: 0, pinning: 0, pinError: 0 })
})

it('keeps the reason after the pin has timed out', async () => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'], shouldAdvanceTime: true })
  onTestFinished(() => void vi.useRealTimers())
  const { tracker, block, after } = await pinMissing()
  await after(4000)
  const failed = new Promise((resolve) => tracker.onChange(resolve))
  vi.advanceTimersByTime(120_000)
  expect(await failed).toMatchObject({ status: 'pin_error', error: expect.stringMatching(reason) })
  await settle()
  expect((await tracker.recover(block.cid)).error).toBe('')
})

it('waits longer if there are kubo nodes to dial', async () => {
  const { after } = await pinMissing({ sources: () => [multiaddr(`/ip4/127.0.0.1/tcp/4001/p2p/${testPeer(3)}`)] })
  expect((await after(13_000)).status).toBe('pinning')
  expect((await after(1000)).status).toBe('pin_error')
})
