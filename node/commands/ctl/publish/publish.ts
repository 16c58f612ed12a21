/** `pinswarm publish`. */
import { existsSync } from 'node:fs'
import { CodedError } from '../../../../src/base/error-codes.ts'
import { readSize, sizeProblem } from '../../../../src/base/input/size.ts'
import { storesAttributes } from '../../../../src/content/adder/attributes.ts'
import { dagSize } from '../../../../src/content/ipfs/dag/dag-size.ts'
import { parsePath, resolvePath } from '../../../../src/content/ipfs/dag/resolve.ts'
import { changesBetween } from '../../../../src/content/versions/changes.ts'
import { StoredNode } from '../../../../src/content/versions/merge/nodes.ts'
import type { NameState, PublishOptions } from '../../../../src/content/versions/names.ts'
import { isEncrypted } from '../../../../src/content/versions/recipients.ts'
import { parseName, sitePrefix } from '../../../../src/content/versions/syntax.ts'
import { checkLimits, settingsFor, validateOptions } from '../../../../src/features/publishing/publish-rules.ts'
import { SharedContentCheck } from '../../../../src/features/publishing/shared-content.ts'
import { reportingProgress } from '../../../client/job-progress.ts'
import { jobOptions } from '../../../client/job-run.ts'
import { sendVersion } from '../../../client/send-version.ts'
import { blocksBelow } from '../../../client/stored-blocks.ts'
import { publishOptionsOf } from '../../../client/version-options.ts'
import { rootOf } from '../../../client/versions.ts'
import { type Before, readBefore } from '../../../folders/send/settings.ts'
import { isSite, storedSiteNotes } from '../../../folders/send/site-checks.ts'
import { command, UsageError } from '../command.ts'
import { printNotes } from '../commands/share/targets.ts'
import { parseTarget } from '../ids.ts'
import { createsJob } from '../jobs/timing.ts'
import { asStored, isName } from '../lookup/resolve.ts'
import { checkReadable, effectsOf } from './before.ts'
import { type PublishContext, publishFlags } from './flags.ts'
import { reportingStored, requireSource } from './job-guards.ts'
import { orShortVersion, reportVersion } from './outcome.ts'
import { printChanges } from './print-changes.ts'
import { publishLocal } from './publish-local.ts'

function nameOf ({ flags: { name, site } }: PublishContext): string {
  if ((name === undefined) === (site === undefined)) {
    throw new UsageError('give either --name or --site, as in: publish ./photos --name photos')
  }
  return parseName(name ?? `${sitePrefix}${site}`)
}

/** Throws if a CID or a path in the cluster is published with encryption, or to an encrypted name. */
function refuseStoredSource ({ flags, program }: PublishContext, state?: NameState): void {
  if (flags.encryptTo.length > 0 || flags.changeRecipients || flags.hideNames || flags.visibleNames) {
    throw new UsageError(
      '--encrypt-to and --change-recipients apply only to a file or folder on this computer. Download the content first'
    )
  }
  if (state === undefined || !isEncrypted(state)) return
  throw new CodedError(
    `${
      JSON.stringify(state.name)
    } is encrypted, so it takes only files from this computer. To return to an earlier version, use "${program} name rollback"`,
    { errorCode: 'name_encrypted' }
  )
}

async function previewPath (
  context: PublishContext,
  path: string,
  { name, state }: Before,
  options: PublishOptions
): Promise<void> {
  if (path.startsWith('/ipns/')) {
    throw new UsageError('--dry-run cannot read an /ipns/ path, which is not in the cluster')
  }
  const [blockGet, abort] = [blocksBelow(context, parsePath(path).root), { signal: context.signal }]
  const cid = await resolvePath(path, blockGet, abort)
  const root = new StoredNode({ cid, size: dagSize(cid, await blockGet(cid, abort)) ?? 0 }, blockGet)
  if (isSite(name)) printNotes(context, await storedSiteNotes(root))
  await printChanges(context, name, changesBetween(state && rootOf(context, state.current), root))
  validateOptions(options)
  const { hidden } = settingsFor(state, options)
  if (options.share === true) await new SharedContentCheck(name, hidden).stored('', cid, blockGet, abort)
  if (state !== undefined && state.current.content !== cid.toString()) checkLimits(state, root.size, options)
  context.err('This was a dry run, so nothing was published.\n')
}

