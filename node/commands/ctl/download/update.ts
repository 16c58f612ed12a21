/** `get --update`, which brings an existing file or folder to the state of the stored content. */
import { renameSync, statSync } from 'node:fs'
import { basename, dirname, join } from 'node:path'
import { toArray } from '../../../../src/base/async/to-array.ts'
import { formatCount } from '../../../../src/base/encoding/counts.ts'
import { printable } from '../../../../src/base/encoding/printable.ts'
import { shortList } from '../../../../src/base/format-list.ts'
import type { Decryption } from '../../../../src/content/encryption/cipher.ts'
import { syncFolder } from '../../../system/fsync-directory.ts'
import { quoted } from '../../invocation.ts'
import { type CtlContext, UsageError } from '../command.ts'
import { peek, sourceOf } from '../content-source.ts'
import { humanBytes } from '../format/humanize.ts'
import type { Target } from '../lookup/resolve.ts'
import { interruptedDownloads } from '../partial.ts'
import { isInteractive, statusLine } from '../progress/progress.ts'
import { namesIn } from './create.ts'
import { decide } from './decide.ts'
import { DownloadBase, isCopyOf } from './download-base.ts'
import { download } from './download.ts'
import type { Deviation } from './entry.ts'
import { localEntryAt } from './local-entry.ts'
import { requireExact } from './report.ts'
import { StoredCopies } from './stored-copies.ts'
import { type Outcome, Updater } from './updater.ts'

export interface UpdateRequest {
  readonly target: Target
  /** The value of `-o`, or an empty string. */
  readonly output: string
  /** The name that a download of the target gets inside a folder. */
  readonly name: string
  /** Identifies the content across its versions. */
  readonly origin: string
  readonly overwrite: boolean
  readonly dryRun: boolean
  readonly timeout: number | undefined
  readonly decryption: Decryption | undefined
}

const isFolderAt = (path: string): boolean => localEntryAt(path)?.stats.isDirectory() === true
const leadsToFolder = (path: string): boolean => statSync(path, { throwIfNoEntry: false })?.isDirectory() === true

/**
 * Returns the path to update. `get -o FOLDER` has created either FOLDER itself or, if that existed, an entry in it, so
 * the entries of FOLDER decide which of the two is meant. Throws UsageError if both are possible.
 */
async function destinationOf (context: CtlContext, request: UpdateRequest, isFolder: boolean): Promise<string> {
  const { target, output, name, origin, timeout } = request
  if (output === '') return name
  if (!isFolderAt(output)) return output
  const inner = join(output, name)
  if (!isFolder) return inner
  const hasInner = isFolderAt(inner) || interruptedDownloads(inner, origin).length > 0
  if (!hasInner || /[/\\]\.$/.test(output)) return output
  const root = await sourceOf(context, target.reader).node(target.path, { signal: context.signal, timeout })
  const present = new Set(await namesIn(output))
  const stored = root.kind === 'directory' ? await toArray(root.entries) : []
  const common = stored.map((entry) => entry.name).filter((each) => present.has(each))
  if (common.length === 0) return inner
  if (common.length > 1 && common.includes(name)) return output
  if (await isCopyOf(context, target, output) && !await isCopyOf(context, target, inner)) return output
  throw new UsageError(
    `both ${output} and ${inner} may be the folder to update. Choose one with -o ${
      quoted(`${output.replace(/\/+$/, '')}/.`)
    } or -o ${quoted(`${inner}/.`)}`
  )
}

/** Moves the folder of an interrupted `get` to `path`, if that is free. Returns the path to update. */
async function resume ({ err }: CtlContext, { origin, dryRun }: UpdateRequest, path: string): Promise<string> {
  const partials = [...interruptedDownloads(path, origin)]
  const partial = localEntryAt(path) === undefined ? partials.pop() : undefined
  for (const each of partials) err(`${printable(each)} is left from an interrupted download, and is not used.\n`)
  if (partial === undefined) return path
  err(`Continuing the download in ${printable(partial)}\n`)
  if (dryRun) return partial
  renameSync(partial, path)
  await syncFolder(dirname(path))
  return path
}

