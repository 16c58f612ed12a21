/** Shortens the lists that have a line per machine. Only a terminal gets the short form, and only in a large cluster. */
import { formatCount } from '../../../../src/api/overview/format.ts'
import { countsText, type Criteria, isLarge, triage } from '../../../../src/api/overview/triage.ts'
import { toggle } from '../command.ts'
import { wrapped } from './table.ts'

/** The maximum number of entries in a shortened list. */
export const maxShown = 12

export const allFlag = { all: toggle('on a terminal, list all entries even if the cluster is large') }

export interface Shortlist<T> extends Criteria<T> {
  /** The plural noun for the entries. @default 'machines' */
  readonly noun?: string
  /** A sentence that follows the counts. */
  readonly note?: string
  /** The command that lists all entries. */
  readonly command: string
  /** The size of the cluster. @default the number of entries */
  readonly size?: number
}

/**
 * Formats a list with `format`. If `isBrief` is set and the cluster is large, prints the counts by state and only the
 * most urgent entries.
 */
export function shortlist<T> (
  all: readonly T[],
  isBrief: boolean,
  { noun = 'machines', note, command, size = all.length, ...criteria }: Shortlist<T>,
  format: (shown: readonly T[]) => string
): string {
  if (!isBrief || !isLarge(size) || all.length <= maxShown) return format(all)
  const sorted = triage(all, criteria)
  const { attention } = sorted
  const more = attention.length > maxShown ? `and ${formatCount(attention.length - maxShown)} more. ` : ''
  return wrapped(`${formatCount(all.length)} ${noun}: ${countsText(sorted)}.`, ...note === undefined ? [] : [note])
    + (attention.length === 0 ? '' : format(attention.slice(0, maxShown)))
    + wrapped(`${more}To list all ${noun}, run: ${command}`)
}
