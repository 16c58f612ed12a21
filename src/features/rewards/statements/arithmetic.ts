/** The arithmetic of a statement. It is pure, and uses only integers. */
import { ascending } from '../amounts.ts'
import { beginOf, type Calendar, epochAt } from '../policy.ts'

/** Maps payout addresses to amounts, in millionths of the unit. */
export type Amounts = ReadonlyMap<string, bigint>

export interface Line {
  readonly operator: string
  readonly earned: bigint
  readonly amount: bigint
  readonly carried: bigint
}

/**
 * Adds the earnings of the epochs to the amounts brought forward, and splits each address's total into an amount to pay
 * and a rest to carry forward. Addresses without any amount are left out.
 */
export function statementLines (
  { decimals, minimumMicro }: { readonly decimals: number, readonly minimumMicro: number },
  brought: Amounts,
  epochs: readonly Amounts[],
  withheld: ReadonlySet<string>
): readonly Line[] {
  const minorUnit = 10n ** BigInt(6 - decimals)
  const earnings = new Map(Array.from(brought.keys(), (operator) => [operator, 0n]))
  for (const amounts of epochs) {
    for (const [operator, amount] of amounts) earnings.set(operator, (earnings.get(operator) ?? 0n) + amount)
  }
  return [...earnings].flatMap(([operator, earned]) => {
    const total = (brought.get(operator) ?? 0n) + earned
    const rounded = total - total % minorUnit
    const amount = withheld.has(operator) || rounded < BigInt(minimumMicro) ? 0n : rounded
    return total === 0n ? [] : { operator, earned, amount, carried: total - amount }
  }).sort((one, other) => ascending(one.operator, other.operator))
}

export const carriedBy = (lines: readonly Line[]): Amounts =>
  new Map(lines.map(({ operator, carried }) => [operator, carried]))

/** Returns the month in which an epoch begins, in UTC. An epoch belongs to that month. */
export const monthOf = (calendar: Calendar, epoch: number): string =>
  new Date(beginOf(calendar, epoch)).toISOString().slice(0, 7)

/** Returns the last epoch that begins before a month such as `2027-01` ends. */
export const lastEpochOf = (calendar: Calendar, month: string): number =>
  epochAt(calendar, Date.UTC(Number(month.slice(0, 4)), Number(month.slice(5))) - 1)
