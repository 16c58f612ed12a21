/**
 * Lets the leader detect when another tab goes away for any reason. Each tab that sends requests holds its own Web Lock
 * for as long as it exists.
 */
import { hold } from './locks.ts'

type Locks = Pick<LockManager, 'request'>

const lockOf = (tab: string): string => `pinswarm-tab-${tab}`

/** Acquires this tab's presence lock and resolves to a function that releases it. */
export async function holdPresence (tab: string, locks?: Locks): Promise<() => void> {
  const held = await hold(lockOf(tab), {}, locks)
  return () => {
    void held?.release()
  }
}

/** Resolves once the tab is gone. Rejects if the signal aborts first. */
export async function untilGone (tab: string, signal: AbortSignal, locks?: Locks): Promise<void> {
  const gone = await hold(lockOf(tab), { signal, mode: 'shared' }, locks)
  await gone?.release()
}
