/** Performance goals, each evaluated from pinswarm's measurement and that of the server it is compared with. */

/** Evaluates a goal. `size` is the number of pins used in the measurement. */
export type Goal = (ours: number | undefined, other: number | undefined, size: number) => Verdict

export interface Verdict {
  /** The goal as printed. Empty if there is no goal for this size. */
  readonly text: string
  /** Undefined if the values needed to evaluate the goal are missing. */
  readonly met?: boolean | undefined
  /** True if the stretch goal, printed in parentheses, was also met. */
  readonly further?: boolean | undefined
}

const none: Verdict = { text: '' }

/** Requires at least `times` the other server's value. `further` is the stretch goal. */
export const atLeast = (times: number, further?: number): Goal => (ours, other) => {
  const text = `≥ ${times}×${further === undefined ? '' : ` (${further}×)`}`
  if (ours === undefined || other === undefined) return { text }
  return { text, met: ours / other >= times, further: further === undefined ? undefined : ours / other >= further }
}

/** Requires at most this fraction of the other server's value. */
export const atMost = (part: number, further?: number): Goal => (ours, other) => {
  const text = `≤ ${part}×${further === undefined ? '' : ` (${further}×)`}`
  if (ours === undefined || other === undefined) return { text }
  return { text, met: ours / other <= part, further: further === undefined ? undefined : ours / other <= further }
}

/** Requires at most `limit`, regardless of the other server's value. */
export const within = (limit: number, unit: string): Goal => (ours) => ({
  text: `≤ ${limit} ${unit}`,
  met: ours === undefined ? undefined : ours <= limit
})
export const reaching = (limit: number, unit: string): Goal => (ours) => ({
  text: `≥ ${limit} ${unit}`,
  met: ours === undefined ? undefined : ours >= limit
})

/** Requires both goals to be met. */
export const both = (one: Goal, two: Goal): Goal => (ours, other, size) => {
  const [a, b] = [one(ours, other, size), two(ours, other, size)]
  return {
    text: [a.text, b.text].filter((text) => text !== '').join(', '),
    met: a.met === undefined ? b.met : b.met === undefined ? a.met : a.met && b.met,
    further: a.further
  }
}

/** Selects a goal by number of pins. Other sizes have no goal. */
export const bySize = (goals: Readonly<Record<number, Goal>>): Goal => (ours, other, size) =>
  goals[size]?.(ours, other, size) ?? none

/**
 * Applies the goal `mine` to pinswarm's value and `theirs` to the other server's value. Used for sync time, which
 * depends on the peer being synced from.
 */
export const each = (mine: Goal, theirs: Goal): Goal => (ours, other, size) => {
  const [a, b] = [mine(ours, undefined, size), theirs(other, undefined, size)]
  if (a.text === '' && b.text === '') return none
  const judged = [a.met, b.met].filter((met) => met !== undefined)
  return { text: `${a.text} | ${b.text}`, met: judged.length === 0 ? undefined : judged.every(Boolean) }
}
