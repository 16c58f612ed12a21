import { expect, it } from 'vitest'
import { silentLogger } from '../../../../../src/base/component.ts'
import { AutoDialer } from '../../../../../src/network/transport/dial/auto-dial.ts'
import { ManualClock, settle, testPeer } from '../../../../contract/values.ts'

it('redials a peer after its backoff, even if the system clock is set back', async () => {
  const clock = new ManualClock()
  let dials = 0
  const connect = async (): Promise<never> => {
    dials++
    throw new Error('nobody answers')
  }
  const dialer = new AutoDialer({
    self: testPeer(1),
    connectedPeers: () => [],
    connect,
    clock,
    log: silentLogger.forComponent('test')
  }, 4)
  const announce = async (): Promise<number> => {
    dialer.onAuthor(testPeer(2))
    await settle()
    return dials
  }
  expect(await announce()).toBe(1)
  expect(await announce()).toBe(1)
  await clock.advance(15_000)
  expect(await announce()).toBe(2)
  await clock.advance(-3_600_000)
  expect(await announce()).toBe(3)
  await dialer.stop()
})
