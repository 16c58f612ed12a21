/** Compares the content of two versions. Folders with the same CID are not read. */
import { mapInOrder } from '../../base/async/concurrently.ts'
import { formatCount } from '../../base/encoding/counts.ts'
import { pathBelow } from '../ipfs/dag/path-below.ts'
import { type Entries, isIdentical, namesIn, type TreeNode, validEntriesOf } from './merge/nodes.ts'

export interface Change {
  readonly change: 'added' | 'changed' | 'removed'
  /** The path of the changed entry. It is empty for the root of the content. */
  readonly path: string
  readonly isFolder: boolean
  /** False for a folder whose changed entries are reported separately. Only leaf changes are shown and counted. */
  readonly isLeaf: boolean
}

export type ChangeCounts = Readonly<Record<Change['change'], number>>

/** The number of entries whose first blocks are requested together, which lets a client fetch them in one batch. */
const readAhead = 128

/** The content of one tree at a path: the entries of a folder, `file`, or undefined if the path does not exist. */
type Side = Entries | 'file' | undefined

/**
 * Yields the changes in the order of their paths, each folder before its entries. If `before` is undefined, every entry
 * counts as added.
 */
export async function* changesBetween (before: TreeNode | undefined, after: TreeNode): AsyncGenerator<Change> {
  const open = async (node: TreeNode | undefined): Promise<Side> => node && (await validEntriesOf(node) ?? 'file')

  async function* compare (path: string, old: Side, now: Side): AsyncGenerator<Change> {
    if (old !== undefined && now !== undefined && (old === 'file') !== (now === 'file')) {
      yield* compare(path, old, undefined)
      return yield* compare(path, undefined, now)
    }
    const [from, to] = [old, now].map((side) => side === 'file' ? undefined : side)
    const names = namesIn(from, to).filter((name) => !isIdentical(from?.get(name), to?.get(name)))
    const change = old === undefined ? 'added' : now === undefined ? 'removed' : 'changed'
    yield { change, path, isFolder: (old ?? now) !== 'file', isLeaf: names.length === 0 }
    if (names.length === 0) return
    const children = mapInOrder(
      names,
      async (name) => [pathBelow(path, name), await open(from?.get(name)), await open(to?.get(name))] as const,
      readAhead
    )
    for await (const child of children) yield* compare(...child)
  }
  if (!isIdentical(before, after)) yield* compare('', await open(before), await open(after))
}

/** Counts the leaf changes, which are the ones shown to users, and passes each of them to `onChange`. */
export async function countChanges (
  changes: AsyncIterable<Change> | Iterable<Change>,
  onChange?: (change: Change) => Promise<void> | void
): Promise<ChangeCounts> {
  const counts = { added: 0, changed: 0, removed: 0 }
  for await (const each of changes) {
    if (!each.isLeaf) continue
    counts[each.change]++
    await onChange?.(each)
  }
  return counts
}

export const countsText = ({ added, changed, removed }: ChangeCounts): string =>
  `${formatCount(added)} added, ${formatCount(changed)} changed, ${formatCount(removed)} removed.`

/** Returns the path to show for a change, or `name` if the change concerns the whole content. */
export const changePath = ({ path, isFolder }: Change, name: string): string => (path || name) + (isFolder ? '/' : '')

/** Returns the paths of the files that were added or changed. */
export const storedFiles = (changes: readonly Change[]): readonly string[] =>
  changes.flatMap(({ change, path, isFolder }) => change === 'removed' || isFolder ? [] : path)
