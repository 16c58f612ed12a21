import { expect, it } from 'vitest'
import { simulateWithdrawal } from './withdrawal.ts'

const [first = 1, last = 3] = process.env['WITHDRAWAL_SEEDS']?.split('-').map(Number) ?? []

const seeds = Array.from({ length: last - first + 1 }, (_, index) => first + index)

it.for(seeds)('no server serves what is withdrawn, until it is shared again (seed %i)', async (seed) => {
  const { failures, trace } = await simulateWithdrawal(seed, false)
  expect(failures, trace).toEqual([])
})

it.for(seeds)('a server without withdrawals does not change that (seed %i)', async (seed) => {
  const { failures, trace } = await simulateWithdrawal(seed, true)
  expect(failures, trace).toEqual([])
})
