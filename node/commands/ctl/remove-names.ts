/** Removes published names, for `name rm` and `pin rm`. */
import { nameCalls } from '../../../src/api/client/names.ts'
import { versionJson } from '../../../src/api/definitions/names.ts'
import { plural } from '../../../src/encoding/counts.ts'
import { printable } from '../../../src/encoding/printable.ts'
import type { NameState, NameVersion } from '../../../src/names/names.ts'
import { versionPrefix } from '../../../src/names/syntax.ts'
import { quoted } from '../invocation.ts'
import { type CtlContext, UsageError } from './command.ts'
import { askToConfirm } from './lists/lists.ts'
import { explainUnsupported } from './name-requests.ts'

/** Prints the versions as JSON, or the summary as text. */
export async function printVersions (
  { out }: CtlContext,
  versions: readonly NameVersion[],
  summary: string
): Promise<void> {
  await out.value(versions.map(versionJson.encode), () => `${printable(summary)}\n`)
}

/** Removes names with all of their versions, after one confirmation. */
export async function removeNames (
  context: CtlContext,
  names: readonly NameState[],
  isConfirmed: boolean
): Promise<void> {
  const { client, err, program, signal } = context
  const counts = new Map(names.map(({ name, versions }) => [name, versions.length]))
  const titles = Array.from(counts, ([name, count]) => `${printable(name)} with ${plural(count, 'version')}`)
  if (!isConfirmed && !await askToConfirm(`Remove ${titles.join(', ')}?`, context)) {
    throw new UsageError('not confirmed, so nothing was removed')
  }
  for (const name of counts.keys()) {
    const removed = await nameCalls(client).remove(name, { signal }).catch(explainUnsupported)
    await printVersions(context, removed, `Removed ${name} with ${plural(removed.length, 'version')}.`)
    err(`To undo, run: ${program} pin restore --since 1h --name ${printable(quoted(versionPrefix + name))}\n`)
  }
}
