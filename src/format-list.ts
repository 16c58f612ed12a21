/** Long lists in messages. */

/** `beta, gamma and 3 more`. `count` includes those that are named. */
export const listText = (named: readonly string[], count: number): string =>
  named.join(', ') + (count > named.length ? ` and ${count - named.length} more` : '')
