/**
 * Tests the pacing of background replication in a tab: a block is fetched only when the app is idle and the size limit
 * allows it.
 */
import { expect, it } from 'vitest'
import { StorageFullError } from '../../../src/model/blocks/errors.ts'
import { IdleReplication } from '../../../web/ipfs/idle-replication.ts'

it('serves callers in order and stops at the size limit', async () => {
  let stored = 0n
  // The mock store reports one more byte each time its size is read.
  const replication = new IdleReplication(async () => stored++, 3n)
  const order: number[] = []
  const turns = [1, 2, 3, 4, 5].map(async (turn) => {
    await replication.pace()
    order.push(turn)
  })
  const results = await Promise.allSettled(turns)
  expect(order).toEqual([1, 2, 3])
  expect(results.slice(3).map((result) => result.status === 'rejected' && result.reason instanceof StorageFullError))
    .toEqual([true, true])
  // Deleting content frees space again.
  stored = 0n
  await replication.pace()
})

it('pauses replication while the app is making requests, but only for a limited time', async () => {
  const replication = new IdleReplication(async () => 0n)
  let requests = 0
  const timer = setInterval(() => {
    requests++
    replication.noteRequest()
  }, 10)
  replication.noteRequest()
  await replication.pace()
  clearInterval(timer)
  expect(requests).toBeGreaterThan(5)
})

it('rejects when its signal aborts, and does not block the next caller', async () => {
  const replication = new IdleReplication(async () => 0n)
  const reason = new Error('enough')
  await expect(replication.pace({ signal: AbortSignal.abort(reason) })).rejects.toBe(reason)
  await replication.pace()
})
