/** Wraps a Web Lock in a handle that can be released and that reports when the lock is stolen. */

export type Locks = Pick<LockManager, 'request' | 'query'>

export interface HeldLock {
  /** Resolves if another tab steals the lock. */
  readonly lost: Promise<void>
  /** Releases the lock and resolves once other tabs can acquire it. */
  readonly release: () => Promise<void>
}

/** Acquires a lock. Resolves to undefined if `ifAvailable` is set and the lock is taken. */
export async function hold (
  name: string,
  options: LockOptions = {},
  locks: Pick<LockManager, 'request'> = navigator.locks
): Promise<HeldLock | undefined> {
  const held = Promise.withResolvers<HeldLock | undefined>()
  const over = Promise.withResolvers<void>()
  const ended = Promise.withResolvers<void>()
  const lost = Promise.withResolvers<void>()
  const release = async (): Promise<void> => {
    over.resolve()
    await ended.promise
  }
  locks.request(name, options, async (lock) => {
    held.resolve(lock === null ? undefined : { lost: lost.promise, release })
    if (lock !== null) await over.promise
  }).catch((error: unknown) => {
    held.reject(error)
    lost.resolve()
  }).finally(ended.resolve)
  return await held.promise
}
