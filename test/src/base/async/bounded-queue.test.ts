import { expect, it } from 'vitest'
import { batches } from '../../../../src/base/async/batches.ts'
import { Channel } from '../../../../src/base/async/bounded-queue.ts'
import { each } from '../../../contract/ipfs-connector.ts'
import { collect } from '../../../contract/values.ts'
import { sleep } from '../../../contract/waiting.ts'

it('Channel yields items in order and blocks the writer at its limit', async () => {
  const channel = new Channel<number>(3)
  let pushed = 0
  const writing = (async () => {
    for (let index = 0; index < 10; index++) {
      await channel.push(index)
      pushed++
    }
    channel.end()
  })()
  await expect.poll(() => pushed).toBe(2)
  expect(channel.full).toBe(true)
  expect(await collect(channel)).toEqual([0, 1, 2, 3, 4, 5, 6, 7, 8, 9])
  await writing
})

it('Channel yields the remaining items before throwing the error', async () => {
  const channel = new Channel<number>(10)
  await channel.push(1)
  channel.end(new Error('broken'))
  const seen: number[] = []
  await expect((async () => {
    for await (const item of channel) seen.push(item)
  })()).rejects.toThrow('broken')
  expect(seen).toEqual([1])
})

it('Channel releases a blocked writer when the reader stops', async () => {
  const channel = new Channel<number>(1)
  const writing = channel.push(1)
  for await (const item of channel) if (item === 1) break
  await writing
  await channel.push(2)
  expect(channel.ended).toBe(true)
})

it('batches() groups the items that arrive while the consumer is busy, up to the limit', async () => {
  let produced = 0
  const source = async function* (): AsyncGenerator<number> {
    for (let index = 0; index < 100; index++) {
      produced++
      yield index
    }
  }
  const groups: number[] = []
  const items: number[] = []
  for await (const group of batches(source(), () => 1, 8)) {
    groups.push(group.length)
    items.push(...group)
    expect(produced - items.length).toBeLessThanOrEqual(9)
    await sleep(1)
  }
  expect(items).toEqual(Array.from({ length: 100 }, (_, index) => index))
  expect(Math.max(...groups)).toBe(8)
})

it('batches() yields the items that precede an error, and closes the source on early exit', async () => {
  const failing = async function* (): AsyncGenerator<number> {
    yield 1
    throw new Error('broken')
  }
  const seen: number[] = []
  await expect((async () => {
    for await (const group of batches(failing(), () => 1, 8)) seen.push(...group)
  })()).rejects.toThrow('broken')
  expect(seen).toEqual([1])
  let ended = false
  const endless = async function* (): AsyncGenerator<number> {
    try {
      for (;;) yield 1
    } finally {
      ended = true
    }
  }
  for await (const group of batches(endless(), () => 1, 2)) if (group.length > 0) break
  await expect.poll(() => ended).toBe(true)
  expect(await collect(batches(each<number>([]), () => 1, 2))).toEqual([])
})

it('batches() lets the consumer exit while the source is waiting for its next item', async () => {
  const channel = new Channel<number>(10)
  await channel.push(1)
  await expect((async () => {
    for await (const group of batches(channel, () => 1, 8)) throw new Error(`cannot store ${group.join()}`)
  })()).rejects.toThrow('cannot store 1')
})
