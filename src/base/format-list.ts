/** Formats long lists for messages. */

/** Formats a list as `beta, gamma and 3 more`. `count` is the total, including the named items. */
export const listText = (named: readonly string[], count: number): string =>
  named.join(', ') + (count > named.length ? ` and ${count - named.length} more` : '')

const maxListed = 20

/** Sorts the paths alphabetically, and formats the first `maxListed` paths followed by the number of omitted paths. */
export function shortList (paths: Iterable<string>): string {
  const all = [...paths].sort()
  return listText(all.slice(0, maxListed), all.length).toWellFormed()
}
