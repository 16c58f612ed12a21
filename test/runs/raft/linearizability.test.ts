import * as fc from 'fast-check'
import { expect, it } from 'vitest'
import { isLinearizable, type Operation } from './linearizability.ts'

const write = (value: string, begin: number, end = Infinity): Operation => ({ kind: 'write', value, begin, end })
const read = (value: string, begin: number, end: number): Operation => ({ kind: 'read', value, begin, end })

it.each([
  ['a stale read', false, [write('a', 0, 1), write('b', 2, 3), read('a', 4, 5)]],
  ['a lost write', false, [write('a', 0, 1), read('', 2, 3)]],
  ['a read of a value that is written later', false, [read('a', 0, 1), write('a', 2, 3)]],
  ['a read that returns an older value than an earlier read', false, [
    write('a', 0, 9),
    read('a', 1, 2),
    read('', 3, 4)
  ]],
  ['a failed write that is applied twice', false, [write('a', 0), read('a', 1, 2), write('b', 3, 4), read('a', 5, 6)]],
  ['a failed write that is applied late', true, [write('a', 0), write('b', 1, 2), read('b', 3, 4), read('a', 5, 6)]],
  ['a failed write that is never applied', true, [write('a', 0), read('', 1, 2)]],
  ['writes that overlap', true, [write('a', 0, 3), write('b', 1, 4), read('a', 5, 6)]]
])('checks a history with %s (linearizable: %s)', (_, expected, history) => {
  expect(isLinearizable(history)).toBe(expected)
})

it('gives the same result as a brute-force search over all orders', async () => {
  const fits = (left: readonly Operation[], value: string): boolean =>
    left.length === 0
    || left.some((next) =>
      left.every(({ end }) => next.begin <= end) && (next.kind === 'write' || next.value === value)
      && fits(left.filter((other) => other !== next), next.value)
    )
  const operation = fc.tuple(fc.nat(2), fc.constantFrom('', 'a', 'b'), fc.nat(10), fc.nat(4)).map((
    [kind, value, begin, time]
  ) => kind === 0 ? write(value, begin) : (kind === 1 ? write : read)(value, begin, begin + time))
  await fc.assert(
    fc.property(fc.array(operation, { maxLength: 7 }), (history) => isLinearizable(history) === fits(history, '')),
    { seed: 1, numRuns: 3000 }
  )
})