async function publishPath (context: PublishContext, name: string, given: string): Promise<void> {
  const { flags } = context
  refuseStoredSource(context)
  const { path } = given.startsWith('/ipns/') ? { path: given } : await asStored(context, { path: given })
  if (flags.exclude.length + flags.ignoreFile.length > 0 || storesAttributes(flags)) {
    throw new UsageError(
      '--exclude, --ignore-file, --preserve-mode and --preserve-mtime apply only to a folder on this computer'
    )
  }
  if (flags.merge === true || flags.unexclude.length + flags.confirm.length > 0 || flags.allowPlaintext !== undefined) {
    throw new UsageError(
      '--merge, --unexclude, --confirm and --allow-plaintext apply only to a folder on this computer'
    )
  }
  if (flags.allowKeys !== undefined) throw new UsageError('--allow-keys applies only to files on this computer')
  if (path.startsWith('/ipns/') && flags.maxSize === undefined) {
    throw new UsageError('the size of an /ipns/ path is unknown. Give a limit, as in: --max-size 500MB')
  }
  const maxSize = readSize(flags.maxSize ?? '')
  if (flags.maxSize !== undefined && maxSize === undefined) {
    throw new UsageError(`--max-size ${sizeProblem(flags.maxSize) ?? 'must be a size, such as 500MB'}`)
  }
  const before = await readBefore(context, name, flags.share)
  checkReadable(context, before)
  refuseStoredSource(context, before.state)
  const settings = { storesMode: flags.preserveMode, storesMtime: flags.preserveMtime }
  const options = { ...publishOptionsOf(flags, before.state), ...jobOptions(context.job), ...settings, maxSize }
  if (flags.dryRun) return await previewPath(context, path, before, options)
  const sending = sendVersion(context, name, () => ({ kind: 'path', path }), options)
  const result = await reportingStored(context, () => ({ name, before: before.state }), sending)
    .catch(orShortVersion(context, name))
  const effects = before.isReadable ? await effectsOf(context, before.state, result.version) : {}
  const { changes } = effects
  if (isSite(name) && changes !== undefined) printNotes(context, await storedSiteNotes(rootOf(context, result.version)))
  await reportVersion(context, { ...result, changes, effects }, before.state)
}

export const publish = command({
  usage: '<folder|file|CID|path>',
  minArguments: 1,
  description:
    `Stores content as the new version of a name. The name stays the same when the content changes, and by default keeps its last 10 versions and the last one of each of 30 days. Only changed files are read and uploaded, and unchanged content creates no version. An unchanged file or folder keeps its CID, even if kubo made it.

A new private name keeps modes and dates. A file that keeps changing or cannot be read is named and keeps its earlier content, and the exit code is 1.

The name becomes equal to the folder. If that removes or reverts files that this folder never had, such as those of \`name put\`, they are first kept in an unshared pin, NAME.rescued-DATE. An upload token keeps them in a name instead.

With --merge, only the changes in this folder are sent, and other people's changes stay. If both have changed a file, both files are kept. The folder remembers the option. To also receive their changes, use \`sync\` instead.

Every member of the cluster can read a version that is not encrypted. Encryption does not hide the sizes and dates of files, and does not prove who wrote a file. With --encrypt-to, each file and its name are encrypted on this computer, and an unchanged file is not stored again. The folder remembers the public keys, and its files are left out of plaintext uploads. Without a private key, the content is lost. \`keygen\` creates one.

An unshared version includes all dotfiles. With --share or --site, they are skipped, except for .well-known and those of --allow-hidden. The folders of pinswarm, its stores and its backups are always skipped, as are the temporary files of \`get\`. A file that holds an age private key is skipped, unless you give --allow-keys.

--exclude takes a path as your shell completes it, or a gitignore pattern. The folder remembers it until --unexclude. Check the result with --dry-run.

A publish that looks like an accident asks first, or fails and names the option that confirms it. A folder that merges or encrypts keeps its record in .pinswarm, so you can move it.

Later versions inherit --keep, --keep-for, --keep-daily, --keep-monthly, --copies, --allow-hidden, --preserve-mode and --preserve-mtime. A CID must be in the cluster. Only an /ipns/ path is fetched from the public network.

With --every or --at, the server of this machine runs the command, and saves it as a job if it succeeds. Later runs get only the source, --name, --site, --share, --max-size and the patterns. \`jobs\` lists and removes jobs.`,
  examples: [
    ['publish ./photos --name photos', 'store a version of a folder'],
    ['publish ./photos --name photos --every 1d', 'do that now, and then every day'],
    ['publish ./work --name work --keep-for 90d', 'keep every version for 90 days'],
    ['publish ./work --name work --keep-monthly 12', 'also keep the last version of each of 12 months'],
    ['publish ./photos --name photos --merge', 'add to a folder that other people also change'],
    ['publish ./taxes --name taxes --encrypt-to age1ql3z…', 'store files that the machines cannot read'],
    ['publish ./docs --name docs --share', 'print a link that follows the content'],
    ['publish ./dist --site blog.example.com', 'deploy a website'],
    ['publish ./dist --site blog.example.com --exclude dist/drafts --dry-run', 'see what a deployment would change']
  ],
  notes: 'To use a token, set CLUSTER_CREDENTIALS to it.',
  flags: publishFlags,
  run: async (given) => {
    const { args: [source = ''], flags } = given
    const context = {
      ...given,
      isQuiet: flags.quiet,
      flags: { ...flags, share: flags.share || flags.site !== undefined }
    }
    const name = nameOf(context)
    if (source === '') throw new UsageError('the path is empty. To publish the current folder, use "."')
    requireSource(context, source)
    const isLocal = existsSync(source) || (isName(source) && !/^\/ip[fn]s\//.test(source))
    if (createsJob(flags)) {
      return await (await import('../jobs/create.ts')).createPublishJob(given, publishFlags, { name, isLocal })
    }
    await reportingProgress(
      context,
      async () =>
        await (isLocal ? publishLocal(context, name, source) : publishPath(context, name, parseTarget(source)))
    )
    return 0
  }
})
