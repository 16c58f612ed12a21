/** The dashboard's actions on pins, with undo support. */
import type { PinRequest } from '../../src/api/client.ts'
import { mapConcurrently } from '../../src/base/async/concurrently.ts'
import type { NameState } from '../../src/content/versions/names.ts'
import { fileKey } from '../../src/features/sharing/titles.ts'
import type { PinEdit } from '../../src/model/pin/editing.ts'
import type { Pin } from '../../src/model/pin/pin.ts'
import { unshared } from '../../src/model/pin/sharing.ts'
import { plural, titleOf } from './format.ts'
import { editPins, requestOf } from './pin-edits.ts'
import { pinListOf } from './pin-list/pin-list.ts'
import { problemText } from './problem.ts'
import { confirmRemoval, type NamesByCid } from './removal.ts'
import { restoreNames } from './restore-names.ts'
import { getName } from './session/get-name.ts'
import type { Session } from './session/session.ts'
import { confirm } from './ui/dialog.tsx'
import { toast, toastError } from './ui/toast.tsx'

export { titleOf }

const concurrency = 8

/** Like `requestOf`, for a removed pin. As with `pin restore`, the result is not shared. */
export const restoreRequestOf = (pin: Pin): PinRequest => ({ ...requestOf(pin), metadata: unshared(pin.metadata) })

interface Outcome<T> {
  readonly done: readonly T[]
  readonly failures: readonly unknown[]
}

/** Calls a function for each item with limited concurrency, collecting results and failures. */
async function forAll<A, T> (items: readonly A[], call: (item: A) => Promise<T>): Promise<Outcome<T>> {
  const done: T[] = []
  const failures: unknown[] = []
  for await (const outcome of mapConcurrently(items, concurrency, call)) {
    if ('error' in outcome) failures.push(outcome.error)
    else done.push(outcome.value)
  }
  return { done, failures }
}

function reportFailures (prefix: string, { failures }: Outcome<unknown>): void {
  if (failures.length > 0) {
    toast({
      tone: 'error',
      text: failures.length === 1
        ? `${prefix}: ${problemText(failures[0])}`
        : `${prefix} ${plural(failures.length, 'item')}. First error: ${problemText(failures[0])}`
    })
  }
}

/**
 * Finds the CIDs that are versions of published names, and maps each of them to the state of its name. An action on
 * such a CID applies to the whole name.
 */
export function namesAmong (session: Session, cids: readonly string[]): NamesByCid {
  const { table } = pinListOf(session)
  const names = new Map<string, NameState>()
  for (const cid of cids) {
    const state = table.nameAt(table.row(cid) ?? -1)
    if (state !== undefined) names.set(cid, state)
  }
  return names
}

/** Returns the CIDs of the versions that a name has now, newest first. */
const versionsOf = async (session: Session, name: string): Promise<readonly string[]> =>
  (await getName(session, name))?.versions.map(({ cid }) => cid) ?? []

/** Counts the files among the pins. All versions of a name count as one file. */
const countFiles = (pins: readonly Pin[]): number =>
  new Set(pins.map(({ cid, name }) => fileKey({ cid: String(cid), name }))).size

/** Returns the title of the only file among the pins, or else the number of files. */
const filesText = (pins: readonly Pin[]): string =>
  pins[0] !== undefined && countFiles(pins) === 1 ? titleOf(pins[0]) : plural(countFiles(pins), 'item')

/** Adds removed pins again. */
export async function repin (session: Session, pins: readonly Pin[]): Promise<void> {
  const outcome = await forAll(pins, async (pin) => await session.client.pin(pin.cid, restoreRequestOf(pin)))
  reportFailures('Could not restore', outcome)
  if (outcome.done.length > 0) toast({ text: `Restored ${filesText(outcome.done)}` })
}

/** Removes a name, or only one of its versions. Returns the removed pins, which `repin` needs to undo the removal. A customer cannot, and gets none. */
export async function removeVersions (session: Session, name: string, version?: string): Promise<readonly Pin[]> {
  const { client } = session
  const cids = session.account !== undefined ? [] : version === undefined ? await versionsOf(session, name) : [version]
  const { done, failures } = await forAll(cids, async (cid) => await client.pinGet(cid))
  if (failures.length > 0) throw failures[0]
  await client.names.remove(name, { version })
  return done
}

