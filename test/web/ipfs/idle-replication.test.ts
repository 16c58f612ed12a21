/** When a tab may fetch the next block of what others pinned. */
import { expect, it } from 'vitest'
import { StorageFullError } from '../../../src/ipfs/errors.ts'
import { Copying } from '../../../web/ipfs/idle-replication.ts'

it('goes on in turn, and stops where enough is stored', async () => {
  let stored = 0n
  // Each turn brings a byte.
  const copying = new Copying(async () => stored++, 3n)
  const order: number[] = []
  const turns = [1, 2, 3, 4, 5].map(async (turn) => {
    await copying.pace()
    order.push(turn)
  })
  const results = await Promise.allSettled(turns)
  expect(order).toEqual([1, 2, 3])
  expect(results.slice(3).map((result) => result.status === 'rejected' && result.reason instanceof StorageFullError))
    .toEqual([true, true])
  // What was removed makes room again.
  stored = 0n
  await copying.pace()
})

it('waits for an app that asks, though not for ever', async () => {
  const copying = new Copying(async () => 0n)
  let asked = 0
  const asking = setInterval(() => {
    asked++
    copying.asked()
  }, 10)
  copying.asked()
  await copying.pace()
  clearInterval(asking)
  expect(asked).toBeGreaterThan(5)
})

it('ends with its signal, and lets the next one go on', async () => {
  const copying = new Copying(async () => 0n)
  const reason = new Error('enough')
  await expect(copying.pace({ signal: AbortSignal.abort(reason) })).rejects.toBe(reason)
  await copying.pace()
})
