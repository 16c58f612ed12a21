/** The orders in which a folder can be listed. They use only the listing, so sorting reads no file. */
import type { DirectoryEntry } from '../../../src/api/client.ts'
import type { Folder } from './read.ts'

export type Order = 'name' | 'name-reversed' | 'newest' | 'oldest' | 'largest' | 'smallest'

/** Returns the size of a file, or of all that a folder contains. Servers up to 0.6.0 do not report the latter. */
export function sizeOf ({ type, size, dagSize }: DirectoryEntry): number | undefined {
  if (type !== 'directory') return Number(size)
  return dagSize === undefined ? undefined : Number(dagSize)
}

type Compare = (a: DirectoryEntry, b: DirectoryEntry) => number

/** Compares by a number. Entries without that number come last in both directions. */
const by = (valueOf: (entry: DirectoryEntry) => number | undefined, direction: 1 | -1): Compare => (a, b) => {
  const [one, other] = [valueOf(a), valueOf(b)]
  return one === undefined || other === undefined
    ? Number(one === undefined) - Number(other === undefined)
    : direction * (one - other)
}

const comparisons: Readonly<Record<Order, Compare>> = {
  name: () => 0,
  'name-reversed': () => 0,
  newest: by(({ mtime }) => mtime, -1),
  oldest: by(({ mtime }) => mtime, 1),
  largest: by(sizeOf, -1),
  smallest: by(sizeOf, 1)
}

/** Returns the order with this name, or else the default. */
export const orderNamed = (name: unknown): Order =>
  typeof name === 'string' && Object.hasOwn(comparisons, name) ? name as Order : 'name'

const foldersFirst = by(({ type }) => Number(type === 'directory'), -1)

/** Sorts a folder that is in the order of its names. Folders stay first, and equal entries keep their order. */
export function sorted (folder: Folder, order: Order): Folder {
  const entries = order === 'name-reversed' ? folder.entries.toReversed() : folder.entries
  return { ...folder, entries: entries.toSorted((a, b) => foldersFirst(a, b) || comparisons[order](a, b)) }
}

/** Returns the orders that a folder offers, with their labels. Only a folder with dates can be sorted by date. */
export const ordersOf = ({ entries }: Folder): ReadonlyArray<readonly [Order, string]> => [
  ['name', 'Name, A to Z'],
  ['name-reversed', 'Name, Z to A'],
  ...entries.some(({ mtime }) => mtime !== undefined)
    ? [['newest', 'Newest first'], ['oldest', 'Oldest first']] as const
    : [],
  ['largest', 'Largest first'],
  ['smallest', 'Smallest first']
]