/** Restores removed pins from the peer's record. Asks for confirmation if there are several. */
export async function restore (session: Session, pins: readonly Pin[]): Promise<void> {
  const text = 'The cluster will store them again, with their former options.'
  if (pins.length === 0) return
  if (countFiles(pins) > 1 && !await confirm({ title: `Restore ${filesText(pins)}?`, text, action: 'Restore' })) return
  await restoreNames(session, pins, async (chosen) => await restoreRecorded(session, chosen))
    .catch((error: unknown) => toastError('Could not restore', error))
}

async function restoreRecorded (session: Session, pins: readonly Pin[]): Promise<void> {
  const failures: unknown[] = []
  const restored = new Set<string>()
  let missing = 0
  try {
    for await (
      const { cid, outcome, content, error } of session.client.pinRestore(pins.map((pin) => String(pin.cid)))
    ) {
      if (outcome === 'failed') failures.push(new Error(error))
      if (outcome === 'restored') restored.add(String(cid))
      if (content === 'missing') missing++
    }
  } catch (error) {
    failures.push(error)
  }
  reportFailures('Could not restore', { done: [], failures })
  const files = pins.filter(({ cid }) => restored.has(String(cid)))
  if (files.length === 0) return
  const done = `Restored ${filesText(files)}`
  toast(
    missing === 0 ? { text: done } : {
      tone: 'error',
      text: `${done}, but the content of ${plural(missing, 'item')} has been deleted. Add that content again.`
    }
  )
}

/** Removes pins, after confirmation where needed, and offers an undo. Returns true if anything was removed. */
export async function unpin (
  session: Session,
  cids: readonly string[],
  names = namesAmong(session, cids)
): Promise<boolean> {
  const isConfirmed = await confirmRemoval(session, cids, names).catch((error: unknown) =>
    toastError('Could not remove', error)
  )
  if (isConfirmed !== true) return false
  const outcome = await forAll(cids, async (cid) => {
    const name = names.get(cid)?.name
    return name === undefined ? [await session.client.unpin(cid)] : await removeVersions(session, name)
  })
  const done = outcome.done.flat()
  reportFailures('Could not remove', outcome)
  if (outcome.done.length === 0) return false
  toast(
    done.length === 0 ? { text: `Removed ${plural(outcome.done.length, 'item')}` } : {
      text: `Removed ${filesText(done)}`,
      undo: async () => await restoreNames(session, done, async (pins) => await repin(session, pins))
    }
  )
  return true
}

/** Retries failed pins on all peers. */
export async function recover (session: Session, cids: readonly string[]): Promise<void> {
  const names = namesAmong(session, cids)
  const outcome = await forAll(cids, async (cid) => {
    for (const version of names.get(cid)?.versions ?? [{ cid }]) await session.client.recover(version.cid)
  })
  pinListOf(session).refreshHealth()
  reportFailures('Could not retry', outcome)
  if (outcome.done.length > 0) toast({ text: `Retrying ${plural(outcome.done.length, 'item')}` })
}

/**
 * Sets the replication factors of pins. For a CID in `names`, it changes all versions of that name. Returns true if
 * every change succeeded.
 */
export async function setCopies (
  session: Session,
  cids: readonly string[],
  factors: PinEdit,
  names: NamesByCid
): Promise<boolean> {
  try {
    const pins = cids.filter((cid) => !names.has(cid))
    const failures = pins.length === 0 ? [] : [...await editPins(session.client, pins, factors)]
    for (const { name } of names.values()) {
      // Record at most one failure for a published name, because all of its versions count as one file.
      failures.push(...(await editPins(session.client, await versionsOf(session, name), factors)).slice(0, 1))
    }
    const changed = cids.length - failures.length
    reportFailures('Could not change', { done: [], failures })
    if (changed > 0) toast({ text: `Changed the copies of ${plural(changed, 'item')}` })
    return failures.length === 0
  } catch (error) {
    toastError('Could not change the copies', error)
    return false
  }
}
