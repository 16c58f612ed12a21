/** Keeps a `backup` that runs as a job from creating a backup, or from writing to another one at the same path. */
import { existsSync } from 'node:fs'
import { readdir } from 'node:fs/promises'
import { join } from 'node:path'
import { asText } from '../../../../src/base/encoding/go/json.ts'
import { printable } from '../../../../src/base/encoding/printable.ts'
import { pinFromJson } from '../../../../src/model/pin/pin-json.ts'
import type { Pin } from '../../../../src/model/pin/pin.ts'
import { listFolderOf } from '../../../features/backup/backup-folder.ts'
import { type FileList, fileOf, linesOf, listsIn } from '../../../features/backup/file-lists.ts'
import { readIfExists, writeAtomic } from '../../../system/files.ts'
import { type CommandContext, UsageError } from '../command.ts'
import { type filterFlags, filterOf, matcherOf } from '../flags/selection.ts'
import { backupIdentity, jobId } from '../jobs/identity.ts'

type Context = CommandContext<typeof filterFlags>

/** The longest path of another job that an error repeats. */
const maxShownPath = 1000

/** Returns a test for the pins that the job selects, or has selected before new content took their names. */
async function selectionTest (
  { client, flags, signal }: Context,
  cids: readonly string[]
): Promise<(pin: Pin) => boolean> {
  const filter = filterOf(flags)
  if (filter !== undefined) return matcherOf(filter)
  const [selected, names] = [new Set<string>(), new Set<string>()]
  for (const cid of cids) {
    const pin = pinFromJson(await client.allocation(cid, { signal }))
    selected.add(pin.cid.toString())
    if (pin.name !== '') names.add(pin.name)
  }
  return ({ cid, name }) => selected.has(cid.toString()) || names.has(name)
}

async function hasOnly (list: FileList, isSelected: (pin: Pin) => boolean): Promise<boolean> {
  for await (const line of linesOf(list)) {
    const file = fileOf(line)
    if (file === undefined || !isSelected(file.pin)) return false
  }
  return true
}

/** Returns true if the backup has a list of files such as the job's first run has written. */
async function hasListOfJob (context: Context, folder: string, cids: readonly string[]): Promise<boolean> {
  const lists = await listsIn(await listFolderOf(folder))
  if (cids.length === 0 && filterOf(context.flags) === undefined) return lists.some(({ scope }) => scope === 'all')
  const isSelected = await selectionTest(context, cids)
  for (const list of lists.toReversed()) if (list.scope === 'selection' && await hasOnly(list, isSelected)) return true
  return false
}

/** Returns the paths at which the jobs whose marks start with `prefix` expect this backup. */
async function markedTargets (folder: string, prefix: string): Promise<readonly string[]> {
  const marks = (await readdir(folder)).filter((name) => name.startsWith(prefix) && !name.endsWith('.tmp'))
  return await Promise.all(marks.map(async (name) => (await readIfExists(join(folder, name)) ?? '').slice(0, -1)))
}

/**
 * Throws in a later run of a job, unless the backup belongs to that job. It writes nothing. If the backup still lacks the
 * job's mark, returns the function that adds it, whose caller must hold the lock. `cids` are the selected files.
 */
export async function requireJobBackup (
  context: Context,
  folder: string,
  cids: readonly string[]
): Promise<(() => Promise<void>) | undefined> {
  const { job, client, signal } = context
  if (job === undefined) return undefined
  const [identity, server] = [backupIdentity(context), `job-${asText((await client.id({ signal }))['id'], 'id')}`]
  const path = join(folder, `${server}-${jobId(identity)}`)
  const mark = async (): Promise<void> => await writeAtomic(path, `${identity.target}\n`, 0o600)
  if (job.isFirst) return mark
  if (await readIfExists(join(folder, 'format')) === undefined) {
    throw new UsageError(
      `${folder} holds no backup, and a job never creates one. Mount its disk. To start a new backup there, run the backup with --every again`
    )
  }
  if (existsSync(path)) return undefined
  const other = (await markedTargets(folder, `${server}-`)).find((target) => target !== identity.target)
  // 0.7.0 marked a backup for all jobs of a server, so only its content shows which of them it belongs to.
  if (other === undefined && existsSync(join(folder, server)) && await hasListOfJob(context, folder, cids)) return mark
  const owner = other ? ` It belongs to the job for ${printable(other.slice(0, maxShownPath))}.` : ''
  throw new UsageError(
    `${folder} holds another backup than the one of this job, so nothing was written.${owner} Mount the right disk. To use this one too, run the backup with --every again`
  )
}
