/** What `backup` and `restore` have in common: choosing a snapshot, and working through its files. */
import { mapConcurrently } from '../../../../src/async/concurrently.ts'
import { abortWith } from '../../../../src/async/signals.ts'
import { TaskGroup } from '../../../../src/async/task-group.ts'
import { type BackupFile, IncompleteFileError } from '../../../../src/backup/archive.ts'
import { formatCount, plural } from '../../../../src/encoding/counts.ts'
import { printable } from '../../../../src/encoding/printable.ts'
import { versionOf } from '../../../../src/names/record.ts'
import { type Pin } from '../../../../src/pin/pin.ts'
import { listFolderOf } from '../../../backup/backup-folder.ts'
import { type FileList, filesOf, listsIn, snapshotAt } from '../../../backup/file-lists.ts'
import { type CtlContext, integer, UsageError } from '../command.ts'
import { withTag } from '../names/resolve.ts'
import { isInteractive, statusLine } from '../progress.ts'

const concurrency = 16

export const snapshotFlag = integer('the number of an earlier snapshot to use instead of the latest')

/** Returns an argument that selects this file or version, even if others have its name. */
export const labelOf = (pin: Pin): string =>
  pin.name === '' ? pin.cid.toString() : withTag(versionOf(pin) ?? { name: pin.name, cid: pin.cid.toString() })

/** Returns the lists of a snapshot, or of the latest one for the number 0. */
export async function chooseSnapshot (folder: string, number: number): Promise<readonly FileList[]> {
  const lists = await listsIn(await listFolderOf(folder))
  if (lists.length === 0) throw new UsageError(`${folder} has no snapshot, because no file was ever backed up to it`)
  if (number !== 0 && !lists.some((list) => list.number === number)) {
    throw new UsageError(`${folder} has no snapshot ${number}. To list them, use "restore --snapshots"`)
  }
  return snapshotAt(lists, number || Infinity)
}

/** Runs `work` while a terminal shows `describe()`. `report` prints a line above it, on stderr. */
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

export interface Tally {
  /** The files that did not fail. */
  done: number
  failed: number
  /** True if a list does not match its checksum, so that files may be missing from it or have wrong options. */
  hasDamagedList: boolean
}

/** Runs a job on every file, and reports the files that fail. `createJob` receives the signal that ends the run. */
export async function forEachFile (
  context: Pick<CtlContext, 'err' | 'signal'>,
  snapshot: readonly FileList[],
  progress: () => string,
  createJob: (signal: AbortSignal) => (file: BackupFile) => Promise<void>
): Promise<Tally> {
  const tally: Tally = { done: 0, failed: 0, hasDamagedList: false }
  const total = plural(snapshot.reduce((sum, { count }) => sum + count, 0), 'file')
  const tasks = new TaskGroup()
  const [unlink, job] = [abortWith(tasks, context.signal), createJob(tasks.signal)]
  try {
    await withStatus(
      context,
      () => `${formatCount(tally.done + tally.failed)} of ${total}, ${progress()}`,
      async (report) => {
        const files = filesOf(snapshot, ({ path }) => {
          if (!tally.hasDamagedList) report(`${path} is damaged, so files may be missing or have wrong options`)
          tally.hasDamagedList = true
        })
        for await (
          const outcome of mapConcurrently(
            files,
            concurrency,
            async (file) => await tasks.track(job(file)),
            'completion'
          )
        ) {
          tasks.signal.throwIfAborted()
          if (!('error' in outcome)) tally.done++
          else if (outcome.error instanceof IncompleteFileError) {
            report(`${labelOf(outcome.item.pin)}: ${outcome.error.message}`)
            tally.failed++
          } else throw outcome.error
        }
      }
    )
  } finally {
    unlink()
    await tasks.stop(new Error('the run has ended'))
  }
  return tally
}
