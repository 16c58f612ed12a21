/** `pinswarm publish`. */
import { existsSync } from 'node:fs'
import { errorText } from '../../../../src/base/component.ts'
import { printable } from '../../../../src/base/encoding/printable.ts'
import { readSize } from '../../../../src/base/input/size.ts'
import { storesAttributes } from '../../../../src/content/adder/attributes.ts'
import { type ChangeCounts, changePath, countChanges } from '../../../../src/content/versions/changes.ts'
import type { NameState, NameVersion } from '../../../../src/content/versions/names.ts'
import { parseName, sitePrefix } from '../../../../src/content/versions/syntax.ts'
import { versionId } from '../../../../src/content/versions/version-ids.ts'
import { quoted } from '../../invocation.ts'
import { command, type CommandContext, ifGiven, optional, toggle, UsageError } from '../command.ts'
import { printNotes } from '../commands/share/targets.ts'
import { prepareBases } from '../folder-base/folder-base.ts'
import { ReadLog } from '../folder-base/read-log.ts'
import { parseTarget } from '../ids.ts'
import { reportingProgress } from '../job-progress.ts'
import { everyFlag } from '../jobs/flags.ts'
import { explainUnsupported, findName, type PublishContext, sendVersion } from '../lookup/requests.ts'
import { asStored, isName } from '../lookup/resolve.ts'
import { isForbidden, isUploadOnly } from '../lookup/upload-token.ts'
import { resolveAttributes, warnOfAttributes } from './attributes.ts'
import { previewLocal, previewPath } from './dry-run.ts'
import { publishOptionsOf, sourceFlags, versionFlags } from './flags.ts'
import {
  encryptionFlags,
  refuseStoredSource,
  rememberWithoutName,
  resolveEncryption,
  warnOfOldVersions
} from './folder-encryption.ts'
import { jobOptions, reportingStored, requireBase, requireSameName, requireSource } from './job-guards.ts'
import { cacheFolder, FileCache } from './local/file-cache.ts'
import { openLocal } from './local/source.ts'
import { orShortVersion, reportVersion } from './outcome.ts'
import { printPaths } from './print-changes.ts'
import { openBase, type PublishBase } from './publish-base.ts'
import { isSite, requireShareable, siteNotes, storedSiteNotes } from './site-checks.ts'
import { uploadVersion, warnOfNewCids } from './upload-version.ts'
import type { Upload } from './upload.ts'
import { changesOfVersions, treeOf } from './versions.ts'

const publishFlags = {
  name: optional('name', 'the name to publish to', 'n'),
  site: optional('host', 'publish a website; short for `--name site:HOST --share`'),
  every: everyFlag,
  ...versionFlags,
  merge: ifGiven(toggle("send only this folder's changes, and keep other people's; stays on until --merge=false")),
  dryRun: toggle('list what would be added, changed and removed, and publish nothing'),
  quiet: toggle('print only the CID of the content, and warnings', 'q'),
  ...encryptionFlags,
  ...sourceFlags,
  excludeBase: optional('folder', 'read the paths in patterns relative to this folder, instead of the working folder'),
  allowShrink: toggle('accept an empty folder, or less than half the size of the current version'),
  full: toggle('read and upload every file, even if it seems unchanged, and compute all CIDs anew'),
  maxSize: optional('size', 'the most to fetch for a CID or path, such as 500MB; required for /ipns/')
} as const
type Context = CommandContext<typeof publishFlags> & PublishContext

/** The state of a name before the publish. */
interface Before {
  readonly state: NameState | undefined
  /** False for a token that may publish, but cannot read the content of versions. */
  readonly isReadable: boolean
}

const needsRead = 'needs a token with the scope read, or an upload token of pinswarm 0.7.0 or later'

function nameOf ({ flags: { name, site } }: Context): string {
  if ((name === undefined) === (site === undefined)) {
    throw new UsageError('give either --name or --site, as in: publish ./photos --name photos')
  }
  return parseName(name ?? `${sitePrefix}${site}`)
}

