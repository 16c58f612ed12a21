/** Copies the files of a list into a backup, and sets those apart whose content no machine has. */
import { checkFiles } from '../../../../src/api/client/verdict.ts'
import { machineName } from '../../../../src/cluster/members/machine-name.ts'
import { type BackupFile, IncompleteFileError } from '../../../../src/features/backup/archive.ts'
import { backUpFile, backUpRoots } from '../../../../src/features/backup/back-up.ts'
import { isOutdated } from '../../../../src/features/repair/reconciler/report.ts'
import type { Pin } from '../../../../src/model/pin/pin.ts'
import { remoteCluster } from '../../../client/remote-cluster.ts'
import { type AbsentRecord, readAbsent, saveAbsent } from '../../../features/backup/absent-record.ts'
import type { CarArchive } from '../../../features/backup/car-archive.ts'
import type { FileList } from '../../../features/backup/file-lists.ts'
import { recordFailures } from '../../../features/backup/uncopied.ts'
import type { CtlContext } from '../command.ts'
import { humanBytes } from '../format/humanize.ts'
import { loadMembers } from '../overview.ts'
import { type FileJob, forEachFile, SkippedFileError, type Tally } from './each-file.ts'

type Caller = Pick<CtlContext, 'client' | 'signal'>

/** How long to search for a block before its holders are asked whether they have it, in ms. */
const firstSearch = 2000

/** Asks the holders of a pin. It is `absent` only if each of them has responded, and is fetching it or has failed to. */
async function presenceOf ({ client, signal }: Caller, { cid }: Pin): Promise<'present' | 'absent' | 'unknown'> {
  const check = await checkFiles(client, { cids: [cid.toString()] }, { signal }).catch(() => signal.throwIfAborted())
  const file = check?.files.find((each) => each.cid === cid.toString())
  // The entry of a name's current version describes its worst version.
  if (!check || file === undefined || isOutdated(check) || (file.named?.degraded ?? 0) > 0) return 'unknown'
  if (file.copies > 0) return 'present'
  const reasons = Object.values(file.missing)
  return reasons.length > 0 && reasons.every((each) => each === 'fetching' || each === 'error') ? 'absent' : 'unknown'
}

/** Returns the names of the servers that are not online, or undefined if that is unknown. */
export async function offlineServers (caller: Caller): Promise<readonly string[] | undefined> {
  const members = await loadMembers(caller).catch(() => caller.signal.throwIfAborted())
  return members?.flatMap(({ id, name, state, isTab }) => isTab || state === 'present' ? [] : machineName(id, name))
}

export interface Copied extends Tally {
  /** The skipped pins, other than those that the user has accepted. */
  readonly absent: readonly Pin[]
}

export interface Destination {
  readonly folder: string
  readonly archive: CarArchive
}

/** `timeout` is that of `--search-timeout`. The caller must hold the backup's lock. */
export async function copyFiles (
  context: CtlContext,
  list: FileList,
  { folder, archive }: Destination,
  timeout: number | undefined
): Promise<Copied> {
  const [before, absent]: [AbsentRecord, Pin[]] = [await readAbsent(folder), []]
  // A list of all files has every pin that is still worth recording.
  const record: AbsentRecord = new Map(list.scope === 'all' ? [] : before)
  const isAccepted = ({ pin }: BackupFile): boolean => before.get(pin.cid.toString()) === 'accepted'

  function createJob (signal: AbortSignal): FileJob {
    const caller = { client: context.client, signal }
    const connect = (ms: number | undefined) => remoteCluster(context.client, signal, ms)
    const [first, second] = [connect(timeout ?? firstSearch), timeout === undefined ? connect(undefined) : undefined]
    async function copy (file: BackupFile): Promise<void> {
      try {
        await backUpFile(file, first, archive, { signal })
      } catch (error) {
        if (!(error instanceof IncompleteFileError)) throw error
        // A server that is offline may have content of which it is not a holder.
        if (await presenceOf(caller, file.pin) === 'absent' && (await offlineServers(caller))?.length === 0) {
          record.set(file.pin.cid.toString(), 'found')
          absent.push(file.pin)
          throw new SkippedFileError()
        }
        if (second === undefined) throw error
        await backUpFile(file, second, archive, { signal })
      }
    }
    return {
      prepare: async (batch) => await backUpRoots(batch.filter((file) => !isAccepted(file)), first, archive),
      run: async (file) => {
        const [cid, presence] = [file.pin.cid.toString(), isAccepted(file) && await presenceOf(caller, file.pin)]
        if (presence === 'absent' || presence === 'unknown') record.set(cid, 'accepted')
        else record.delete(cid)
        if (presence === 'absent') throw new SkippedFileError()
        await copy(file)
        record.delete(cid)
      }
    }
  }

  const progress = (): string => `${humanBytes(archive.bytes.written)} new`
  const tally = await forEachFile(context, [list], { progress, createJob })
  await archive.flush()
  await recordFailures(list, [...tally.failed, ...tally.skipped])
  await saveAbsent(folder, record)
  return { ...tally, absent }
}
