/** Parses human-readable sizes: `10GB`, `75 g`, `2T`, `512MiB`. */

/** Unit prefixes, without the `B` or `iB` suffix. */
const powers = ['', 'k', 'm', 'g', 't', 'p']
const written = /^(\d+(?:[.,]\d+)?|[.,]\d+)\s*(?:([kmgtp]?)(i?)(?:b|bytes?)?)$/i

/** Returns the size in bytes, or undefined if it is invalid. A comma is a decimal point, not a thousands separator. */
export function readSize (text: string): number | undefined {
  const [, amount, letter = '', binary = ''] = written.exec(text.trim()) ?? []
  if (amount === undefined || (letter === '' && binary !== '')) return undefined
  const bytes = Math.floor(
    Number(amount.replace(',', '.')) * (binary === '' ? 1000 : 1024) ** powers.indexOf(letter.toLowerCase())
  )
  return Number.isSafeInteger(bytes) ? bytes : undefined
}

/** Checks for a bare number so small that its unit was probably forgotten. */
export const lacksUnit = (text: string): boolean => /^\s*\d+\s*$/.test(text) && Number(text) < 1_000_000
