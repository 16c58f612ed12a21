/**
 * Each tab that sends requests holds its own lock for its lifetime, so the leader can detect when the tab goes away for
 * any reason.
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
