/**
 * Checks that each cheating strategy is detected, and paid, at the predicted rate. This is a short version of `npm run
 * lab:cheats`.
 */
import { expect, it } from 'vitest'
import { cheats, decliningLate, losing, lostShare, measure } from '../../../runs/rewards/cheats.ts'
import { isWithin } from '../../../runs/rewards/law.ts'

it.each(cheats)('$name', { timeout: 60_000 }, async (cheat) => {
  const { seen, pay } = await measure(cheat, 1, 1)
  expect(seen).toBe(cheat.predicted.seen)
  if (cheat.name === 'answers late') expect(pay).toBeLessThan(0.2)
  else expect(pay).toBeCloseTo(cheat.predicted.pay, 9)
})

it('detects a loss of 5 % of the blocks at the rate that sampling theory predicts', { timeout: 120_000 }, async () => {
  const [percent, days] = [5, 10]
  const { seen, asked, missed } = await measure(losing(percent), days, percent)
  expect(asked).toBe(96 * days)
  expect(missed).toSatisfy((hits: number) => isWithin(hits, asked, lostShare(percent), 1e-5))
  expect(seen).toSatisfy((hits: number) => isWithin(hits, days, losing(percent).predicted.seen, 1e-5))
})

it.each([1, 2, 3])('declining a lost file when challenged earns no more than honesty, seed %i', async (seed) => {
  const { pay, missed } = await measure(decliningLate, 1, seed)
  expect(missed).toBeGreaterThan(0)
  expect(pay).toBeLessThanOrEqual(1)
}, 60_000)
