import { expect, onTestFinished, test, vi } from 'vitest'
import { errorText, systemClock } from '../../../src/base/component.ts'
import { ProgressWatch } from '../../../src/content/ipfs/progress-watch.ts'
import { testCid } from '../../contract/values.ts'

test('errorText returns a non-empty message for every error', () => {
  const refused = ['::1', '127.0.0.1'].map((host) => new Error(`connect ECONNREFUSED ${host}:5001`))
  expect([new AggregateError(refused), new AggregateError([]), new TypeError(), '', undefined].map(errorText)).toEqual([
    'connect ECONNREFUSED ::1:5001; connect ECONNREFUSED 127.0.0.1:5001',
    'AggregateError',
    'TypeError',
    'unknown error',
    'undefined'
  ])
})

const year = 365 * 86_400_000

test('a one-year timer does not fire immediately', async () => {
  vi.useFakeTimers()
  onTestFinished(() => {
    vi.useRealTimers()
  })
  let woken = false
  void systemClock.sleep(year).then(() => {
    woken = true
  })
  const watch = new ProgressWatch(testCid(1), year)
  // Advance synchronously. Test files share their globals, so a periodic task of another file could otherwise move to
  // the fake clock, and run for 20 days.
  vi.advanceTimersByTime(20 * 86_400_000)
  await vi.advanceTimersByTimeAsync(0)
  expect([woken, watch.signal.aborted]).toEqual([false, false])
  watch.clear()
})
