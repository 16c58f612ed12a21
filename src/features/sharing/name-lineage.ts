/** Distinguishes a name from a later one with the same text, which someone has created after its removal. */
import type { NameState } from '../../content/versions/names.ts'

/** The highest known version number of a name, by author. */
export type Lineage = Readonly<Record<string, number>>

/**
 * Returns the lineage that includes the versions in `state`, or undefined if nothing shows that the current version
 * descends from `known`. Without `known`, it starts a lineage.
 *
 * An author's numbers grow even across a removal. A name that was created again therefore mentions only higher numbers
 * than those in `known`.
 */
export function continueLineage ({ current, versions }: NameState, known?: Lineage): Lineage | undefined {
  const numbers = new Map(Object.entries(known ?? {}))
  for (const version of versions.toReversed()) {
    const mentions = [[version.author, version.number] as const, ...Object.entries(version.seen)]
    if (known === undefined || mentions.some(([author, number]) => number <= (numbers.get(author) ?? -1))) {
      for (const [author, number] of mentions) numbers.set(author, Math.max(number, numbers.get(author) ?? 0))
    } else if (version === current) {
      return undefined
    }
  }
  return Object.fromEntries(numbers)
}
