/** Reads the name before a publish, and compares the new version with it. */
import { toArray } from '../../../../src/base/async/to-array.ts'
import { errorText } from '../../../../src/base/component.ts'
import { type Change, storedFiles } from '../../../../src/content/versions/changes.ts'
import type { NameState, NameVersion } from '../../../../src/content/versions/names.ts'
import { requireUpdate } from '../../../../src/features/publishing/publish-rules.ts'
import { isUnattended } from '../../../client/job-run.ts'
import { note } from '../../../client/notes.ts'
import { findName } from '../../../client/send-version.ts'
import { isForbidden, isUploadOnly } from '../../../client/upload-token.ts'
import { changesOfVersions, rootOf } from '../../../client/versions.ts'
import { type Before, needsRead } from '../../../folders/send/settings.ts'
import { type CtlContext, UsageError } from '../command.ts'
import type { PublishContext } from './flags.ts'
import type { Effects } from './print-changes.ts'

export async function readBefore (context: PublishContext, name: string): Promise<Before> {
  const { flags, job } = context
  const before = await findName(context, name).then(
    async (state) => ({ name, state, isReadable: !await isUploadOnly(context, name) }),
    (error: unknown) => {
      if (!isForbidden(error)) throw error
      return { name, state: undefined, isReadable: false }
    }
  )
  // The server checks this again, but only after the files have been read.
  if (isUnattended(job)) requireUpdate(name, before.state, flags)
  if (!before.isReadable && flags.wait) throw new UsageError(`--wait ${needsRead}`)
  if (!before.isReadable && flags.dryRun) {
    note(
      context,
      'This token cannot read the current version, so all files are listed as added, and their size is not compared with it.'
    )
  }
  return before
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
