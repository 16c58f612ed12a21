/** The part of a backup job that hashes old content, and copies damaged blocks again. */
import { mapConcurrently } from '../../../../src/base/async/concurrently.ts'
import { abortWith } from '../../../../src/base/async/signals.ts'
import { TaskGroup } from '../../../../src/base/async/task-group.ts'
import { plural } from '../../../../src/base/encoding/counts.ts'
import { printable } from '../../../../src/base/encoding/printable.ts'
import { type BackupFile, IncompleteFileError } from '../../../../src/features/backup/archive.ts'
import { backUpFile, type BackupSource } from '../../../../src/features/backup/back-up.ts'
import { remoteCluster } from '../../../client/remote-cluster.ts'
import { unaccepted } from '../../../features/backup/accepted-losses.ts'
import type { CarArchive } from '../../../features/backup/car-archive.ts'
import { Round } from '../../../features/backup/round.ts'
import { quoted } from '../../invocation.ts'
import { type CtlContext, DamageError } from '../command.ts'
import { humanBytes } from '../format/humanize.ts'
import { type BackupLoss, lossesOf, warnOf } from './verify-losses.ts'
import { carText } from './verify.ts'

const concurrency = 16
/** How long to search for a block of a file that is no longer pinned, in ms. Most of these are gone. */
const unpinnedTimeout = 5000

/** Searches for each block once, because many versions can lack the same one. A search that ends is progress. */
function searchingOnce (source: BackupSource, { job }: CtlContext): BackupSource {
  const failures = new Map<string, IncompleteFileError>()
  return {
    pinGet: source.pinGet,
    async *blocks (wanted) {
      for await (const block of source.blocks(wanted.filter(({ cid }) => !failures.has(cid.toString())))) {
        job?.report('progress')
        yield block
      }
    },
    block: async (root, cid) => {
      const failure = failures.get(cid.toString())
      if (failure !== undefined) throw failure
      try {
        return await source.block(root, cid)
      } catch (error) {
        if (error instanceof IncompleteFileError) failures.set(cid.toString(), error)
        throw error
      } finally {
        job?.report('progress')
      }
    }
  }
}

/** Copies those missing blocks of the files that the cluster still has. */
async function repair (
  context: CtlContext,
  archive: CarArchive,
  files: readonly BackupFile[],
  timeout: number | undefined
): Promise<void> {
  const tasks = new TaskGroup()
  const [unlink, { signal }] = [abortWith(tasks, context.signal), tasks]
  const connect = (ms: number | undefined) => searchingOnce(remoteCluster(context.client, signal, ms), context)
  const [pinned, unpinned] = [connect(timeout), connect(timeout ?? unpinnedTimeout)]
  const copy = async (file: BackupFile): Promise<void> =>
    await backUpFile(file, await pinned.pinGet(file.pin.cid) === undefined ? unpinned : pinned, archive, { signal })
  try {
    const tracked = async (file: BackupFile): Promise<void> => await tasks.track(copy(file))
    for await (const outcome of mapConcurrently(files, concurrency, tracked, 'completion')) {
      signal.throwIfAborted()
      if ('error' in outcome && !(outcome.error instanceof IncompleteFileError)) throw outcome.error
    }
  } finally {
    unlink()
    await tasks.stop(new Error('the repair has ended'))
  }
  await archive.flush()
}

function lossError ({ program }: CtlContext, folder: string, losses: readonly BackupLoss[]): DamageError {
  const files = losses.filter(({ file }) => file !== undefined).length
  const causes = [
    ...files > 0 ? [`content of ${plural(files, 'file')} that the cluster did not supply again`] : [],
    ...losses.length > files ? [plural(losses.length - files, 'list of files', 'lists of files')] : []
  ]
  return new DamageError(
    `the backup has lost ${
      causes.join(', and ')
    }. Check the backup disk, and that all machines are online. If the loss remains, accept it with: ${program} backup --accept-loss ${
      printable(quoted(folder))
    }`
  )
}

/**
 * In a job, hashes the old content that is due, repairs what it can, and prints a line about it. Returns the error with
 * which the run must fail, if a loss remains that the user has not accepted. `timeout` is that of `--search-timeout`.
 */
export async function verifyPart (
  context: CtlContext,
  folder: string,
  archive: CarArchive,
  timeout: number | undefined
): Promise<DamageError | undefined> {
  const { job } = context
  if (job === undefined) return undefined
  const [round, { written }] = [await Round.open(folder, archive), archive.blocks]
  const hashed = await round.advance({
    interval: job.interval,
    onBlock: () => job.report('progress'),
    onDamage: (car) => warnOf(context, [carText(car)])
  })
  let losses = round.needsCheck ? await lossesOf(context, folder, archive) : []
  const files = losses.flatMap(({ file }) => file ?? [])
  if (files.length > 0) {
    await repair(context, archive, files, timeout)
    losses = await lossesOf(context, folder, archive)
  }
  const [repaired, open] = [archive.blocks.written - written, await unaccepted(folder, losses)]
  if (open.length === 0 && round.needsCheck) await round.markChecked()
  warnOf(context, [
    ...open.map(({ text }) => text),
    round.total === 0 && repaired === 0
      ? 'Checked nothing, because the backup has no old content.'
      : `Checked ${humanBytes(hashed)} of ${humanBytes(round.total)} of old content${
        repaired === 0 ? '' : `, and repaired ${plural(repaired, 'block')}`
      }.`
  ])
  return open.length === 0 ? undefined : lossError(context, folder, open)
}
