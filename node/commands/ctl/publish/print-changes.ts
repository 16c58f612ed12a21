/** Prints the differences between two versions, and lists of paths. */
import { formatCount } from '../../../../src/base/encoding/counts.ts'
import { printable } from '../../../../src/base/encoding/printable.ts'
import { shortList } from '../../../../src/base/format-list.ts'
import { type Change, changePath, countChanges, countsText } from '../../../../src/content/versions/changes.ts'
import { note } from '../../../client/notes.ts'
import type { CtlContext } from '../command.ts'

/** Prints a line or a JSON object for each file, and then the counts on stderr. */
export async function printChanges (
  { out, err }: CtlContext,
  name: string,
  changes: AsyncIterable<Change> | Iterable<Change>
): Promise<void> {
  const counts = await countChanges(changes, async (each) => {
    const [{ change }, path] = [each, changePath(each, name).toWellFormed()]
    await out.value({ change, path }, () => `${change.padEnd(9)}${printable(path)}\n`)
  })
  err(`${countsText(counts)}\n`)
}

export interface Effects {
  readonly changes?: readonly Change[] | undefined
  readonly newlyPublic?: readonly string[] | undefined
}

/** Names the files that a version has removed, replaced or made public, up to a screenful. */
export function printEffects (
  context: CtlContext,
  name: string,
  { changes = [], newlyPublic = [] }: Effects,
  isDryRun: boolean
): void {
  const pathsOf = (kind: Change['change']): readonly string[] =>
    changes.flatMap((each) =>
      each.change === kind && each.isLeaf && (kind === 'removed' || !each.isFolder) ? changePath(each, name) : []
    )
  for (
    const [title, paths] of [
      ['Removed', pathsOf('removed')],
      ['Replaced', pathsOf('changed')],
      [isDryRun ? 'To be made public' : 'Made public', newlyPublic.map((path) => path || name)]
    ] as const
  ) if (paths.length > 0) note(context, `${title}: ${shortList(paths)}`)
}

const maxPaths = 100

/** Lists paths on stderr. `command` lists all of them, in case there are too many. */
export function printPaths ({ err }: CtlContext, paths: readonly string[], command: string): void {
  for (const path of paths.toSorted().slice(0, maxPaths)) err(`  ${printable(path.toWellFormed())}\n`)
  if (paths.length > maxPaths) err(`  and ${formatCount(paths.length - maxPaths)} more. See: ${printable(command)}\n`)
}
