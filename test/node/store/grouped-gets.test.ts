import { setImmediate as turn } from 'node:timers/promises'
import { expect, onTestFinished, test, vi } from 'vitest'
import { GroupedGets } from '../../../node/store/grouped-gets.ts'

const numbers = (count: number): readonly number[] => Array.from({ length: count }, (_, index) => index)

/** Says who read each value; reads of many are in `asked`. */
function setup (onRead: () => void = () => {}) {
  const asked: number[][] = []
  const gets = new GroupedGets<number, string>((key) => {
    onRead()
    return `${key} at once`
  }, async (keys) => {
    asked.push(keys)
    return keys.map((key) => `${key} by a thread`)
  })
  return { asked, gets, all: async (count: number) => await Promise.all(numbers(count).map((key) => gets.get(key))) }
}

test('a few look-ups are made at once, many that come together by one thread', async () => {
  const { asked, all } = setup()
  expect(await all(3)).toEqual(['0 at once', '1 at once', '2 at once'])
  expect(asked).toEqual([])
  expect(await all(100)).toEqual(['0 at once', ...numbers(100).slice(1).map((key) => `${key} by a thread`)])
  expect(asked).toEqual([numbers(100).slice(1)])
})

test('while the disk is slow, threads wait for it', async () => {
  vi.useFakeTimers({ toFake: ['performance', 'setTimeout'] })
  onTestFinished(() => {
    vi.useRealTimers()
  })
  let duration = 2
  const { all } = setup(() => {
    vi.advanceTimersByTime(duration)
  })
  expect(await all(1)).toEqual(['0 at once'])
  await turn()
  expect(await all(2)).toEqual(['0 by a thread', '1 by a thread'])
  duration = 0
  vi.advanceTimersByTime(1000)
  expect(await all(2)).toEqual(['0 at once', '1 at once'])
})

test('a failure is that of its group alone', async () => {
  const gets = new GroupedGets<number, number>((key) => {
    if (key === 2) throw new Error('no')
    return key
  }, async () => {
    throw new Error('no')
  })
  const settled = async (count: number) =>
    (await Promise.allSettled(numbers(count).map((key) => gets.get(key)))).map(({ status }) => status)
  expect(await settled(4)).toEqual(['fulfilled', 'fulfilled', 'rejected', 'fulfilled'])
  expect(new Set((await settled(100)).slice(1))).toEqual(new Set(['rejected']))
  expect(await gets.get(1)).toBe(1)
})