async function readBefore (context: Context, name: string): Promise<Before> {
  const { flags: { wait, dryRun }, err } = context
  const before = await findName(context, name).then(
    async (state) => ({ state, isReadable: !await isUploadOnly(context, name) }),
    (error: unknown) => {
      if (!isForbidden(error)) throw error
      return { state: undefined, isReadable: false }
    }
  )
  requireSameName(context, name, before.state)
  if (!before.isReadable && wait) throw new UsageError(`--wait ${needsRead}`)
  if (!before.isReadable && dryRun) {
    err(
      'This token cannot read the current version, so all files are listed as added, and their size is not compared with it.\n'
    )
  }
  return before
}

/** Counts the changes in a new version. The version is already published, so an error is printed instead of thrown. */
async function countStored (
  context: Context,
  { state, isReadable }: Before,
  version: NameVersion
): Promise<ChangeCounts | undefined> {
  if (!isReadable) return undefined
  return await countChanges(changesOfVersions(context, state?.current, version)).catch((error: unknown) => {
    context.err(`The changes could not be counted: ${printable(errorText(error))}\n`)
    return undefined
  })
}

async function publishPath (context: Context, name: string, given: string): Promise<void> {
  const { flags } = context
  refuseStoredSource(context)
  const { path } = given.startsWith('/ipns/') ? { path: given } : await asStored(context, { path: given })
  if (flags.exclude.length + flags.ignoreFile.length > 0 || storesAttributes(flags)) {
    throw new UsageError(
      '--exclude, --ignore-file, --preserve-mode and --preserve-mtime apply only to a folder on this computer'
    )
  }
  if (flags.merge === true) throw new UsageError('--merge applies only to a folder on this computer')
  if (path.startsWith('/ipns/') && flags.maxSize === undefined) {
    throw new UsageError('the size of an /ipns/ path is unknown. Give a limit, as in: --max-size 500MB')
  }
  const maxSize = readSize(flags.maxSize ?? '')
  if (flags.maxSize !== undefined && maxSize === undefined) {
    throw new UsageError('--max-size must be a size, such as 500MB')
  }
  const before = await readBefore(context, name)
  refuseStoredSource(context, before.state)
  const settings = { storesMode: flags.preserveMode, storesMtime: flags.preserveMtime }
  const options = { ...publishOptionsOf(flags, before.state), ...jobOptions(context), ...settings, maxSize }
  if (flags.dryRun) return await previewPath(context, { name, path, options }, before.state)
  const sending = sendVersion(context, name, () => ({ kind: 'path', path }), options)
  const result = await reportingStored(context, { name, before: before.state }, sending)
    .catch(orShortVersion(context, name))
  const changes = await countStored(context, before, result.version)
  if (isSite(name) && changes !== undefined) printNotes(context, await storedSiteNotes(treeOf(context, result.version)))
  await reportVersion(context, { ...result, changes }, before.state)
}

/**
 * Opens and checks the local content. Warns about the files that will be left out, or that the gateway will not serve.
 */
async function inspect (context: Context, name: string, path: string, state: NameState | undefined) {
  const { walk, content, totals } = await openLocal(context, path, state)
  if (isSite(name)) printNotes(context, await siteNotes(content))
  if (context.flags.share) await requireShareable(name, content)
  return { walk, content, totals }
}

/**
 * Applies `--merge` to the base of the content. `problem` is the reason why no base can be saved, if there is one.
 */
