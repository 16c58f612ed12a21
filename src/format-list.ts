/** Formats long lists for messages. */

/** Formats a list as `beta, gamma and 3 more`. `count` is the total, including the named items. */
export const listText = (named: readonly string[], count: number): string =>
  named.join(', ') + (count > named.length ? ` and ${count - named.length} more` : '')
