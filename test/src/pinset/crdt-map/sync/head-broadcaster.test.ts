/** Tests how often heads are announced in a large cluster. */
import { expect, it, onTestFinished } from 'vitest'
import { silentLogger } from '../../../../../src/base/component.ts'
import { HeadBroadcaster } from '../../../../../src/pinset/crdt-map/sync/head-broadcaster.ts'
import { ManualClock, testCid } from '../../../../contract/values.ts'

function broadcasterOf (size: number, isHub: boolean) {
  const [clock, end, sent] = [new ManualClock(), new AbortController(), { count: 0 }]
  onTestFinished(() => end.abort())
  const pubsub = { scale: { size, isLarge: size > 60, isHub, mainHubs: [] }, publish: async () => void sent.count++ }
  const heads = () => [{ cid: testCid(1), height: 1 }]
  const logger = silentLogger.forComponent('crdt')
  const broadcaster = new HeadBroadcaster({ pubsub, clock, random: () => 0.5, logger, heads }, 'topic')
  /** Calls `act` ten times a second for a minute, and returns the number of messages. */
  const during = async (act: (signal: AbortSignal) => Promise<void>): Promise<number> => {
    for (let step = 0; step < 600; step++) {
      void act(end.signal)
      await clock.advance(100)
    }
    return sent.count
  }
  return { broadcaster, during }
}

it.each([[60, 600], [2000, 31]])('with %i members, announces %i of 600 new heads in a minute', async (size, count) => {
  const { broadcaster, during } = broadcasterOf(size, true)
  expect(await during(async (signal) => await broadcaster.announce(testCid(1), signal))).toBe(count)
})

it.each([[true, 6], [false, 0]])('greets 600 new neighbors with few messages (hub: %s)', async (isHub, count) => {
  const { broadcaster, during } = broadcasterOf(2000, isHub)
  expect(await during(async (signal) => await broadcaster.greet(signal))).toBe(count)
})