async function baseFor (
  context: Context,
  { base, ownCids, content, cache }: Upload & PublishBase,
  { state, isReadable }: Before,
  problem: string | undefined
): Promise<Partial<PublishBase>> {
  const { merge, dryRun } = context.flags
  if (merge === undefined && base.merges && !context.isQuiet) context.err('This folder publishes with --merge.\n')
  if (merge === false && base.merges && !dryRun) {
    context.err(
      "This folder stops merging, so later publishes remove other people's files too, until you pass --merge.\n"
    )
  }
  base.merges = merge ?? base.merges
  if (base.merges) {
    if (content.kind === 'file') {
      throw new UsageError('--merge needs a folder. To add one file to a name, use "name put"')
    }
    if (!isReadable) throw new UsageError(`--merge ${needsRead}`)
    if (problem !== undefined) {
      throw new UsageError(
        `--merge must save the base of the folder, but ${problem}. Set XDG_STATE_HOME to a writable folder`
      )
    }
  }
  if (!isReadable) return {}
  content.log = new ReadLog()
  // Hashing rewrites the cache, which may be the only record of what the folder had.
  if (state !== undefined && dryRun && !base.exists) cache.freeze()
  if (state !== undefined && !dryRun && (base.merges || base.entries.size > 0)) await base.save(state.current.author)
  return { base, ownCids }
}

/** Lists the files that a publish without a base has removed, because they may have been other people's. */
async function listRemoved (
  context: Context,
  { name, current, versions }: NameState,
  version: NameVersion
): Promise<void> {
  const paths: string[] = []
  await countChanges(changesOfVersions(context, current, version), (each) => {
    if (each.change === 'removed') paths.push(changePath(each, name))
  })
  const earlier = quoted(`${name}@${versionId(current, versions)}`)
  context.err(`${printable(`Removed, and kept only as long as the version ${earlier}:`)}\n`)
  printPaths(context, paths, `${context.program} name diff ${quoted(name)}`)
}

async function publishLocal (context: Context, name: string, path: string): Promise<void> {
  const { flags } = context
  if (flags.maxSize !== undefined) {
    throw new UsageError('--max-size applies only to a CID, an /ipfs/ path or an /ipns/ path')
  }
  const before = await readBefore(context, name).catch(async (error: unknown) => {
    if (!flags.dryRun) await rememberWithoutName(context, name, path)
    throw error
  })
  const attributes = await resolveAttributes(context, before.state, before.isReadable)
  // Create these folders before the walk, because they may be inside the source.
  const folder = before.isReadable ? await cacheFolder(context.environment) : undefined
  const baseProblem = before.isReadable ? await prepareBases(context.environment).catch(errorText) : undefined
  const { walk, content, totals } = await inspect(
    { ...context, flags: { ...flags, ...attributes.flags } },
    name,
    path,
    before.state
  )
  const opened = await openBase(context, { name, content, cache: new FileCache(folder, name) }, before.state)
  await requireBase(context, name, content, opened.base, baseProblem)
  const encryption = await resolveEncryption(context, name, opened.base, before.state)
  content.encryption = encryption
  const isFull = flags.full || encryption?.isChange === true
  const options = {
    ...publishOptionsOf(flags, before.state),
    ...jobOptions(context),
    refuseShrink: !flags.allowShrink,
    recipientsHash: encryption?.recipientsHash,
    // A token that cannot read the name leaves it to the server whether the recipients change.
    changeRecipients: flags.changeRecipients && (before.state === undefined || encryption?.isChange),
    ...attributes.options
  }
  // The cache may give an unchanged file its stored CID, with attributes that `--preserve-…=false` must remove.
  const cached = (flag: boolean | undefined) => flag === false ? 'removed' : flag === true
  // On Windows, the CIDs that pinswarm up to 0.5.0 has cached include invented modes, and must not be reused.
  const preserveMode = walk.lacksModes ? 'read-only' : cached(attributes.flags.preserveMode)
  const preserveMtime = cached(attributes.flags.preserveMtime)
  const isEncrypted = encryption && true
  const cache = new FileCache(folder, name, { path: content.path, preserveMode, preserveMtime, isEncrypted })
  if (!flags.full) await cache.load()
  const merges = (flags.merge ?? opened.base.merges) && encryption?.isChange !== true
  const reusable = isFull && !merges ? undefined : before.state?.current
  const onReplaced = async (): Promise<void> => {
    await encryption?.remember()
    if (options.changeRecipients === true && (before.state !== undefined || !before.isReadable)) {
      warnOfOldVersions(context, name, before.state, encryption?.keptHash)
    }
  }
  const source = { name, content, totals, options, cache, reusable, onReplaced }
  const upload = { ...source, ...await baseFor(context, { ...source, ...opened }, before, baseProblem) }
  if (flags.dryRun) {
    // Its header would mark the folder as encrypted.
    if (isEncrypted) cache.freeze()
    return await previewLocal(context, upload, before.state, { isReadable: before.isReadable, isFull })
  }
  // A failed upload must not let the next run send plaintext. Keys that the name may refuse do not replace known ones.
  if (before.state === undefined ? opened.base.recipients === undefined : !encryption?.isChange) {
    await encryption?.remember()
  }
  const sending = uploadVersion(context, upload, before.isReadable ? before.state : undefined, isFull)
  const { replaced = before.state, ...result } = await reportingStored(
    context,
    { name, before: before.state, walk },
    sending
  )
    .catch(explainUnsupported).catch(async (error: unknown) => ({
      replaced: undefined,
      ...await orShortVersion(context, name)(error)
    }))
  const isNew = before.isReadable && replaced === undefined
  const changes = result.changes ?? (isNew
    ? { added: totals.files, changed: 0, removed: 0 }
    : await countStored(context, { ...before, state: replaced }, result.version))
  if (before.isReadable && replaced !== undefined && upload.base?.merges !== true) {
    // Only a full upload has no changes yet.
    if (result.changes === undefined) await warnOfNewCids(context, upload, replaced, result.version)
    if (upload.ownCids === undefined && !isSite(name) && changes?.removed) {
      await listRemoved(context, replaced, result.version)
    }
  }
  warnOfAttributes(context, attributes, result.version)
  await reportVersion(context, { ...result, changes }, replaced)
  walk.requireUnmodified('the version', 'Publish it again')
}

