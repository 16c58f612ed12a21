/** `pinswarm publish`. */
import { existsSync } from 'node:fs'
import { printable } from '../../../../src/encoding/printable.ts'
import { listText } from '../../../../src/format-list.ts'
import { readSize } from '../../../../src/input/size.ts'
import type { NameState } from '../../../../src/names/names.ts'
import { parseName, sitePrefix } from '../../../../src/names/syntax.ts'
import { command, type CommandContext, optional, toggle, UsageError } from '../command.ts'
import { parseTarget } from '../ids.ts'
import { explainUnsupported, findName, sendVersion } from '../names/requests.ts'
import { isName } from '../names/resolve.ts'
import { isForbidden } from '../names/upload-token.ts'
import type { OnModified } from '../upload/files.ts'
import { exclusionsOf, filterFlags } from '../upload/filter.ts'
import { allowedHidden, publishOptionsOf, versionFlags } from './flags.ts'
import { LocalContent } from './local-content.ts'
import { reportVersion } from './outcome.ts'
import { uploadVersion } from './upload-version.ts'

const publishFlags = {
  name: optional('name', 'the name to publish to', 'n'),
  site: optional('host', 'publish a website; short for `--name site:HOST --share`'),
  ...versionFlags,
  exclude: filterFlags.exclude,
  ignoreFile: filterFlags.ignoreFile,
  allowShrink: toggle('accept an empty folder, or less than half the size of the current version'),
  full: toggle('upload everything, without comparing it with the current version'),
  maxSize: optional('size', 'the most to fetch for a CID or path, such as 500MB; required for /ipns/')
} as const
type Context = CommandContext<typeof publishFlags>

/** The most paths that a message lists. */
const maxListed = 20
const listed = (paths: ReadonlySet<string>): string =>
  printable(listText([...paths].sort().slice(0, maxListed), paths.size).toWellFormed())

function nameOf ({ flags: { name, site } }: Context): string {
  if ((name === undefined) === (site === undefined)) {
    throw new UsageError('give either --name or --site, as in: publish ./photos --name photos')
  }
  return parseName(name ?? `${sitePrefix}${site}`)
}

const waitNeedsRead = '--wait needs a token with the scope read'

/** Detects an upload token, which can read its names but cannot compare or edit their content. */
const isUploadOnly = async ({ client, signal }: Context, name: string): Promise<boolean> =>
  name.startsWith('users/') && await client.version({ signal }).then(() => false, isForbidden)

/** Returns undefined for a new name, and for a token that may publish but not read. */
const readableState = async (context: Context, name: string): Promise<NameState | undefined> =>
  await findName(context, name).catch((cause: unknown) => {
    if (!isForbidden(cause)) throw cause
    if (context.flags.wait) throw new UsageError(waitNeedsRead, { cause })
    return undefined
  })

async function publishPath (context: Context, name: string, path: string): Promise<void> {
  const { flags } = context
  if (flags.exclude.length + flags.ignoreFile.length > 0) {
    throw new UsageError('--exclude and --ignore-file apply only to a folder on this computer')
  }
  if (path.startsWith('/ipns/') && flags.maxSize === undefined) {
    throw new UsageError('the size of an /ipns/ path is unknown. Give a limit, as in: --max-size 500MB')
  }
  const maxSize = readSize(flags.maxSize ?? '')
  if (flags.maxSize !== undefined && maxSize === undefined) {
    throw new UsageError('--max-size must be a size, such as 500MB')
  }
  const state = await readableState(context, name)
  const options = { ...publishOptionsOf(flags, state), maxSize }
  await reportVersion(context, await sendVersion(context, name, () => ({ kind: 'path', path }), options), state)
}

async function publishLocal (context: Context, name: string, path: string): Promise<void> {
  const { flags, err } = context
  if (flags.maxSize !== undefined) {
    throw new UsageError('--max-size applies only to a CID, an /ipfs/ path or an /ipns/ path')
  }
  const state = await readableState(context, name)
  const uploadOnly = await isUploadOnly(context, name)
  if (uploadOnly && flags.wait) throw new UsageError(waitNeedsRead)
  const content = await LocalContent.open(path, {
    isExcluded: await exclusionsOf(flags),
    allowedHidden: flags.share ? allowedHidden(flags, state) : undefined
  })
  const totals = await content.totals()
  const { skippedHidden, skippedSpecial } = content
  if (skippedHidden.size > 0) {
    err(`Skipped hidden files: ${listed(skippedHidden)}\nTo make one public, use --allow-hidden NAME.\n`)
  }
  if (skippedSpecial.size > 0) err(`warning: skipped sockets, FIFOs and devices: ${listed(skippedSpecial)}\n`)
  if (totals.files === 0 && !flags.allowShrink) {
    throw new UsageError(
      `${path} has no files to publish. Check that it is complete and mounted, or use --allow-shrink`
    )
  }
  if (name.startsWith(sitePrefix) && (await content.totals(new Set(['index.html']))).files === 0) {
    err(`warning: ${printable(path)} has no index.html, so the site's home page lists all of its files\n`)
  }
  const modified = new Set<string>()
  const onModified: OnModified = (file, what) => void modified.add(`${file} was ${what}`)
  const options = { ...publishOptionsOf(flags, state), refuseShrink: !flags.allowShrink }
  const upload = { name, content, totals, options, onModified }
  await reportVersion(
    context,
    await uploadVersion(context, upload, flags.full || uploadOnly ? undefined : state).catch(explainUnsupported),
    state
  )
  if (modified.size > 0) {
    throw new Error(`the version may be inconsistent: ${listed(modified)} while being read. Publish it again`)
  }
}

export const publish = command({
  usage: '<folder|file|CID|path>',
  minArguments: 1,
  description:
    `Stores content as the new version of a name. The name stays the same when the content changes, and its last 10 versions are kept. Only changed files are uploaded, and unchanged content creates no version.

A private version includes all dotfiles. With --share or --site, they are skipped, except for .well-known and those of --allow-hidden. Modes and times are not stored.

Later versions inherit --keep, --keep-for, --copies and --allow-hidden, but never --share. A CID must be in the cluster. Only an /ipns/ path is fetched from the public network.`,
  examples: [
    ['publish ./photos --name photos', 'store a version of a folder'],
    ['publish ./work --name work --keep-for 90d', 'keep every version for 90 days'],
    ['publish ./docs --name docs --share', 'print a link that follows the content'],
    ['publish ./dist --site blog.example.com', 'deploy a website']
  ],
  notes: 'To use a token, set CLUSTER_CREDENTIALS to it.',
  flags: publishFlags,
  run: async (given) => {
    const { args: [source = ''], flags } = given
    const context = { ...given, flags: { ...flags, share: flags.share || flags.site !== undefined } }
    const name = nameOf(context)
    if (source === '') throw new UsageError('the path is empty. To publish the current folder, use "."')
    const isLocal = existsSync(source) || (isName(source) && !/^\/ip[fn]s\//.test(source))
    await (isLocal ? publishLocal(context, name, source) : publishPath(context, name, parseTarget(source)))
  }
})
