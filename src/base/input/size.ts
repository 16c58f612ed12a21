/** Parses human-readable sizes: `10GB`, `75 g`, `2T`, `512MiB`. */

/** Unit prefixes, without the `B` or `iB` suffix. */
const powers = ['', 'k', 'm', 'g', 't', 'p']
const written = /^(\d+(?:[.,]\d+)?|[.,]\d+)\s*(?:([kmgtp]?)(i?)(?:b|bytes?)?)$/i

/** Matches a number whose separator may group thousands or begin a fraction, depending on the writer's country. */
const ambiguous = /^([1-9]\d{0,2})((?:[.,]\d{3})+)(?![\d.,])/

function bytesIn (text: string): number | undefined {
  const [, amount, letter = '', binary = ''] = written.exec(text.trim()) ?? []
  if (amount === undefined || (letter === '' && binary !== '')) return undefined
  return Math.floor(
    Number(amount.replace(',', '.')) * (binary === '' ? 1000 : 1024) ** powers.indexOf(letter.toLowerCase())
  )
}

/** Explains why a text that looks like a size or a rate is refused. The result follows the name of the option. */
export function sizeProblem (text: string): string | undefined {
  const [number, whole, groups = ''] = ambiguous.exec(text.trim()) ?? []
  if (number !== undefined) {
    return `is ambiguous, because ${number} means different numbers in different countries. Write ${whole}${
      groups.replaceAll(/\D/g, '')
    }, or use at most two decimals`
  }
  return Number.isSafeInteger(bytesIn(text) ?? 0) ? undefined : 'must be at most 9PB'
}

/** Returns the size in bytes, or undefined if it is invalid. A comma or a period begins a fraction. */
export const readSize = (text: string): number | undefined =>
  sizeProblem(text) === undefined ? bytesIn(text) : undefined

/** Checks for a bare number so small that its unit was probably forgotten. */
export const lacksUnit = (text: string): boolean => /^\s*\d+\s*$/.test(text) && Number(text) < 1_000_000
