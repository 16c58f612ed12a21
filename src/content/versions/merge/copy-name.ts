/** Names the second of two different files that belong at the same path. */
import { bytesOfName } from '../../../base/encoding/file-names.ts'

/** The limit of most file systems for a file name, in bytes. */
export const maxNameBytes = 255

export interface CopyLabel {
  readonly author: string
  /** The Unix time in ms. */
  readonly time: number
}

/** Returns the UTC date of a Unix time in ms, such as 2027-01-04. */
export const utcDate = (time: number): string => new Date(time).toISOString().replace(/T.*/, '')

/**
 * Yields the names to try for the copy of a file, without end: `photo (laptop 2027-01-04).jpg`, then
 * `photo (laptop 2027-01-04 2).jpg`, and so on. A long name is shortened.
 */
export function* copyNames (name: string, { author, time }: CopyLabel): Generator<string, never> {
  const extension = /(?<=.)(?:\.tar)?\.[^.\s]{1,16}$/s.exec(name)?.[0] ?? ''
  const label = `${author.replaceAll(/[^\w.-]/g, '-').slice(0, 32)} ${utcDate(time)}`
  const stem = Array.from(name.slice(0, name.length - extension.length)).slice(0, maxNameBytes)
  for (let number = 1;; number++) {
    const suffix = ` (${label}${number === 1 ? '' : ` ${number}`})${extension}`
    while (bytesOfName(stem.join('') + suffix).length > maxNameBytes) stem.pop()
    yield stem.join('') + suffix
  }
}

/** Returns a function that lists those of `names` that `copyNames` yields for a name, with any label. */
export function copyFinder (names: Iterable<string>): (name: string) => readonly string[] {
  const copies = Array.from(names).flatMap((copy) => {
    const [, stem, extension = ''] = /^(.*) \([\w.-]* \d{4}-\d\d-\d\d(?: \d+)?\)(\.\S*)?$/s.exec(copy) ?? []
    return stem === undefined ? [] : { copy, stem, extension }
  })
  // A shortened name falls short of the limit by less than one character, which has up to 4 bytes.
  const shortened = copies.filter(({ copy }) => bytesOfName(copy).length > maxNameBytes - 4)
  const byOriginal = Map.groupBy(copies, ({ stem, extension }) => (stem + extension).normalize())
  return (name) => {
    const others = shortened.filter(({ stem, extension }) => name.startsWith(stem) && name.endsWith(extension))
    return Array.from(new Set([...byOriginal.get(name.normalize()) ?? [], ...others]), ({ copy }) => copy)
  }
}

/** What a folder has under a name, compared with the file that needs a place. */
export type Occupant = 'none' | 'same' | 'other'

/**
 * Chooses the name of a file whose own name is taken by other content. If one of the `earlier` copies, or a copy with
 * this label, already has its bytes, that copy is returned with `isPresent`.
 */
export async function placeCopy (
  name: string,
  label: CopyLabel,
  earlier: readonly string[],
  occupantOf: (copy: string) => Promise<Occupant>
): Promise<{ readonly copy: string, readonly isPresent: boolean }> {
  for (const copy of earlier.toSorted()) if (await occupantOf(copy) === 'same') return { copy, isPresent: true }
  for (const names = copyNames(name, label);;) {
    const copy = names.next().value
    const occupant = await occupantOf(copy)
    if (occupant !== 'other') return { copy, isPresent: occupant === 'same' }
  }
}
