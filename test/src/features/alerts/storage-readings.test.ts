/** Tests that watching the storage of many servers takes few requests. */
import { expect, it, vi } from 'vitest'
import { StorageReadings } from '../../../../src/features/alerts/storage-readings.ts'
import { ManualClock } from '../../../contract/values.ts'
import { alpha } from '../../api/memory-cluster.ts'

const stat = { repoSize: 0n, storageMax: 10n ** 12n }

it('asks a few servers at a time, the fullest first, and again only when their free space has moved', async () => {
  const request = vi.fn(async () => stat)
  const readings = new StorageReadings(new ManualClock(), request)
  const announced = new Map(Array.from({ length: 100 }, (_, at) => [String(at), { id: alpha, free: 1e12 - at }]))
  await readings.update(announced, {})
  expect([request.mock.calls.length, readings.get('99'), readings.get('0')]).toEqual([8, stat, undefined])
  for (let round = 0; round < 50; round++) await readings.update(announced, {})
  expect(request).toHaveBeenCalledTimes(100)

  announced.set('0', { id: alpha, free: 0.995e12 }).set('1', { id: alpha, free: 0.98e12 }).delete('2')
  await readings.update(announced, {})
  expect([request.mock.calls.length, readings.get('2')]).toEqual([101, undefined])
})

it('repeats a failed request after a delay', async () => {
  const [clock, request] = [new ManualClock(), vi.fn(async () => stat).mockRejectedValueOnce(new Error('timed out'))]
  const readings = new StorageReadings(clock, request)
  const results = []
  for (const minutes of [0, 1, 10]) {
    await clock.advance(minutes * 60_000)
    await readings.update(new Map([['a', { id: alpha, free: 1e12 }]]), {})
    results.push(readings.get('a'))
  }
  expect(results).toEqual(['failed', 'failed', stat])
})
