/** The dashboard's actions on pins, with undo support. */
import type { PinRequest } from '../../src/api/client.ts'
import { mapConcurrently } from '../../src/async/concurrently.ts'
import type { PinEdit } from '../../src/pin/editing.ts'
import type { Pin } from '../../src/pin/pin.ts'
import { unshared } from '../../src/pin/sharing.ts'
import { plural, titleOf } from './format.ts'
import { editPins, requestOf } from './pin-edits.ts'
import { pinListOf } from './pin-list/pin-list.ts'
import { problemText } from './problem.ts'
import { confirmRemoval } from './removal.ts'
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
        : `${prefix} ${plural(failures.length, 'file')}. First error: ${problemText(failures[0])}`
    })
  }
}

const repin = async (session: Session, pins: readonly Pin[]): Promise<void> => {
  const outcome = await forAll(pins, async (pin) => await session.client.pin(pin.cid, restoreRequestOf(pin)))
  reportFailures('Could not restore', outcome)
  if (outcome.done.length > 0) {
    toast({
      text: pins[0] !== undefined && pins.length === 1
        ? `Restored ${titleOf(pins[0])}`
        : `Restored ${plural(outcome.done.length, 'file')}`
    })
  }
}

/** Restores removed pins from the peer's record. Asks for confirmation if there are several. */
export async function restore (session: Session, pins: readonly Pin[]): Promise<void> {
  const [first] = pins
  const count = plural(pins.length, 'file')
  const text = 'The cluster will store them again, with their former options.'
  if (first === undefined) return
  if (pins.length > 1 && !await confirm({ title: `Restore ${count}?`, text, action: 'Restore' })) return
  const requested = new Set(pins.map(({ cid }) => String(cid)))
  const failures: unknown[] = []
  let [restored, missing] = [0, 0]
  try {
    for await (const { cid, outcome, content, error } of session.client.pinRestore([...requested])) {
      if (outcome === 'failed') failures.push(new Error(error))
      if (outcome === 'restored' && requested.has(String(cid))) restored++
      if (content === 'missing') missing++
    }
  } catch (error) {
    failures.push(error)
  }
  reportFailures('Could not restore', { done: [], failures })
  if (restored === 0) return
  const done = `Restored ${pins.length === 1 ? titleOf(first) : plural(restored, 'file')}`
  toast(
    missing === 0 ? { text: done } : {
      tone: 'error',
      text: `${done}, but the content of ${plural(missing, 'file')} has been deleted. Add that content again.`
    }
  )
}

/** Unpins, after confirmation where needed, and offers to undo that. Returns true if anything was unpinned. */
export async function unpin (session: Session, cids: readonly string[]): Promise<boolean> {
  const isConfirmed = await confirmRemoval(session, cids).catch((error: unknown) =>
    toastError('Could not remove', error)
  )
  if (isConfirmed !== true) return false
  const outcome = await forAll(cids, async (cid) => await session.client.unpin(cid))
  const { done } = outcome
  reportFailures('Could not remove', outcome)
  if (done[0] === undefined) return false
  toast({
    text: `Removed ${done.length > 1 ? plural(done.length, 'file') : titleOf(done[0])}`,
    undo: async () => {
      await repin(session, done)
    }
  })
  return true
}

/** Retries failed pins on all peers. */
export async function recover (session: Session, cids: readonly string[]): Promise<void> {
  const outcome = await forAll(cids, async (cid) => await session.client.recover(cid))
  pinListOf(session).refreshHealth()
  reportFailures('Could not retry', outcome)
  if (outcome.done.length > 0) toast({ text: `Retrying ${plural(outcome.done.length, 'file')}` })
}

/** Sets the replication factors of pins. Returns true if that succeeded for all of them. */
export async function setCopies (session: Session, cids: readonly string[], factors: PinEdit): Promise<boolean> {
  try {
    const failures = await editPins(session.client, cids, factors)
    const changed = cids.length - failures.length
    reportFailures('Could not change', { done: [], failures })
    if (changed > 0) toast({ text: `Changed the copies of ${plural(changed, 'file')}` })
    return failures.length === 0
  } catch (error) {
    toastError('Could not change the copies', error)
    return false
  }
}
