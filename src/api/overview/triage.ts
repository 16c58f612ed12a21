/** Reduces a list with an entry per machine to the counts by state, and the entries that need attention. */
import { formatCount } from './format.ts'

export { isLarge } from '../../features/alerts/groups.ts'

export interface Criteria<T> {
  /** Returns a state that can follow a count, such as `offline`. */
  readonly stateOf: (entry: T) => string
  /** The states that need attention, most urgent first. */
  readonly urgent: readonly string[]
  /** Selects the entries that come first, whatever their state. */
  readonly isCritical?: (entry: T) => boolean
}

export interface Triage<T> {
  /** The entries of each state. The most common state comes first. */
  readonly states: ReadonlyMap<string, readonly T[]>
  /** The entries that need attention, most urgent first. Equally urgent entries keep their order. */
  readonly attention: readonly T[]
}

export function triage<T> (all: readonly T[], { stateOf, urgent, isCritical }: Criteria<T>): Triage<T> {
  const states = new Map([...Map.groupBy(all, stateOf)].sort(([, one], [, other]) => other.length - one.length))
  const critical = isCritical === undefined ? [] : all.filter(isCritical)
  return { states, attention: [...new Set([...critical, ...urgent.flatMap((state) => states.get(state) ?? [])])] }
}

/** Returns a state in the form that follows `count`. The states that are nouns, such as `readers`, all end in -ers. */
export const stateFor = (state: string, count: number): string => count === 1 ? state.replace(/(?<=er)s$/, '') : state

/** Returns a phrase such as `1,900 online, 100 offline`. */
export const countsText = ({ states }: Triage<unknown>): string =>
  Array.from(states, ([state, { length }]) => `${formatCount(length)} ${stateFor(state, length)}`).join(', ')
