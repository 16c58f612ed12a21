/** `pinswarm publish` of a file or folder on this computer. */
import { plural } from '../../../../src/base/encoding/counts.ts'
import { type Change, changePath } from '../../../../src/content/versions/changes.ts'
import type { NameState, NameVersion } from '../../../../src/content/versions/names.ts'
import { versionId } from '../../../../src/content/versions/version-ids.ts'
import { note } from '../../../client/notes.ts'
import { explainUnsupported } from '../../../client/send-version.ts'
import { rootOf } from '../../../client/versions.ts'
import { attributeWarnings } from '../../../folders/send/attributes.ts'
import { keepUnchanged } from '../../../folders/send/kept-entries.ts'
import { type OpenFolder, openFolder } from '../../../folders/send/open-folder.ts'
import {
  type PlannedPublish,
  planPublish,
  publishFolder,
  requireAcceptable
} from '../../../folders/send/publish-folder.ts'
import { type FolderOptions, rememberWithoutName } from '../../../folders/send/settings.ts'
import { isSite, siteNotes } from '../../../folders/send/site-checks.ts'
import { quoted } from '../../invocation.ts'
import { UsageError } from '../command.ts'
import { printNotes } from '../commands/share/targets.ts'
import { exclusionsOfJob } from '../lookup/name-job.ts'
import { readBefore, storedChanges } from './before.ts'
import { decider, undecided } from './decisions.ts'
import { allowedHidden, type PublishContext, publishOptionsOf } from './flags.ts'
import { reportingStored } from './job-guards.ts'
import { orShortVersion, reportVersion } from './outcome.ts'
import { printChanges, printEffects, printPaths } from './print-changes.ts'
import { printMerge, printNewCidsWarning, printRescue, printSettings, warnOfOldVersions } from './print-plan.ts'

async function preview (context: PublishContext, folder: OpenFolder): Promise<void> {
  const { name, state, isReadable, local, content, totals, record, planOptions: { isFull } } = folder
  // A first upload needs no CIDs, but reading the files shows whether it would succeed.
  const { root, folderBlocks } = await local.hash()
  const plan = await planPublish(context, folder, isReadable ? state : undefined)
  if (plan.merges && state?.conflicts.length) {
    note(context, `${plural(state.conflicts.length, 'conflict')} would be merged first.`)
  }
  if (plan.fullBecause !== undefined) note(context, `Everything would be uploaded, because ${plan.fullBecause}.`)
  if (plan.changes !== undefined) await printChanges(context, name, plan.changes)
  printEffects(context, name, { newlyPublic: plan.newlyPublic }, true)
  if (isFull && !plan.merges && plan.state?.current.shared === true) {
    const stored = rootOf(context, plan.state.current, folderBlocks)
    // Pass no cache, because --full does not use the stored CIDs.
    if ((await keepUnchanged(context, { content, totals }, root, stored)).hasKept) {
      note(
        context,
        'Warning: --full would give unchanged files or folders new CIDs, and links to their old CIDs would stop working.'
      )
    }
  }
  printMerge(context, plan, true)
  if (plan.rescue !== undefined) printRescue(context, plan.rescue, folder, true)
  if (plan.decisions.length > 0) throw undecided(context, folder.path, plan.decisions, record)
  await requireAcceptable(folder, plan)
  note(context, 'This was a dry run, so nothing was published.')
}

/** Warns if a full upload has given unchanged content of a shared name new CIDs, or if that cannot be ruled out. */
async function warnOfNewCids (
  context: PublishContext,
  { content, totals }: OpenFolder,
  state: NameState,
  version: NameVersion
) {
  const [now, before] = [rootOf(context, version), rootOf(context, state.current)]
  const kept = await keepUnchanged(context, { content, totals }, now, before).catch(() => undefined)
  if (kept?.hasKept !== false) printNewCidsWarning(context, state, version, kept !== undefined)
}

/** Lists the files that a publish without a record has removed, because they may have been other people's. */
function listRemoved (
  context: PublishContext,
  { name, current, versions }: NameState,
  changes: readonly Change[]
): void {
  const paths = changes.flatMap((each) => each.isLeaf && each.change === 'removed' ? changePath(each, name) : [])
  if (paths.length === 0) return
  note(context, `Removed, and kept only as long as the version ${quoted(`${name}@${versionId(current, versions)}`)}:`)
  printPaths(context, paths, `${context.program} name diff ${quoted(name)}`)
}

export async function publishLocal (context: PublishContext, name: string, path: string): Promise<void> {
  const { flags } = context
  if (flags.maxSize !== undefined) {
    throw new UsageError('--max-size applies only to a CID, an /ipfs/ path or an /ipns/ path')
  }
  const before = await readBefore(context, name).catch(async (error: unknown) => {
    if (!flags.dryRun) await rememberWithoutName(context, name, path, flags)
    throw error
  })
  const options: FolderOptions = {
    ...flags,
    hidden: allowedHidden(flags, before.state),
    ofJob: await exclusionsOfJob(context, name, path),
    version: publishOptionsOf(flags, before.state)
  }
  const decide = decider(context, path)
  const folder = await openFolder(context, path, before, options, decide)
  const { walk, isReadable, encryption, attributes } = folder
  if (isSite(name)) printNotes(context, await siteNotes(folder.content))
  printSettings(context, folder, options, flags.quiet)
  if (flags.dryRun) return await preview(context, folder)

  if (
    folder.record.merges === true && before.state
    && (attributes.options.storesMode ?? attributes.options.storesMtime) !== undefined
  ) {
    note(context, 'With --merge, the new setting for modes or times applies only to new and changed files.')
  }
  let applied = undefined as PlannedPublish | undefined
  const sending = publishFolder(context, folder, {
    decide,
    onRescued: (rescue) => printRescue(context, rescue, folder, false),
    onStored: (plan) => {
      applied = plan
      printMerge(context, plan, false)
      if (folder.options.changeRecipients === true && (before.state !== undefined || !isReadable)) {
        warnOfOldVersions(context, name, before.state, encryption?.keptHash)
      }
    }
  })
  const result = await reportingStored(context, { name, before: before.state, walk }, sending)
    .catch(explainUnsupported).catch(orShortVersion(context, name))
  const [state, isFull] = [isReadable && applied ? applied.state : before.state, applied?.edit === undefined]
  // The files of a full upload can differ from those of the plan.
  const changes = !isReadable
    ? undefined
    : isFull && state
    ? await storedChanges(context, state, result.version)
    : applied?.changes
  if (isReadable && state?.current.shared === true && isFull) {
    await warnOfNewCids(context, folder, state, result.version)
  }
  const isListed = folder.origin === 'none' && applied?.merges !== true && !isSite(name)
  if (isListed && state !== undefined && changes !== undefined) listRemoved(context, state, changes)
  printNotes(context, attributeWarnings(attributes, result.version))
  const shown = changes?.filter(({ change }) => !isListed || change !== 'removed')
  await reportVersion(
    context,
    { ...result, changes, effects: { changes: shown, newlyPublic: applied?.newlyPublic } },
    state
  )
  walk.requireUnmodified('the version', 'Publish it again')
}
