import { expect, it, onTestFinished } from 'vitest'
import { silentLogger } from '../../../../src/base/component.ts'
import { KuboConnector } from '../../../../src/content/ipfs/kubo/kubo.ts'
import { pinWith } from '../../../../src/model/pin/pin.ts'
import { each, rawBlock } from '../../../contract/ipfs-connector.ts'
import { TestPinset } from '../../../contract/tracker.ts'
import { collect, ManualClock } from '../../../contract/values.ts'
import { has, needs } from '../../../prerequisites.ts'
import { testTracker } from '../../../src/cluster/tracker/test-tracker.ts'
import { startKubo } from './daemon.ts'

it.runIf(has('kubo'))(
  `kubo pins new content behind unobtainable pins, and these once their blocks arrive${needs('kubo')}`,
  async () => {
    const kubo = await startKubo()
    onTestFinished(() => kubo.stop())
    const connector = new KuboConnector(kubo.api, { logger: silentLogger })
    const [pinset, clock] = [new TestPinset(), new ManualClock()]
    const tracker = testTracker({ pinset, connector, clock }, { concurrentPins: 2 })
    await tracker.start()
    const missing = await Promise.all(Array.from({ length: 30 }, async (_, number) => await rawBlock(`late ${number}`)))
    const block = await rawBlock('obtainable')
    await collect(connector.blockPutStream(each([block])))
    for (const { cid } of [...missing, block]) {
      tracker.track(pinset.put(pinWith(cid, { replicationFactorMin: -1, replicationFactorMax: -1 })))
    }
    const isPinned = async (): Promise<boolean> => {
      await clock.advance(1000)
      return (await tracker.status(block.cid)).status === 'pinned'
    }
    await expect.poll(isPinned, { timeout: 20_000, interval: 50 }).toBe(true)
    expect(tracker.counts()).toMatchObject({ pinError: 0 })
    await collect(connector.blockPutStream(each(missing)))
    await expect.poll(async () => {
      await clock.advance(1000)
      const pinned = await collect(connector.pins())
      return missing.filter(({ cid }) => !pinned.some((pin) => pin.cid.equals(cid))).length
    }, { timeout: 20_000, interval: 200 }).toBe(0)
  }
)
