/** The additional rules of a `publish` that runs as a job. The server enforces those about names and sharing again. */
import { existsSync } from 'node:fs'
import { isAbsolute } from 'node:path'
import { formatCount } from '../../../../src/base/encoding/counts.ts'
import { printable } from '../../../../src/base/encoding/printable.ts'
import { maxVersions, settingsOf } from '../../../../src/content/versions/history.ts'
import type { NameState, PublishOptions } from '../../../../src/content/versions/names.ts'
import { requireUpdate } from '../../../../src/features/publishing/publish-rules.ts'
import { quoted } from '../../invocation.ts'
import { type CtlContext, UsageError } from '../command.ts'
import type { FolderBase } from '../folder-base/folder-base.ts'
import type { LocalWalk } from '../upload/local-walk.ts'
import { isShortUpload } from '../wait.ts'
import type { VersionFlags } from './flags.ts'
import type { LocalContent } from './local/content.ts'

type Context = CtlContext & { readonly flags: VersionFlags }

const defaultKeepFor = 30 * 86_400_000

const isRepeat = ({ job }: CtlContext): boolean => job?.isFirst === false

/** Throws if the source of a job is a missing local path, which must never be taken for content in the cluster. */
export function requireSource ({ job }: CtlContext, source: string): void {
  if (job === undefined || !isAbsolute(source) || /^\/ip[fn]s\//.test(source) || existsSync(source)) return
  throw new UsageError(
    `${source} does not exist, or this server cannot access it, so nothing was published. Mount its disk, or check its permissions. If it has moved, publish the new path with --every`
  )
}

/** Throws if a later run would create or share the name, before it reads any file. */
export function requireSameName (context: Context, name: string, state: NameState | undefined): void {
  if (isRepeat(context)) requireUpdate(name, state, context.flags)
}

export const jobOptions = ({ job }: CtlContext): PublishOptions =>
  job === undefined ? {} : job.isFirst ? { defaultKeepFor } : { unattended: true }

/** Matches the entries that a system leaves in an otherwise empty folder or disk. */
const systemEntry = /(?:^|\/)(?:\.|(?:desktop\.ini|Thumbs\.db|\$RECYCLE\.BIN|System Volume Information)(?:\/|$))/i

/** Returns true if the folder has had files of the user, and has none now. */
async function isEmptied (content: LocalContent, base: FolderBase): Promise<boolean> {
  if (![...base.entries].some(([path, { isFolder }]) => !isFolder && !systemEntry.test(path))) return false
  for await (const { relative, kind } of content.paths()) {
    if (kind !== 'directory' && !systemEntry.test(relative)) return false
  }
  return true
}

/**
 * Throws if a job cannot rely on the base, without which it would not merge, rescue or encrypt. `problem` is the reason
 * why no base can be saved, if there is one.
 */
export async function requireBase (
  context: CtlContext,
  name: string,
  content: LocalContent,
  base: FolderBase,
  problem: string | undefined
): Promise<void> {
  if (context.job === undefined) return
  if (problem !== undefined) {
    throw new UsageError(
      `a job must save the base of ${content.path}, but ${problem}. Set XDG_STATE_HOME to a folder that the server can write to, and publish with --every again`
    )
  }
  if (!isRepeat(context)) return
  if (!base.exists || base.isDamaged) {
    throw new UsageError(
      `the base of ${content.path} is ${
        base.isDamaged ? 'damaged' : 'missing'
      }, so nothing was published. Without it, a job cannot tell your changes from other people's. Check the changes with "${context.program} publish ${
        quoted(content.path)
      } --name ${quoted(name)} --dry-run", and publish with --every again`
    )
  }
  if (await isEmptied(content, base)) {
    throw new UsageError(
      `${content.path} has only hidden or system files left, so nothing was published. Check that it is complete and mounted, or publish it by hand with --allow-shrink`
    )
  }
}

/** Says how the first run has changed `keep-for`, and warns if that setting does not suit the interval. */
function explainRetention ({ job, flags, err, program }: Context, name: string, before: NameState | undefined): void {
  if (job?.isFirst !== true) return
  const inherited = settingsOf(before).keepFor
  const keepFor = flags.keepFor ?? (inherited || defaultKeepFor)
  const change = `${program} name set ${quoted(name)} --keep-for DURATION${flags.share ? ' --share' : ''}`
  const print = (line: string): void => err(`${printable(line)}\n`)
  if (flags.keepFor === undefined && inherited === 0) {
    print(
      `${name} now keeps each version for 30 days, so that frequent runs do not push out its history. To change that, run: ${change}`
    )
  }
  if (keepFor === 0) print(`warning: with --keep-for 0, frequent runs can push out the history of ${name}`)
  if (keepFor / job.interval >= maxVersions - 1) {
    print(
      `warning: if every run finds a change, ${name} reaches the limit of ${
        formatCount(maxVersions)
      } versions, and the job then fails. Use a longer --every, or shorten keep-for with: ${change}`
    )
  }
}

/**
 * Awaits a publish, and tells the job's server if its version is stored, even with too few copies. A version with files
 * that changed while `walk` read them does not count, because it may be inconsistent.
 */
export async function reportingStored<T> (
  context: Context,
  { name, before, walk }: { readonly name: string, readonly before: NameState | undefined, readonly walk?: LocalWalk },
  publishing: Promise<T>
): Promise<T> {
  function report (): void {
    explainRetention(context, name, before)
    try {
      walk?.requireUnmodified('the version')
      context.job?.report('stored')
    } catch { /* The command reports these files when it ends. */ }
  }
  const result = await publishing.catch((error: unknown) => {
    if (isShortUpload(error)) report()
    throw error
  })
  report()
  return result
}
