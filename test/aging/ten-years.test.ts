import { expect, onTestFinished, test } from 'vitest'
import { Aging } from './aging.ts'
import { schedule } from './faults.ts'

test('a cluster keeps its files through ten years of faults, and nothing grows without a reason', async () => {
  const aging = new Aging({ name: 'ten-years', seed: 1, months: schedule(10, 1) })
  onTestFinished(async () => await aging.cluster.remove())
  await expect(aging.run()).resolves.toBeUndefined()
}, 10_800_000)
