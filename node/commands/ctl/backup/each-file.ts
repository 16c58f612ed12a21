/** Works through the files of a snapshot, for `backup` and `restore`. */
import { mapConcurrently } from '../../../../src/base/async/concurrently.ts'
import { abortWith } from '../../../../src/base/async/signals.ts'
import { TaskGroup } from '../../../../src/base/async/task-group.ts'
import { formatCount } from '../../../../src/base/encoding/counts.ts'
import { printable } from '../../../../src/base/encoding/printable.ts'
import { type BackupFile, IncompleteFileError } from '../../../../src/features/backup/archive.ts'
import { type FileList, filesOf } from '../../../features/backup/file-lists.ts'
import type { CtlContext } from '../command.ts'
import { isInteractive, statusLine } from '../progress/progress.ts'
import { labelOf } from './snapshots.ts'
import { VersionCount } from './version-count.ts'

const concurrency = 16
/** The number of files that `FileJob.prepare` receives at a time. */
const batchSize = 256

/**
 * Runs `work`, and shows the result of `describe()` as a status line on a terminal. `work` can call `report` to print a
 * line on stderr, above the status line.
 */
export async function withStatus<T> (
  { err }: Pick<CtlContext, 'err'>,
  describe: () => string,
  work: (report: (text: string) => void) => Promise<T>
): Promise<T> {
  const [tasks, line] = [new TaskGroup(), isInteractive() ? statusLine(err) : undefined]
  if (line !== undefined) tasks.repeat('the status line', 200, () => line.update(describe()))
  try {
    return await work((text) => {
      line?.clear()
      err(`${printable(text)}\n`)
    })
  } finally {
    await tasks.stop()
    line?.clear()
  }
}

/** Thrown by a job for a file that it leaves out, and reports by itself. */
export class SkippedFileError extends Error {
  override name = 'SkippedFileError'
}

export interface Tally {
  /** The number of files that neither failed nor were skipped. */
  done: number
  /** The CIDs of the files that failed. */
  readonly failed: string[]
  /** The title of the first of them. */
  firstFailed?: string
  /** The CIDs of the files that were skipped. */
  readonly skipped: string[]
  readonly versions: { readonly done: VersionCount, readonly failed: VersionCount }
  /** True if a file list does not match its checksum. Files may then be missing from it, or have wrong options. */
  hasDamagedList: boolean
}

/** Files that are processed one after another. */
export type FileGroup = readonly BackupFile[]

export interface FileJob {
  /** Receives the files in batches, before `run` does. It can do the work on many small files with one request. */
  readonly prepare: (files: readonly BackupFile[]) => Promise<void>
  readonly run: (file: BackupFile, group: FileGroup) => Promise<void>
}

export interface FileWork {
  readonly progress: () => string
  /** Creates the job that processes the files. `signal` is aborted when the run ends. */
  readonly createJob: (signal: AbortSignal) => FileJob
  /** Groups the files that must not be processed concurrently. @default a group for each file */
  readonly groupsOf?: (files: AsyncIterable<BackupFile>) => AsyncIterable<FileGroup>
}

async function* singleFiles (files: AsyncIterable<BackupFile>): AsyncGenerator<FileGroup> {
  for await (const file of files) yield [file]
}

async function* prepared (files: AsyncIterable<BackupFile>, job: FileJob): AsyncGenerator<BackupFile> {
  const batch: BackupFile[] = []
  async function* flush (): AsyncGenerator<BackupFile> {
    await job.prepare(batch)
    yield* batch.splice(0)
  }
  for await (const file of files) if (batch.push(file) === batchSize) yield* flush()
  yield* flush()
}

/** Runs a job on every file, and reports the files that fail. */
export async function forEachFile (
  context: CtlContext,
  snapshot: readonly FileList[],
  { progress, createJob, groupsOf = singleFiles }: FileWork
): Promise<Tally> {
  const versions = { done: new VersionCount(), failed: new VersionCount() }
  const tally: Tally = { done: 0, failed: [], skipped: [], versions, hasDamagedList: false }
  const total = formatCount(snapshot.reduce((sum, { count }) => sum + count, 0))
  const tasks = new TaskGroup()
  const [unlink, job] = [abortWith(tasks, context.signal), createJob(tasks.signal)]
  try {
    await withStatus(
      context,
      () => `${formatCount(tally.done + tally.failed.length + tally.skipped.length)} of ${total} done, ${progress()}`,
      async (report) => {
        const files = filesOf(snapshot, ({ path }) => {
          if (!tally.hasDamagedList) report(`${path} is damaged, so files may be missing or have wrong options`)
          tally.hasDamagedList = true
        })
        const run = async (group: FileGroup): Promise<void> => {
          for (const file of group) {
            try {
              await job.run(file, group)
              tally.done++
              versions.done.add(file.pin)
            } catch (error) {
              tasks.signal.throwIfAborted()
              if (error instanceof SkippedFileError) {
                tally.skipped.push(file.pin.cid.toString())
                continue
              }
              if (!(error instanceof IncompleteFileError)) throw error
              report(`${labelOf(file.pin)}: ${error.message}`)
              tally.firstFailed ??= labelOf(file.pin)
              tally.failed.push(file.pin.cid.toString())
              versions.failed.add(file.pin)
            }
          }
        }
        const tracked = async (group: FileGroup): Promise<void> => await tasks.track(run(group))
        for await (
          const outcome of mapConcurrently(groupsOf(prepared(files, job)), concurrency, tracked, 'completion')
        ) {
          tasks.signal.throwIfAborted()
          if ('error' in outcome) throw outcome.error
        }
      }
    )
  } finally {
    unlink()
    await tasks.stop(new Error('the run has ended'))
  }
  return tally
}
