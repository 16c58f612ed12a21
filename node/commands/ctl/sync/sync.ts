/** `pinswarm sync`. */
import { plural } from '../../../../src/base/encoding/counts.ts'
import { shortList } from '../../../../src/base/format-list.ts'
import { parseName } from '../../../../src/content/versions/syntax.ts'
import { reportingProgress } from '../../../client/job-progress.ts'
import { note } from '../../../client/notes.ts'
import { leftOutMessage, maxLeftOut } from '../../../features/jobs/job.ts'
import { rememberedName, syncFolder } from '../../../folders/library/sync.ts'
import type { FolderProblem } from '../../../folders/library/types.ts'
import type { Synced } from '../../../folders/sync/sync-folder.ts'
import { command, type CommandContext, optional, repeated, toggle } from '../command.ts'
import { offerToEndLinks } from '../commands/share/removed-paths.ts'
import { createsJob, timingFlags } from '../jobs/timing.ts'
import { exclusionsOfJob } from '../lookup/name-job.ts'
import { decisionOptions, explainDecisions, undecided } from '../publish/decisions.ts'
import { hideNamesOf, publishFlags, sourceFlags, versionFlags } from '../publish/flags.ts'
import { explainRetention } from '../publish/job-guards.ts'
import { checkCopies } from '../publish/outcome.ts'
import { printSettings } from '../publish/print-plan.ts'
import { printSync } from './print-sync.ts'

const { encryptTo, excludeBase, unexclude, confirm } = publishFlags

export const syncFlags = {
  name: optional('name', 'the name to sync with; needed only the first time', 'n'),
  ...timingFlags,
  dryRun: toggle('list what would be sent and received, and change nothing'),
  identity: repeated('file', 'encrypt and decrypt with the age key in this file; the folder remembers its path', 'i'),
  encryptTo,
  visibleNames: toggle('for a new encrypted name, leave the file names readable'),
  ...sourceFlags,
  excludeBase,
  unexclude,
  emptyTrash: toggle('first delete the removed and replaced files that the folder has kept'),
  allowShrink: toggle('accept that most of the files are removed, here or by someone else'),
  confirm,
  ...versionFlags
} as const

/** The time in ms after which a waiting entry is unlikely to go ahead by itself. */
const longestWait = 3_600_000

/** Throws if entries are left for the next run. */
function requireComplete (context: CommandContext<typeof syncFlags>, problems: readonly FolderProblem[]): void {
  const stuck = problems.filter(({ since = Infinity }) => Date.now() - since >= longestWait)
  if (!context.flags.dryRun) {
    // The entries that have waited longest come first.
    context.job?.report(leftOutMessage(problems.slice(0, maxLeftOut).map(({ path }) => path)))
    context.job?.report('stored')
  }
  if (problems.length === 0) return
  const listed = shortList((stuck.length > 0 ? stuck : problems).map(({ path, reason }) => `${path} (${reason})`))
  throw new Error(
    stuck.length > 0
      ? `${
        plural(stuck.length, 'entry has', 'entries have')
      } not been synced for more than an hour: ${listed}. Remove the cause, or use --exclude`
      : `${plural(problems.length, 'entry was', 'entries were')} not synced: ${listed}. The next run tries again`
  )
}

async function runOnce (context: CommandContext<typeof syncFlags>, path: string, name: string): Promise<void> {
  const [{ client, flags }, source] = [context, { verb: 'sync', path } as const]
  let synced = undefined as Synced | undefined
  const result = await syncFolder(client, path, {
    ...flags,
    hideNames: hideNamesOf(flags),
    ...decisionOptions(context, source),
    name,
    context,
    onOpened: (folder) => printSettings(context, folder, { ...flags, merge: true }, true),
    ofJob: await exclusionsOfJob(context, name, path),
    onSynced: (details) => synced = details
  }).catch(explainDecisions(context, source))
  const [{ version, changed, problems, decisions }, { folder, uploadError } = {}] = [result, synced]
  await printSync(context, result, { before: folder?.state, isDryRun: flags.dryRun })
  if (flags.dryRun && decisions.length > 0) throw undecided(context, source, result)
  if (flags.dryRun) note(context, 'This was a dry run, so nothing was changed.')
  else explainRetention(context, name, folder?.state, true)
  const removed = flags.dryRun ? [] : result.outgoing.flatMap(({ change, path }) => change === 'removed' ? path : [])
  if (folder?.state !== undefined) await offerToEndLinks(context, folder.state.current, removed)
  requireComplete(context, problems)
  if (uploadError !== undefined && !flags.wait) throw uploadError
  if (version !== undefined && !flags.dryRun && (changed || flags.wait)) {
    await checkCopies(context, { version, changed, uploadError })
  }
}

export const sync = command({
  usage: '<FOLDER>',
  minArguments: 1,
  description:
    `Sends the changes of a folder to a name, and receives those of everyone else, including deletions and renames. The first run creates the name, or fills an empty folder. The name is private, and keeps earlier versions.

If two people have changed a file, both files are kept. A file that someone else has removed or replaced goes to .pinswarm/trash for 30 days, unless you have changed it. A sync that looks like an accident asks first, or fails and names the option that confirms it.

A file that is being written or is locked waits for the next run, and the exit code is 1. The lock files of office programs, and files such as .DS_Store and Thumbs.db, are left out. To include one, use a pattern such as --exclude '!Thumbs.db'.

Every member of the cluster can read the files, unless you give --identity for a new name. If several people have their own keys, each gives all public keys with --encrypt-to.

With --every or --at, the server of this machine repeats the command. \`jobs\` lists and removes such jobs.`,
  examples: [
    ['sync ./team --name team', 'share a folder, or join it on another computer'],
    ['sync ./team', 'send and receive the changes'],
    ['sync ./team --every 1m', 'do that now, and then every minute'],
    ['sync ./taxes --name taxes --identity key.txt', 'sync files that the machines cannot read']
  ],
  notes: 'To use a token, set CLUSTER_CREDENTIALS to it.',
  flags: syncFlags,
  run: async (context) => {
    const { args: [path = ''], flags } = context
    const name = flags.name === undefined ? await rememberedName(context, path) : parseName(flags.name)
    if (createsJob(flags)) {
      return await (await import('../jobs/create.ts')).createSyncJob(context, syncFlags, name)
    }
    await reportingProgress(context, async () => await runOnce(context, path, name))
    return 0
  }
})
