/** How much of the shared log a peer has applied. */
import type { AbortOptions, Clock } from '../component.ts'

/** The sync progress of the local log, counted in DAG blocks or log entries. */
export interface LogProgress {
  readonly heads: number
  /** The height of the DAG (CRDT), or the index of the last log entry (Raft). */
  readonly height: number
  /** Number of blocks merged, or entries applied, locally. */
  readonly synced: number
  /** Number of blocks or entries known to exist, including those that are already synced. */
  readonly known: number
  /** Number of blocks or entries being fetched or queued for fetching. */
  readonly queue: number
  /** Number of blocks that are missing although a merged block links to them. The count persists across restarts. */
  readonly wanted: number
  /** True if blocks or log entries are missing, or if the store has been marked for a full scan for missing blocks. */
  readonly dirty: boolean
}

/** Returns true if every known block or entry has been applied. */
export const isSynchronized = ({ dirty, synced, known }: LogProgress): boolean => !dirty && synced >= known

/** Waits up to 10 s for the changes that are known now. Later ones do not count, so a busy peer catches up too. */
export async function catchesUp (
  read: () => Promise<Pick<LogProgress, 'synced' | 'known'>>,
  clock: Clock,
  abort: AbortOptions
): Promise<boolean> {
  for (let attempt = 0, goal = Infinity; attempt < 100; attempt++) {
    const { synced, known } = await read()
    goal = Math.min(goal, known)
    if (synced >= goal) return true
    await clock.sleep(100, abort)
  }
  return false
}
