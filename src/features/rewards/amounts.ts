/**
 * Parses, formats and divides reward amounts. An amount is an integer number of millionths of the payout unit, such as
 * EUR.
 */
import { RewardsError } from './errors.ts'

export const micro = 1_000_000n

/** Formats an amount, such as `0.080000`. Further decimals are cut off. */
export const amountText = (amount: bigint | string | number, decimals = 6): string =>
  `${BigInt(amount) / micro}.${String(BigInt(amount) % micro).padStart(6, '0').slice(0, decimals)}`.replace(/\.$/, '')

/** Parses a decimal amount. Commas are rejected, because `1,000` means a thousand in some locales and one in others. */
export function readAmount (text: string): number {
  const [, whole, part = ''] = /^(\d{1,9})(?:\.(\d{1,6}))?$/.exec(text.trim()) ?? []
  if (whole === undefined) {
    throw new RewardsError(
      `${JSON.stringify(text)} is not a valid amount: use a number such as 10 or 0.08, with up to six decimals`
    )
  }
  return Number(whole + part.padEnd(6, '0'))
}

export const sum = (values: Iterable<bigint>): bigint => [...values].reduce((total, value) => total + value, 0n)

export const ascending = <T extends string | bigint>(one: T, other: T): number =>
  Number(one > other) - Number(one < other)

/**
 * Splits `total` into integer shares proportional to `weights`. Units left over from rounding go to the shares with the
 * largest remainders, with ties broken by name.
 */
export function apportion (total: bigint, weights: ReadonlyMap<string, bigint>): ReadonlyMap<string, bigint> {
  const all = sum(weights.values())
  if (all === 0n) return weights
  const shares = Array.from(weights, ([name, weight]) => ({
    name,
    share: total * weight / all,
    rest: total * weight % all
  }))
    .sort((one, other) => ascending(other.rest, one.rest) || ascending(one.name, other.name))
  const left = total - sum(shares.map(({ share }) => share))
  return new Map(shares.map(({ name, share }, index) => [name, index < left ? share + 1n : share]))
}
