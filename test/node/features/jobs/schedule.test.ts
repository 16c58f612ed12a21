/** Tests when jobs run: after sleep, after failures, and with a clock that jumps. */
import * as fc from 'fast-check'
import { expect, it } from 'vitest'
import type { StoredJob } from '../../../../node/features/jobs/job-files.ts'
import type { Job } from '../../../../node/features/jobs/job.ts'
import { Schedule } from '../../../../node/features/jobs/schedule.ts'
import { day, hour, minute, testJob, TwoClocks } from './jobs.ts'

function scheduled (jobs: readonly Job[] = [testJob('a')], state: Partial<StoredJob> = {}) {
  const clock = new TwoClocks()
  const world = { isCurrent: true, failing: new Set<string>() }
  const schedule = new Schedule({ clock, isCurrent: () => world.isCurrent }, minute)
  schedule.update(
    jobs.map((job) => ({ ...job, job, lastSuccess: clock.wall, uptimeSinceSuccess: 0, isRunning: false, ...state }))
  )
  /** Runs the server for `ms`. Returns its runs, each with the minute at which it took place. */
  function run (ms: number): string[] {
    const runs: string[] = []
    for (let at = 1; at <= ms / minute; at++) {
      clock.pass(minute)
      schedule.advance()
      const job = schedule.next()
      if (job === undefined) continue
      schedule.begin(job.id)
      schedule.end(world.failing.has(job.id) ? { error: 'no disk' } : {})
      runs.push(`${job.id} ${at}`)
    }
    return runs
  }
  return { clock, world, schedule, run }
}

it('repeats each job at its interval, and runs a publish before a backup that is due with it', () => {
  const { run } = scheduled([
    testJob('a', { interval: 2 * hour }),
    testJob('p', { kind: 'publish', interval: 2 * hour })
  ])
  expect(run(5 * hour)).toEqual(['p 120', 'a 121', 'p 240', 'a 241'])
})

it('starts no job while another one runs', () => {
  const { schedule, run } = scheduled([testJob('a'), testJob('b')])
  schedule.begin('a')
  expect(run(2 * day)).toEqual([])
  schedule.end({})
  expect(run(hour)).toEqual(['b 1'])
})

it.each([['stops', 0], ['runs', 10 * day]])('runs once after a sleep in which the monotonic clock %s', (_, slept) => {
  const { clock, schedule, run } = scheduled()
  run(hour)
  clock.wall += 10 * day
  clock.steady += slept
  expect(run(minute)).toEqual([])
  expect(schedule.list()[0]?.uptimeSinceSuccess).toBe(hour + minute)
  expect(run(10 * hour)).toEqual(['a 1'])
})

it('waits for the pinset after a start and after a wake-up, but for at most 10 minutes', () => {
  const { clock, world, run } = scheduled(undefined, { lastSuccess: 0 })
  world.isCurrent = false
  expect(run(5 * minute)).toEqual([])
  world.isCurrent = true
  expect(run(hour)).toEqual(['a 1'])
  world.isCurrent = false
  clock.wall += day
  expect(run(hour)).toEqual(['a 11'])
})

it('runs on a laptop that is cut off, and awake for only a few minutes at a time', () => {
  const { clock, world, run } = scheduled(undefined, { lastSuccess: 0 })
  world.isCurrent = false
  expect(run(6 * minute)).toEqual([])
  clock.wall += hour
  expect(run(6 * minute)).toEqual(['a 4'])
})

it('retries with a backoff of up to an hour, which a success resets', () => {
  const { world, schedule, run } = scheduled(undefined, { lastSuccess: 0, uptimeSinceSuccess: day })
  world.failing.add('a')
  expect(run(184 * minute)).toEqual([1, 2, 4, 8, 16, 32, 64, 124, 184].map((at) => `a ${at}`))
  expect(schedule.list()).toMatchObject([{ lastError: 'no disk', uptimeSinceSuccess: day + 184 * minute }])
  world.failing.clear()
  expect(run(hour)).toEqual(['a 60'])
  expect(schedule.list()).toMatchObject([{ lastError: undefined, uptimeSinceSuccess: 0 }])
  world.failing.add('a')
  expect(run(day + 3 * minute)).toEqual(['a 1440', 'a 1441', 'a 1443'])
})

it('lets no job starve behind one that is always due', () => {
  const { run } = scheduled([testJob('p', { kind: 'publish', interval: 1000 }), testJob('a', { interval: 3 * minute })])
  expect(run(4 * minute)).toEqual(['p 1', 'p 2', 'p 3', 'a 4'])
})

it('keeps the interval after the clock was set back by a year', () => {
  const { clock, run } = scheduled()
  clock.wall -= 365 * day
  expect(run(2 * day)).toEqual(['a 60', 'a 1500'])
})

it('is not stopped by any jumps of the clock', async () => {
  const jumps = fc.array(fc.integer({ min: -400, max: 400 }), { minLength: 1, maxLength: 30 })
  await fc.assert(
    fc.property(jumps, fc.constantFrom(hour, day), (steps, unit) => {
      const { clock, schedule, run } = scheduled([testJob('a', { interval: 4 * hour })])
      const correct = clock.wall
      for (let round = 0; round < 144; round++) {
        clock.wall = correct + clock.steady + (steps[round % steps.length] ?? 0) * unit
        run(10 * minute)
        expect(schedule.list()[0]?.uptimeSinceSuccess).toBeLessThan(4 * hour + 5 * minute)
      }
    }),
    { seed: 1, numRuns: 50 }
  )
})

it('runs at most twice an hour if the clock alternates between two times', () => {
  const { clock, run } = scheduled()
  let runs = 0
  for (let round = 0; round < 60; round++) {
    clock.wall += (round % 2 === 0 ? 1 : -1) * 365 * day
    runs += run(5 * minute).length
  }
  expect(runs).toBeGreaterThan(0)
  expect(runs).toBeLessThanOrEqual(10)
})
