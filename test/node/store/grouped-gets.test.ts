import { setImmediate as turn } from 'node:timers/promises'
import { expect, onTestFinished, test, vi } from 'vitest'
import { GroupedGets } from '../../../node/store/grouped-gets.ts'

const numbers = (count: number): readonly number[] => Array.from({ length: count }, (_, index) => index)

/**
 * Creates a GroupedGets for testing. Each value that it returns says whether the key was read synchronously or in a
 * batch. The keys of each batch are recorded in `batches`.
 */
function setup (onRead: () => void = () => {}) {
  const batches: number[][] = []
  const gets = new GroupedGets<number, string>((key) => {
    onRead()
    return `${key} at once`
  }, async (keys) => {
    batches.push(keys)
    return keys.map((key) => `${key} by a thread`)
  })
  return { batches, gets, all: async (count: number) => await Promise.all(numbers(count).map((key) => gets.get(key))) }
}

test('reads a few keys synchronously, and many concurrent keys in one batch on a worker thread', async () => {
  const { batches, all } = setup()
  expect(await all(3)).toEqual(['0 at once', '1 at once', '2 at once'])
  expect(batches).toEqual([])
  expect(await all(100)).toEqual(numbers(100).map((key) => `${key} by a thread`))
  expect(batches).toEqual([numbers(100)])
})

test('defers the first read of an iteration only if the previous iteration had several reads', async () => {
  let reads = 0
  const { gets, all } = setup(() => reads++)
  const isImmediate = async (): Promise<boolean> => {
    const before = reads
    const reading = gets.get(0)
    const result = reads > before
    await Promise.all([reading, turn()])
    return result
  }
  expect(await isImmediate()).toBe(true)
  await all(3)
  expect(await isImmediate()).toBe(false)
  expect(await isImmediate()).toBe(true)
})

test('moves all reads to worker threads while the disk is slow', async () => {
  vi.useFakeTimers({ toFake: ['performance', 'setTimeout'] })
  onTestFinished(() => {
    vi.useRealTimers()
  })
  let duration = 2
  const { all } = setup(() => {
    vi.advanceTimersByTime(duration)
  })
  expect((await all(12)).slice(9)).toEqual(['9 at once', '10 by a thread', '11 by a thread'])
  await turn()
  expect(await all(2)).toEqual(['0 by a thread', '1 by a thread'])
  duration = 0
  vi.advanceTimersByTime(1000)
  expect(await all(2)).toEqual(['0 at once', '1 at once'])
})

test('a failed read affects only the key or the batch that was being read', async () => {
  const gets = new GroupedGets<number, number>((key) => {
    if (key === 2) throw new Error('no')
    return key
  }, async () => {
    throw new Error('no')
  })
  const settled = async (count: number) =>
    (await Promise.allSettled(numbers(count).map((key) => gets.get(key)))).map(({ status }) => status)
  expect(await settled(4)).toEqual(['fulfilled', 'fulfilled', 'rejected', 'fulfilled'])
  expect(new Set(await settled(100))).toEqual(new Set(['rejected']))
  expect(await gets.get(1)).toBe(1)
})
