/** Phrases that several parts of the overview share. */
import { formatBytes, plural } from './format.ts'

/** The noun that a message uses for pins, as in "3 files" or "3 items". */
export type Noun = 'file' | 'item'

/** Returns a phrase such as `1 file has` or `2 files have`. */
export const files = (count: number, one: string, many: string, noun: Noun = 'file'): string =>
  `${plural(count, noun)} ${count === 1 ? one : many}`

/** Returns a phrase such as `2 files (1.2 MB)`. */
export const filesWithSize = (total: { readonly files: number, readonly bytes: number }, noun: Noun = 'file'): string =>
  `${plural(total.files, noun)}${total.bytes > 0 ? ` (${formatBytes(total.bytes)})` : ''}`

/** Returns a phrase such as `a is`, `a and b are` or `a and 2 others are`. */
export function machinesAre (names: readonly string[]): string {
  const [first = '', second] = names
  if (second === undefined) return `${first} is`
  return `${first} and ${names.length === 2 ? second : plural(names.length - 1, 'other')} are`
}
