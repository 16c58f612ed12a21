/** `pinswarm jobs`. */
import { resolve } from 'node:path'
import { plural } from '../../../../src/base/encoding/counts.ts'
import { printable } from '../../../../src/base/encoding/printable.ts'
import { lastOutput, listJobs, removeJob, type StoredJob } from '../../../features/jobs/job-folder.ts'
import { dueTime } from '../../../features/jobs/schedule.ts'
import { isFolderLocked } from '../../../folder/lock.ts'
import { quoted } from '../../invocation.ts'
import { command, type CommandContext, UsageError } from '../command.ts'
import { formatDate, table, wrapped } from '../format/table.ts'
import { prettyJson } from '../output.ts'
import { commandOf } from './flags.ts'
import { jobServerOf, revealed, showRun } from './server.ts'
import { timingText } from './timing.ts'

/** All commands use only the configuration folder. */
const isOffline = (): boolean => true
const ofOneJob = { usage: '<JOB>', minArguments: 1, notes: 'JOB is the ID or the target from `jobs`.', isOffline }

async function findJob (context: CommandContext<{}>) {
  const { args: [text = ''] } = context
  const server = await jobServerOf(context, 'jobs')
  const jobs = await listJobs(server.folder.path)
  const [found, ...others] = [
    jobs.filter(({ id }) => id === text),
    jobs.filter(({ target }) => target === text.normalize() || target === text),
    jobs.filter(({ target }) => text !== '' && target === resolve(text))
  ].find((matches) => matches.length > 0) ?? []
  if (found === undefined) {
    throw new UsageError(`there is no job ${JSON.stringify(text)}. To list the jobs, run: ${server.program} jobs`)
  }
  if (others.length === 0) return { server, found }
  const ids = [found, ...others].map(({ id }) => id).join(', ')
  throw new UsageError(`several jobs write to ${found.target}. Give one of their IDs: ${ids}`)
}

/** Returns undefined after a failure, because only the server knows its backoff. */
const nextRunOf = (job: StoredJob, now: number): number | undefined =>
  job.lastError === undefined
    ? Math.max(now, dueTime({ ...job, lastSuccess: Math.min(job.lastSuccess, now) }))
    : undefined

const isoTime = (time: number | undefined): string | null => time ? new Date(time).toISOString() : null

const jsonOf = (job: StoredJob, now: number) => ({
  id: job.id,
  kind: job.kind,
  target: job.target,
  args: [...job.job?.args ?? []],
  interval_seconds: job.interval / 1000,
  at: job.at ?? null,
  time_zone: job.timeZone ?? null,
  last_success: isoTime(job.lastSuccess),
  next_run: isoTime(nextRunOf(job, now)),
  last_error: job.lastError ?? null,
  running: job.isRunning,
  left_out: (job.leftOut ?? []).map(({ path, since }) => ({ path, since: isoTime(since) }))
})

function rowOf (job: StoredJob, now: number): readonly string[] {
  const next = nextRunOf(job, now)
  const failed = job.job === undefined ? 'never' : 'retrying'
  const when = job.isRunning ? 'running' : next === undefined ? failed : next === now ? 'due' : formatDate(next)
  return [job.target, job.id, job.kind, timingText(job), formatDate(job.lastSuccess), when]
}

async function revealedJob (context: CommandContext<{}>, stored: StoredJob): Promise<StoredJob> {
  const [{ lastError, leftOut }, reveal] = [stored, async (text: string) => await revealed(context, stored.job, text)]
  return {
    ...stored,
    lastError: lastError && await reveal(lastError),
    leftOut: leftOut && await Promise.all(leftOut.map(async (file) => ({ ...file, path: await reveal(file.path) })))
  }
}

export const ls = command({
  description:
    `Lists the jobs of this machine, with their last success, their next run, their last error, and the files that they have left out. A job is a \`publish\` or a \`backup\` that was run with --every or --at. To change it, repeat that command.`,
  examples: [['jobs', 'list the jobs'], ['--enc json jobs', 'also print their arguments']],
  isOffline,
  run: async (context) => {
    const { out, err } = context
    const { folder, program } = await jobServerOf(context, 'jobs')
    const jobs = (await Promise.all((await listJobs(folder.path)).map(async (job) => await revealedJob(context, job))))
      .toSorted((a, b) => a.target.localeCompare(b.target))
    const now = Date.now()
    if (jobs.length > 0 && !await isFolderLocked(folder.path)) err('warning: the server is stopped, so no job runs\n')
    if (out.encoding === 'json') return await out.text(prettyJson(jobs.map((job) => jsonOf(job, now))))
    if (jobs.length === 0) return err('There are no jobs. To create one, add --every 1d to a publish or a backup.\n')
    const header = ['TARGET', 'ID', 'COMMAND', 'EVERY', 'LAST SUCCESS', 'NEXT RUN']
    await out.text([...table(header, jobs.map((job) => rowOf(job, now)))].join(''))
    await out.text(`\n${jobs.flatMap(({ id, job }) => job ? `${id}: ${printable(commandOf(job))}\n` : []).join('')}`)
    const timeZone = jobs.find((job) => job.timeZone !== undefined)?.timeZone
    if (timeZone !== undefined) await out.text(`\nThe server's time zone is ${printable(timeZone)}.\n`)
    for (const { id, target, lastError, leftOut } of jobs) {
      if (leftOut !== undefined) {
        const lines = [
          `${target} has left out ${plural(leftOut.length, 'file')}. For the cause, run: ${program} jobs log ${id}`,
          ...leftOut.map(({ path, since }) => `  ${path}, since ${formatDate(since)}`)
        ]
        await out.text(`\n${lines.map((line) => `${printable(line)}\n`).join('')}`)
      }
      if (lastError === undefined) continue
      await out.text(
        wrapped('', `${target} has failed: ${lastError}`, `For its output, run: ${program} jobs log ${id}`)
      )
    }
  }
})

export const run = command({
  ...ofOneJob,
  description:
    'Lets the server run a job now, prints its output, and exits with its exit code. Ctrl-C cancels the run.',
  examples: [['jobs run /mnt/usb/cluster', 'back up, now that the disk is connected']],
  run: async (context) => {
    const { server, found: { job, lastError } } = await findJob(context)
    if (job === undefined) throw new UsageError(lastError)
    const { exitCode, error = null } = await showRun(context, server, { job })
    await context.out.value({ id: job.id, exit_code: exitCode, error }, () => '')
    return exitCode
  }
})

export const log = command({
  ...ofOneJob,
  examples: [['jobs log photos', 'see why the publish of photos has failed']],
  run: async (context) => {
    const { server, found: { id, job } } = await findJob(context)
    const lines = await lastOutput(server.folder.path, id)
    if (lines === undefined) throw new UsageError(`no output is saved. Run: ${server.program} jobs run ${id}`)
    if (lines.length === 0) context.err('The last run has printed nothing. It is still running, or was interrupted.\n')
    const shown = await Array.fromAsync(lines, async ({ stream, text }) => ({
      stream,
      text: await revealed(context, job, text)
    }))
    await context.out.value(shown, (all) => all.map(({ text }) => `${text}\n`).join(''))
  }
})

export const rm = command({
  ...ofOneJob,
  description: 'Removes a job, and ends its run if there is one. Its name or its backup stays.',
  examples: [['jobs rm photos', 'stop publishing photos']],
  run: async (context) => {
    const { server, found: { id, kind, target } } = await findJob(context)
    await removeJob(server.folder.path, id)
    await context.out.value(
      { id, kind, target },
      () => `Removed the job ${id} for ${printable(quoted(target))}. No content was removed.\n`
    )
  }
})
