/** Phrases that several parts of the overview share. */
import type { FileState } from '../../features/repair/inventory/report.ts'
import { formatBytes, plural } from './format.ts'

export const stateTexts: Readonly<Record<FileState, string>> = {
  unavailable: 'unavailable',
  at_risk: 'at risk',
  unknown: 'unknown',
  pending: 'copying',
  safe: 'safe'
}

/** The noun for pins and names. People read "item", because one can be a whole folder. Piped output keeps "file". */
export type Noun = 'file' | 'item'

/** Returns a phrase such as `1 item has` or `2 items have`. */
export const files = (count: number, one: string, many: string, noun: Noun = 'item'): string =>
  `${plural(count, noun)} ${count === 1 ? one : many}`

/** Returns a phrase such as `2 items (1.2 MB)`. */
export const filesWithSize = (total: { readonly files: number, readonly bytes: number }, noun: Noun = 'item'): string =>
  `${plural(total.files, noun)}${total.bytes > 0 ? ` (${formatBytes(total.bytes)})` : ''}`

/** Returns a phrase such as `a is`, `a and b are` or `a and 2 others are`. */
export function machinesAre (names: readonly string[]): string {
  const [first = '', second] = names
  if (second === undefined) return `${first} is`
  return `${first} and ${names.length === 2 ? second : plural(names.length - 1, 'other')} are`
}

/** Reports the files that are only on machines that sleep, or that have only just joined. */
export const unsteadyText = (count: number, noun: Noun = 'item'): string =>
  `${
    files(count, 'has', 'have', noun)
  } no steady holder: each machine with a copy is new or often offline, so the content may be unreachable at times. Keep those machines on, or add one that stays on for new files. “pinswarm peers ls” names them.`
