import { expect, it } from 'vitest'
import { Backoff, backoffTime } from '../../../../src/base/async/backoff.ts'

it('doubles the delay after each consecutive failure, up to a limit', () => {
  expect([1, 2, 3, 4, 5, 5000].map((failures) => backoffTime(failures, 100, 1000))).toEqual([
    100,
    200,
    400,
    800,
    1000,
    1000
  ])
})

it('counts failures per key and resets them on success', () => {
  let now = 1_000_000
  const backoff = new Backoff({ now: () => now }, 100, 1000)
  const isWaitingAfter = (ms: number): boolean => {
    now += ms
    return backoff.isWaiting('one')
  }
  expect(backoff.isWaiting('one')).toBe(false)
  backoff.failed('one')
  expect([backoff.isWaiting('other'), isWaitingAfter(99), isWaitingAfter(1)]).toEqual([false, true, false])
  backoff.failed('one')
  expect([isWaitingAfter(199), isWaitingAfter(1)]).toEqual([true, false])
  backoff.succeeded('one')
  backoff.failed('one')
  expect([isWaitingAfter(99), isWaitingAfter(1)]).toEqual([true, false])
  backoff.failed('one')
  backoff.clear()
  expect(backoff.isWaiting('one')).toBe(false)
})
