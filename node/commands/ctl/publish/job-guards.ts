/** The additional rules of a `publish` that runs as a job. The server enforces those about names and sharing again. */
import { existsSync } from 'node:fs'
import { isAbsolute } from 'node:path'
import { formatCount, plural } from '../../../../src/base/encoding/counts.ts'
import { printable } from '../../../../src/base/encoding/printable.ts'
import { day, maxVersions, settingsOf } from '../../../../src/content/versions/history.ts'
import type { NameState } from '../../../../src/content/versions/names.ts'
import { retentionFor } from '../../../../src/features/publishing/retention-rules.ts'
import { jobOptions } from '../../../client/job-run.ts'
import { isShortUpload } from '../../../client/send-version.ts'
import { publishOptionsOf } from '../../../client/version-options.ts'
import { leftOutMessage } from '../../../features/jobs/job.ts'
import { quoted } from '../../invocation.ts'
import { type CtlContext, UsageError } from '../command.ts'
import type { VersionFlags } from './flags.ts'

type Context = CtlContext & { readonly flags: VersionFlags }

/** Throws if the source of a job is a missing local path, which must never be taken for content in the cluster. */
export function requireSource ({ job }: CtlContext, source: string): void {
  if (job === undefined || !isAbsolute(source) || /^\/ip[fn]s\//.test(source) || existsSync(source)) return
  throw new UsageError(
    `${source} does not exist, or this server cannot access it, so nothing was published. Mount its disk, or check its permissions. If it has moved, publish the new path with --every`
  )
}

/** Says how the first run has changed `keep-for`, and warns if that setting does not suit the interval. */
export function explainRetention (
  { job, flags, err, program }: Context,
  name: string,
  before: NameState | undefined,
  isSync = false
): void {
  if (job?.isFirst !== true) return
  const inherited = settingsOf(before).keepFor
  const options = { ...publishOptionsOf(flags, before), ...jobOptions(job, isSync) }
  const { keepFor, keepDaily, allowsThinning } = retentionFor(before, options)
  const change = `${program} name set ${quoted(name)} --keep-for DURATION${flags.share ? ' --share' : ''}`
  const print = (line: string): void => err(`${printable(line)}\n`)
  if (flags.keepFor === undefined && inherited === 0) {
    print(
      `${name} now keeps each version for ${
        plural(keepFor / day, 'day')
      }, so that frequent runs do not push out its history. To change that, run: ${change}`
    )
  }
  if (keepFor === 0 && !keepDaily) {
    print(`warning: with --keep-for 0, frequent runs can push out the history of ${name}`)
  }
  if (allowsThinning !== true && keepFor / job.interval >= maxVersions - 1) {
    print(
      `warning: if every run finds a change, ${name} reaches the limit of ${
        formatCount(maxVersions)
      } versions, and the job then fails. Use a longer --every, or shorten keep-for with: ${change}`
    )
  }
}

/** Awaits a publish, and tells the job's server if its version is stored, even with too few copies or without some files. */
export async function reportingStored<T> (
  context: Context,
  subject: () => {
    readonly name: string,
    readonly before: NameState | undefined,
    readonly leftOut?: Iterable<string> | undefined
  },
  publishing: Promise<T>
): Promise<T> {
  function report (): void {
    const { name, before, leftOut = [] } = subject()
    explainRetention(context, name, before)
    context.job?.report(leftOutMessage(leftOut))
    context.job?.report('stored')
  }
  const result = await publishing.catch((error: unknown) => {
    if (isShortUpload(error)) report()
    throw error
  })
  report()
  return result
}