export const publish = command({
  usage: '<folder|file|CID|path>',
  minArguments: 1,
  description:
    `Stores content as the new version of a name. The name stays the same when the content changes, and its last 10 versions are kept. Only changed files are read and uploaded, and unchanged content creates no version. An unchanged file or folder keeps its CID, even if kubo made it.

The name becomes equal to the folder. If that removes or reverts files that this folder never had, such as those of \`name put\`, they are first kept in an unshared pin, NAME.rescued-DATE. An upload token keeps them in a name instead.

With --merge, only the changes in this folder are sent, and other people's changes stay. If both have changed a file, both files are kept. The folder remembers the option. To receive the others' files, run \`get --update\`.

Every member of the cluster can read a version that is not encrypted. Encryption does not hide the names and sizes of files, and does not prove who wrote a file. With --encrypt-to, each file is encrypted on this computer, and an unchanged file is not stored again. The folder remembers the public keys, and never publishes plaintext again. Without a private key, the content is lost. \`keygen\` creates one.

An unshared version includes all dotfiles. With --share or --site, they are skipped, except for .well-known and those of --allow-hidden. The folders of pinswarm, its stores and its backups are always skipped, as are the temporary files of \`get\`.

--exclude takes a path as your shell completes it, or a gitignore pattern. Check the result with --dry-run.

Later versions inherit --keep, --keep-for, --copies, --allow-hidden, --preserve-mode and --preserve-mtime, but no other flag. A CID must be in the cluster. Only an /ipns/ path is fetched from the public network.

With --every, the server of this machine runs the command, and saves it as a job if it succeeds. Later runs get only the source, --name, --site, --share, --max-size and the patterns. \`jobs\` lists and removes jobs.`,
  examples: [
    ['publish ./photos --name photos', 'store a version of a folder'],
    ['publish ./photos --name photos --every 1d', 'do that now, and then every day'],
    ['publish ./work --name work --keep-for 90d', 'keep every version for 90 days'],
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
    if (flags.every !== undefined) {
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
