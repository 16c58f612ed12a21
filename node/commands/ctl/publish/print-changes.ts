/** Prints the differences between two versions, for `name diff` and `publish --dry-run`. */
import { printable } from '../../../../src/base/encoding/printable.ts'
import { type Change, changePath, countChanges, countsText } from '../../../../src/content/versions/changes.ts'
import type { CtlContext } from '../command.ts'

/** Prints a line or a JSON object for each file, and then the counts on stderr. */
export async function printChanges (
  { out, err }: CtlContext,
  name: string,
  changes: AsyncIterable<Change>
): Promise<void> {
  const counts = await countChanges(changes, async (each) => {
    const [{ change }, path] = [each, changePath(each, name).toWellFormed()]
    await out.value({ change, path }, () => `${change.padEnd(9)}${printable(path)}\n`)
  })
  err(`${countsText(counts)}\n`)
}
