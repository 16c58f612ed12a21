/** The dashboard's actions on pins, with undo support. */
import type { PinRequest } from '../../src/api/client.ts'
import { mapConcurrently } from '../../src/async/concurrently.ts'
import type { Pin } from '../../src/pin/pin.ts'
import { unshared } from '../../src/pin/sharing.ts'
import { plural, shorten } from './format.ts'
import { pinListOf } from './pin-list/pin-list.ts'
import { problemText } from './problem.ts'
import type { Session } from './session/session.ts'
import { confirm } from './ui/dialog.tsx'
import { toast } from './ui/toast.tsx'

const concurrency = 8

/** Returns the request that recreates this pin with the same options. */
export const requestOf = (pin: Pin): PinRequest => ({
  name: pin.name,
  mode: pin.mode,
  replicationFactorMin: pin.replicationFactorMin,
  replicationFactorMax: pin.replicationFactorMax,
  userAllocations: pin.allocations,
  expireAt: pin.expireAt,
  metadata: pin.metadata,
  origins: pin.origins
})

/** Like `requestOf`, for a removed pin. As with `pin restore`, the result is not shared. */
export const restoreRequestOf = (pin: Pin): PinRequest => ({ ...requestOf(pin), metadata: unshared(pin.metadata) })

/** Returns a pin's display name: its name, or else its shortened CID. */
export const titleOf = (
  { cid, name }: { readonly cid: { readonly toString: () => string }, readonly name: string }
): string => name === '' ? shorten(cid.toString()) : `“${name}”`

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
        : `${prefix} ${plural(failures.length, 'pin')}. First error: ${problemText(failures[0])}`
    })
  }
}

const repin = async (session: Session, pins: readonly Pin[]): Promise<void> => {
  const outcome = await forAll(pins, async (pin) => await session.client.pin(pin.cid, restoreRequestOf(pin)))
  reportFailures('Could not restore', outcome)
  if (outcome.done.length > 0) {
    toast({
      text: pins[0] !== undefined && pins.length === 1
        ? `Restored the pin ${titleOf(pins[0])}`
        : `Restored ${plural(outcome.done.length, 'pin')}`
    })
  }
}

/** Restores removed pins from the peer's record. Asks for confirmation if there are several. */
export async function restore (session: Session, pins: readonly Pin[]): Promise<void> {
  const [first] = pins
  const count = plural(pins.length, 'file')
  const text = 'The peers will store them again, with their former options.'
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
      text: `${done}, but the content of ${plural(missing, 'pin')} has been deleted. Add that content again.`
    }
  )
}

/**
 * Unpins and shows a toast with an Undo button. Asks for confirmation if there are several CIDs. Returns true if
 * anything was unpinned.
 */
export async function unpin (session: Session, cids: readonly string[]): Promise<boolean> {
  const many = cids.length > 1
  if (
    many
    && !await confirm({
      title: `Unpin ${plural(cids.length, 'pin')}?`,
      text:
        'Removed content stays restorable for 30 days, unless the space is needed. kubo and browser tabs keep it only until their next garbage collection.',
      action: 'Unpin',
      danger: true
    })
  ) return false
  const outcome = await forAll(cids, async (cid) => await session.client.unpin(cid))
  const { done } = outcome
  reportFailures('Could not unpin', outcome)
  if (done[0] === undefined) return false
  toast({
    text: many ? `Unpinned ${plural(done.length, 'pin')}` : `Unpinned ${titleOf(done[0])}`,
    undo: async () => {
      await repin(session, done)
    }
  })
  return true
}

/**
 * Retries failed pins on all peers. Asks for confirmation if there are several CIDs, because recovery puts load on
 * every peer.
 */
export async function recover (session: Session, cids: readonly string[]): Promise<void> {
  const many = cids.length > 1
  if (
    many
    && !await confirm({
      title: `Recover ${plural(cids.length, 'pin')}?`,
      text: 'Every peer will retry the selected pins that have failed or are missing on it.',
      action: 'Recover'
    })
  ) return
  const outcome = await forAll(cids, async (cid) => await session.client.recover(cid))
  pinListOf(session).refreshHealth()
  reportFailures('Could not recover', outcome)
  if (outcome.done.length > 0) {
    toast({ text: many ? `Recovering ${plural(outcome.done.length, 'pin')}` : 'Recovery started' })
  }
}
