/** Computes the detection rates and pay that sampling theory predicts. */

/** Returns the binomial distribution: element `k` is the probability of exactly `k` hits. */
export function binomial (trials: number, chance: number): readonly number[] {
  let ways = 0
  return Array.from({ length: trials + 1 }, (_, hits) => {
    if (chance === 0 || chance === 1) return Number(hits === chance * trials)
    if (hits > 0) ways += Math.log((trials - hits + 1) / hits)
    return Math.exp(ways + hits * Math.log(chance) + (trials - hits) * Math.log1p(-chance))
  })
}

const total = (values: readonly number[]): number => values.reduce((sum, value) => sum + value, 0)

/** Returns true if `hits` lies in the two-sided binomial interval at significance level `risk`. */
export function isWithin (hits: number, trials: number, chance: number, risk: number): boolean {
  const chances = binomial(trials, chance)
  return Math.min(total(chances.slice(0, hits + 1)), total(chances.slice(hits))) >= risk / 2
}

export const chanceSeen = (lost: number, challenges: number): number => 1 - (1 - lost) ** challenges

/**
 * Returns the expected fraction of full pay for a peer that has lost the fraction `lost` of its content. Assumes that
 * the median result of three auditors counts, and that `missFactor` is 10.
 */
export function expectedPay (lost: number, slots: number): number {
  const chances = binomial(slots, lost)
  const medianBelow = (misses: number): number => {
    const one = total(chances.slice(0, misses))
    return one ** 2 * (3 - 2 * one)
  }
  return total(
    chances.map((_, misses) =>
      (medianBelow(misses + 1) - medianBelow(misses)) * (1 - misses / slots) * Math.max(0, 1 - 10 * misses / slots)
    )
  )
}
