/** Compares a new version with the name as it was before. */
import { toArray } from '../../../../src/base/async/to-array.ts'
import { errorText } from '../../../../src/base/component.ts'
import { type Change, storedFiles } from '../../../../src/content/versions/changes.ts'
import type { NameState, NameVersion } from '../../../../src/content/versions/names.ts'
import { note } from '../../../client/notes.ts'
import { changesOfVersions, rootOf } from '../../../client/versions.ts'
import { type Before, needsRead } from '../../../folders/send/settings.ts'
import { type CtlContext, UsageError } from '../command.ts'
import type { PublishContext } from './flags.ts'
import type { Effects } from './print-changes.ts'

/** Refuses or explains the flags that need to read the name, if the token cannot. */
export function checkReadable (context: PublishContext, { isReadable }: Before): void {
  if (!isReadable && context.flags.wait) throw new UsageError(`--wait ${needsRead}`)
  if (!isReadable && context.flags.dryRun) {
    note(
      context,
      'This token cannot read the current version, so all files are listed as added, and their size is not compared with it.'
    )
  }
}

/** Lists the changes in a new version. The version is already published, so an error is printed instead of thrown. */
export const storedChanges = async (
  context: CtlContext,
  before: NameState | undefined,
  version: NameVersion
): Promise<readonly Change[] | undefined> =>
  await toArray(changesOfVersions(context, before?.current, version)).catch((error: unknown) => {
    note(context, `The changes could not be counted: ${errorText(error)}`)
    return undefined
  })

/**
 * Reads what a new version has done. Without `compares`, it is not compared with the one before it. If all of the content
 * has become public, only its top entries are named, so that the cost does not depend on the size of the name.
 */
export async function effectsOf (
  context: CtlContext,
  before: NameState | undefined,
  version: NameVersion,
  compares = true
): Promise<Effects> {
  const changes = compares ? await storedChanges(context, before, version) : undefined
  if (!version.shared) return { changes }
  if (before?.current.shared !== false) return { changes, newlyPublic: storedFiles(changes ?? []) }
  const entries = await rootOf(context, version).entries().catch(() => undefined)
  return { changes, newlyPublic: [...entries?.keys() ?? ['']] }
}
