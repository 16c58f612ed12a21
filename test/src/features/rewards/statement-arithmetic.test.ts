/** Tests the arithmetic and the calendar of statements. */
import { expect, it } from 'vitest'
import { amountText, sum } from '../../../../src/features/rewards/amounts.ts'
import { readTerms } from '../../../../src/features/rewards/policy.ts'
import { merkleTreeOf } from '../../../../src/features/rewards/settle/payout.ts'
import { verifyPayout } from '../../../../src/features/rewards/settle/verify-payout.ts'
import {
  carriedBy,
  lastEpochOf,
  type Line,
  monthOf,
  statementLines
} from '../../../../src/features/rewards/statements/arithmetic.ts'
import { seededRandom } from '../../../doubles/random.ts'
import { idOfKey, keyNamed } from './values.ts'

it('makes consecutive statements and the carry add up to the sum of the epochs, for every address', () => {
  const operators = ['a:1', 'a:2', 'a:3', 'a:4']
  for (let seed = 1; seed <= 100; seed++) {
    const random = seededRandom(seed)
    const below = (limit: number): number => Math.floor(random() * limit)
    // Sums of the largest amounts exceed what a double holds exactly.
    const amountOf = (): bigint => BigInt(below(10 ** below(10))) * (seed % 2 === 0 ? 1n : 9_000_001n)
    const owed = new Map(operators.map((operator) => [operator, 0n]))
    let lines: readonly Line[] = []
    for (let statement = 0; statement < 6; statement++) {
      const terms = { decimals: below(7), minimumMicro: below(10 ** below(10)) }
      const withheld = new Set(operators.filter(() => random() < 0.2))
      const epochs = Array.from(
        { length: below(32) },
        () => new Map(operators.filter(() => random() < 0.6).map((operator) => [operator, amountOf()]))
      )
      lines = statementLines(terms, carriedBy(lines), epochs, withheld)
      for (const operator of operators) {
        const { amount = 0n, carried = 0n } = lines.find((line) => line.operator === operator) ?? {}
        const total = (owed.get(operator) ?? 0n) + sum(epochs.map((epoch) => epoch.get(operator) ?? 0n))
        owed.set(operator, total - amount)
        const payable = BigInt(amountText(total, terms.decimals).replace('.', '') + '0'.repeat(6 - terms.decimals))
        const expected = withheld.has(operator) || payable < terms.minimumMicro ? 0n : payable
        expect([amount, carried], `seed ${seed}`).toEqual([expected, total - expected])
      }
    }
  }
})

it('pays an amount that equals the minimum, but not one that is rounded below it', () => {
  const amounts = new Map([['a:1', 5_000_000n], ['a:2', 4_999_999n]])
  const paid = (minimumMicro: number): bigint[] =>
    statementLines({ decimals: 2, minimumMicro }, amounts, [], new Set()).map(({ amount }) => amount)
  expect([paid(5_000_000), paid(4_995_000)]).toEqual([[5_000_000n, 0n], [5_000_000n, 0n]])
})

it.each([0, 13])('assigns each epoch to the month in which it begins, if days start at hour %i', (hour) => {
  const calendar = { start: Date.UTC(2027, 11, 1, hour), slots: 32, slotSeconds: 2700 }
  expect(['2027-12', '2028-01', '2028-02'].map((month) => lastEpochOf(calendar, month))).toEqual([30, 61, 90])
  expect([30, 31].map((epoch) => monthOf(calendar, epoch))).toEqual(['2027-12', '2028-01'])
})

it("rounds to the currency's minor unit by default, and needs version 2 of the rules", async () => {
  const payer = idOfKey(await keyNamed('payer'))
  const given = { rateMicroPerTiB: 1, poolMicro: 1, start: 0, statements: {} }
  expect(
    ['EUR', 'jpy', 'KWD', 'ETH'].map((unit) => readTerms({ ...given, unit, rules: 2 }, payer).statements?.decimals)
  )
    .toEqual([2, 0, 3, 6])
  expect(() => readTerms({ ...given, unit: 'EUR' }, payer)).toThrow('the key statements needs version 2')
})

it('rejects a Merkle file whose root also covers a payment that is not listed', async () => {
  const tree = merkleTreeOf(
    1,
    ['1', '2', '3'].map((digit) => ({ operator: `eth:0x${digit.repeat(40)}`, amountMicro: digit }))
  )
  expect(await verifyPayout({ epoch: 1, ...tree })).toContain('rebuild this root')
  for (const claims of [tree.claims.slice(1), []]) {
    await expect(verifyPayout({ epoch: 1, ...tree, claims })).rejects.toThrow('does not match the Merkle root')
  }
  const claims = tree.claims.map((claim) => ({ ...claim, proof: claim.proof.slice(1) }))
  await expect(verifyPayout({ epoch: 1, ...tree, claims })).rejects.toThrow('the proof for 0x1111')
})
