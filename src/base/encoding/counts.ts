/** Formats counts in English, regardless of the locale. */

/** Formats a count, such as `12,345`. */
export const formatCount = (count: number | bigint): string => count.toLocaleString('en')

/** Creates a variant of `plural` that formats the number with `format`, for example in a browser's locale. */
export const pluralWith =
  (format: (count: number) => string) => (count: number, one: string, many = `${one}s`): string =>
    `${format(count)} ${count === 1 ? one : many}`

/** Formats a count and the words that agree with it, such as `1 pin` or `1,200 pins have`. */
export const plural = pluralWith(formatCount)
