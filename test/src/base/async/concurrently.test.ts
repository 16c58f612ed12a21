import { describe, expect, it } from 'vitest'
import { forEachConcurrently, mapConcurrently } from '../../../../src/base/async/concurrently.ts'
import { collect, settle } from '../../../contract/values.ts'

/** Creates tasks that finish only when `end` is called. */
function work (): {
  readonly run: (item: string) => Promise<string>,
  readonly begun: string[],
  readonly end: (item: string, error?: Error) => Promise<void>
} {
  const running = new Map<string, PromiseWithResolvers<string>>()
  const begun: string[] = []
  return {
    begun,
    run: async (item) => {
      begun.push(item)
      const task = Promise.withResolvers<string>()
      running.set(item, task)
      return await task.promise
    },
    end: async (item, error) => {
      if (error === undefined) running.get(item)?.resolve(item.toUpperCase())
      else running.get(item)?.reject(error)
      await settle()
    }
  }
}

describe('mapConcurrently', () => {
  it('yields outcomes in input order with limited concurrency', async () => {
    const { run, begun, end } = work()
    const all = collect(mapConcurrently(['a', 'b', 'c'], 2, run))
    await settle()
    expect(begun).toEqual(['a', 'b'])
    await end('b', new Error('b is broken'))
    expect(begun).toEqual(['a', 'b'])
    await end('a')
    expect(begun).toEqual(['a', 'b', 'c'])
    await end('c')
    expect(await all).toEqual([
      { item: 'a', value: 'A' },
      { item: 'b', error: new Error('b is broken') },
      { item: 'c', value: 'C' }
    ])
  })

  it('yields outcomes in completion order if that order is requested', async () => {
    const { run, end } = work()
    const found: string[] = []
    const all = (async () => {
      for await (const { item } of mapConcurrently(['a', 'b', 'c'], 2, run, 'completion')) found.push(item)
    })()
    await settle()
    await end('b')
    expect(found).toEqual(['b'])
    await end('c')
    expect(found).toEqual(['b', 'c'])
    await end('a')
    await all
    expect(found).toEqual(['b', 'c', 'a'])
  })
})

it('forEachConcurrently processes all items within the limit and rejects with the first failure', async () => {
  const { run, begun, end } = work()
  const source = async function* (): AsyncGenerator<string> {
    yield* ['a', 'b', 'c', 'd']
  }
  const ended = expect(forEachConcurrently(source(), 2, async (item) => {
    await run(item)
  })).rejects.toThrow('b is broken')
  await settle()
  expect(begun).toEqual(['a', 'b'])
  await end('a')
  expect(begun).toEqual(['a', 'b', 'c'])
  await end('b', new Error('b is broken'))
  await ended
  await forEachConcurrently(['e', 'f'], 5, async (item) => {
    begun.push(item)
  })
  expect(begun).toEqual(['a', 'b', 'c', 'e', 'f'])
})
