/** Compares the simulation's clock with ManualClock, whose order it must keep. */
import { expect, it } from 'vitest'
import { ManualClock } from '../contract/values.ts'
import { RandomSource } from './simulation/scenario.ts'
import { SimClock } from './simulation/sim-clock.ts'

/** Runs tasks that sleep, cancel each other and continue after many promise callbacks. Returns the events in order. */
async function eventsOn (clock: ManualClock | SimClock): Promise<string[]> {
  const dice = new RandomSource(1)
  const events: string[] = []
  const stops = Array.from({ length: 40 }, () => new AbortController())
  const tasks = stops.map(async (_, task) => {
    for (let round = 0; round < 10; round++) {
      const stop = stops[task] = new AbortController()
      const result = await clock.sleep(dice.below(20), stop).then(() => 'woke', () => 'aborted')
      for (let left = dice.below(100); left > 0; left--) await Promise.resolve()
      events.push(`${clock.now()} ${task} ${result}`)
      if (dice.chance(0.3)) dice.of(stops).abort()
    }
  })
  for (const ms of [0, 7, 30, 200]) {
    await clock.advance(ms)
    events.push(`${clock.now()} advanced`)
  }
  await Promise.all(tasks)
  return events
}

it('wakes and cancels sleeps in the same order as ManualClock', async () => {
  expect(await eventsOn(new SimClock())).toEqual(await eventsOn(new ManualClock()))
})
