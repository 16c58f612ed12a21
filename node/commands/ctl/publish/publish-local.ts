/** `pinswarm publish` of a file or folder on this computer. */
import { plural } from '../../../../src/base/encoding/counts.ts'
import { shortList } from '../../../../src/base/format-list.ts'
import { type Change, changePath } from '../../../../src/content/versions/changes.ts'
import type { NameState, NameVersion } from '../../../../src/content/versions/names.ts'
import { versionId } from '../../../../src/content/versions/version-ids.ts'
import { note } from '../../../client/notes.ts'
import { rootOf } from '../../../client/versions.ts'
import { publishFolder } from '../../../folders/library/publish.ts'
import { attributeWarnings } from '../../../folders/send/attributes.ts'
import { listHeld } from '../../../folders/send/files-in-use.ts'
import { keepUnchanged } from '../../../folders/send/kept-entries.ts'
import { type OpenFolder } from '../../../folders/send/open-folder.ts'
import { type PlannedPublish } from '../../../folders/send/publish-folder.ts'
import { isSite, siteNotes } from '../../../folders/send/site-checks.ts'
import type { UploadResult } from '../../../folders/send/upload.ts'
import { quoted } from '../../invocation.ts'
import { UsageError } from '../command.ts'
import { printNotes } from '../commands/share/targets.ts'
import { exclusionsOfJob } from '../lookup/name-job.ts'
import { checkReadable, storedChanges } from './before.ts'
import { decisionOptions, explainDecisions, undecided } from './decisions.ts'
import { hideNamesOf, type PublishContext } from './flags.ts'
import { reportingStored } from './job-guards.ts'
import { orShortVersion, type Outcome, reportVersion } from './outcome.ts'
import { printChanges, printEffects, printPaths } from './print-changes.ts'
import { printMerge, printNewCidsWarning, printRescue, printSettings, warnOfOldVersions } from './print-plan.ts'

async function preview (context: PublishContext, folder: OpenFolder, plan: PlannedPublish): Promise<void> {
  const { name, state, local, content, totals, planOptions: { isFull } } = folder
  const { root, folderBlocks } = await local.hash()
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

async function introduce (context: PublishContext, folder: OpenFolder): Promise<void> {
  const [{ flags }, { name, state, record, attributes: { options } }] = [context, folder]
  checkReadable(context, folder)
  if (isSite(name)) printNotes(context, await siteNotes(folder.content))
  printSettings(context, folder, flags, flags.quiet)
  if (!flags.dryRun && record.merges === true && state && (options.storesMode ?? options.storesMtime) !== undefined) {
    note(context, 'With --merge, the new setting for modes or times applies only to new and changed files.')
  }
}

type Result = Outcome & Partial<Pick<UploadResult, 'grown' | 'isAsPlanned'>>

/** Throws if the version lacks the present content of some files. With `--wait`, that includes a file that has grown. */
function requireComplete ({ flags }: PublishContext, { content }: OpenFolder, grown: ReadonlySet<string>): void {
  if (content.held.size > 0) {
    throw new Error(
      `${
        plural(content.held.size, 'entry was', 'entries were')
      } left out, so the version has there what the previous one had, which may be nothing: ${
        listHeld(content.held)
      }. Remove the cause and publish again, or use --exclude`
    )
  }
  if (!flags.wait || grown.size === 0) return
  throw new Error(
    `the version lacks what was appended during the upload to ${
      shortList(Array.from(grown, (path) => content.pathOf(path)))
    }. Keep the original, or publish it again`
  )
}

/** `applied` is the plan that has led to the version. */
async function report (
  context: PublishContext,
  folder: OpenFolder,
  applied: PlannedPublish | undefined,
  { grown = new Set(), isAsPlanned = true, ...result }: Result
): Promise<void> {
  const { name, isReadable, attributes } = folder
  const [state, isFull] = [isReadable && applied ? applied.state : folder.state, applied?.edit === undefined]
  // The files of a full upload can differ from those of the plan.
  const changes = !isReadable
    ? undefined
    : (isFull && state) || !isAsPlanned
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
  requireComplete(context, folder, grown)
  if (context.flags.wait) folder.walk.keys.requireNoneLeftOut()
}

export async function publishLocal (context: PublishContext, name: string, path: string): Promise<void> {
  const [{ client, flags }, source] = [context, { verb: 'publish', path } as const]
  if (flags.maxSize !== undefined) {
    throw new UsageError('--max-size applies only to a CID, an /ipfs/ path or an /ipns/ path')
  }
  const seen: { folder?: OpenFolder, applied?: PlannedPublish, result?: Result } = {}
  const publishing = publishFolder(client, path, {
    ...flags,
    hideNames: hideNamesOf(flags),
    ...decisionOptions(context, source),
    name,
    context,
    ofJob: await exclusionsOfJob(context, name, path),
    onOpened: async (folder) => await introduce(context, seen.folder = folder),
    events: {
      onPreview: async (folder, plan) => await preview(context, folder, plan),
      onRescued: (rescue) => seen.folder && printRescue(context, rescue, seen.folder, false),
      onStored: (plan) => {
        const { options, state, isReadable, encryption } = seen.folder ?? {}
        printMerge(context, seen.applied = plan, false)
        if (state !== undefined && encryption?.isChange === true && options?.changeRecipients !== true) {
          note(
            context,
            'This computer lacks the key for the file names, so it made a new one. Other writers need "name unlock".'
          )
        }
        if (options?.changeRecipients === true && (state !== undefined || isReadable === false)) {
          warnOfOldVersions(context, name, state, encryption)
        }
      },
      onSent: (result) => seen.result = result
    }
  }).catch(explainDecisions(context, source))
  if (flags.dryRun) {
    const plan = await publishing
    if (plan.decisions.length > 0) throw undecided(context, source, plan)
    if (seen.folder?.content.held.size) {
      note(
        context,
        `These entries cannot be read, and would stay as they are in the name: ${listHeld(seen.folder.content.held)}`
      )
    }
    return note(context, 'This was a dry run, so nothing was published.')
  }
  await reportingStored(
    context,
    () => ({ name, before: seen.folder?.state, leftOut: seen.folder?.content.held.keys() }),
    publishing
  )
    .catch(async (error: unknown) => seen.result = await orShortVersion(context, name)(error))
  if (seen.folder && seen.result) await report(context, seen.folder, seen.applied, seen.result)
}
