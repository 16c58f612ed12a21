/** Lays out tables for a terminal. */
import { printable } from '../../../../src/base/encoding/printable.ts'
import { wrapLine } from '../../cli/wrap.ts'

export { formatDate } from '../../../../src/base/encoding/local-time.ts'

const gap = '  '
const wide = /[\p{sc=Han}\p{sc=Hangul}\p{Emoji_Presentation}\u3000-\u30ff\uff01-\uff60]/gu

/** Returns the width of the terminal. Piped output has no width limit, so that each row stays on one line. */
const terminalWidth = (): number => process.stdout.isTTY ? process.stdout.columns || 80 : Infinity

/** Escapes each paragraph, and wraps it to the terminal. */
export const wrapped = (...paragraphs: readonly string[]): string =>
  paragraphs.map((text) => `${wrapLine(printable(text), terminalWidth()).join('\n')}\n`).join('')

/** Estimates the number of columns that a terminal uses for the text. */
const widthOf = (text: string): number =>
  Array.from(text.normalize().replaceAll(/\p{Mn}|\p{Cf}/gu, '').replaceAll(wide, '..')).length

/**
 * Yields the lines of a table, with its cells escaped. The first column holds names, which are never shortened, because
 * they are used as arguments. As in `df`, a name that does not fit gets a line of its own.
 */
export function* table (
  header: readonly string[],
  rows: ReadonlyArray<readonly string[]>,
  columns = terminalWidth()
): Generator<string> {
  const all = [header, ...rows]
  const [longest = 0, ...others] = header.map((_, at) =>
    all.reduce((most, row) => Math.max(most, widthOf(printable(row[at] ?? ''))), 0)
  )
  const first = Math.min(longest, others.reduce((left, width) => left - width - gap.length, columns))
  const padded = (cell: string, width = 0): string => cell + ' '.repeat(Math.max(0, width - widthOf(cell)))
  for (const row of all) {
    const [name = '', ...cells] = row.map(printable)
    const start = widthOf(name) > first ? `${name}\n${padded('', first)}` : padded(name, first)
    yield `${[start, ...cells.map((cell, at) => padded(cell, others[at]))].join(gap).trimEnd()}\n`
  }
}