function summaryOf ({ added, replaced, adjusted, unchanged, kept }: Record<Outcome, number>): string {
  const counts = { added, replaced, ...adjusted > 0 && { adjusted }, unchanged, ...kept > 0 && { kept } }
  return Object.entries(counts).map(([outcome, count]) => `${formatCount(count)} ${outcome}`).join(', ')
}

/** Updates the local copy of a target, and prints each change. Throws if any entry still differs afterwards. */
export async function updateInPlace (context: CtlContext, request: UpdateRequest): Promise<void> {
  const [{ signal, out }, { target, timeout, decryption, dryRun }] = [context, request]
  const decrypt = decryption?.decrypt
  const source = sourceOf(context, target.reader)
  const isFolder = (await peek(source, target.path, { signal, timeout })).kind === 'directory'
  let path = await destinationOf(context, request, isFolder)
  // A folder that does not exist yet cannot be created as `FOLDER/.`.
  if (basename(path) === '.' && localEntryAt(path) === undefined) path = dirname(path)
  if (!leadsToFolder(dirname(path))) {
    throw new UsageError(`the folder ${dirname(path)} does not exist. Create it first`)
  }
  if (localEntryAt(path)?.stats.isSymbolicLink() === true && (isFolder || leadsToFolder(path))) {
    throw new UsageError(`${path} is a symbolic link. To update the folder that it points to, give that folder to -o`)
  }
  context.err(`${dryRun ? 'Comparing' : 'Updating'} ${printable(path)}\n`)
  if (isFolder) path = await resume(context, request, path)

  const counts = { added: 0, replaced: 0, adjusted: 0, unchanged: 0, kept: 0 }
  const status = isInteractive() ? statusLine(context.err) : undefined
  const err = (text: string): void => {
    status?.clear()
    context.err(text)
  }
  const copies = new StoredCopies({ ...context, err }, target, decrypt)
  const base = await DownloadBase.open(context, target, path, { decryption, isDryRun: dryRun })
  await base?.begin()
  const updater = new Updater(path, {
    isDryRun: dryRun,
    decide: async (local, entry) => await decide(copies, local, entry, request.overwrite, base),
    onOutcome: async (change, relative, isFolderEntry) => {
      counts[change]++
      if (change === 'unchanged') return
      const shown = (relative || basename(path)).toWellFormed() + (isFolderEntry ? '/' : '')
      status?.clear()
      // In text, the kept entries are listed at the end, with their reasons.
      await out.value(
        { change, path: shown },
        () => change === 'kept' ? '' : `${change.padEnd(9)}${printable(shown)}\n`
      )
    }
  })
  const progress = (): string => `${summaryOf(counts)}, ${humanBytes(updater.receivedBytes)} received`
  const timer = status && setInterval(() => status.update(progress()), 200)
  const byPath = target.reader !== undefined
  let deviations: readonly Deviation[]
  try {
    const found = await download(source, target.path, path, { signal, timeout, decrypt, byPath, updater, base })
    deviations = [...found, ...updater.deviations]
  } finally {
    clearInterval(timer)
    status?.clear()
    await base?.save()
  }
  err(`${summaryOf(counts)}.${dryRun ? ' This was a dry run, so nothing was changed.' : ''}\n`)
  const renamed = new Set(deviations.flatMap((each) => each.kind === 'renamed' ? [join(each.path)] : []))
  const { removed, own } = Object.groupBy(
    updater.extras.filter((each) => !renamed.has(each.path)),
    (each) => base?.staysRemoved(each.path) === true ? 'removed' : 'own'
  )
  const listed = (extras: typeof updater.extras): string => printable(shortList(extras.map(({ relative }) => relative)))
  if (removed !== undefined) {
    err(
      `Removed or moved by someone else, and left alone here: ${
        listed(removed)
      }\nA publish adds them again only if you change them.\n`
    )
  }
  if (own !== undefined) {
    err(`Only on this computer, and left alone: ${listed(own)}\nA publish of the folder would add them.\n`)
  }
  requireExact(
    deviations.map((each) => ({ ...each, entry: each.entry || basename(path) })),
    err,
    `the ${dryRun ? 'dry run' : 'update'} has finished, but`
  )
}
