import { expect, onTestFinished, test } from 'vitest'
import { Aging } from './aging.ts'
import { schedule } from './faults.ts'

test('a cluster keeps its files through a year of faults, and nothing grows without a reason', async () => {
  const aging = new Aging({ name: 'one-year', seed: 3, months: schedule(1, 3) })
  onTestFinished(async () => await aging.cluster.remove())
  await expect(aging.run()).resolves.toBeUndefined()
}, 1_800_000)
