import { expect, it } from 'vitest'
import { silentLogger } from '../../../src/component.ts'
import { Seeker } from '../../../src/transport/dial/auto-dial.ts'
import { ManualClock, settle, testPeer } from '../../contract/values.ts'

it('tries a member again after its pause, also when the clock was put back meanwhile', async () => {
  const clock = new ManualClock()
  let dials = 0
  const connect = async (): Promise<never> => {
    dials++
    throw new Error('nobody answers')
  }
  const seeker = new Seeker({
    self: testPeer(1),
    connectedPeers: () => [],
    connect,
    clock,
    log: silentLogger.forComponent('test')
  }, 4)
  const hear = async (): Promise<number> => {
    seeker.heard(testPeer(2))
    await settle()
    return dials
  }
  expect(await hear()).toBe(1)
  expect(await hear()).toBe(1)
  await clock.advance(15_000)
  expect(await hear()).toBe(2)
  await clock.advance(-3_600_000)
  expect(await hear()).toBe(3)
  await seeker.stop()
})
