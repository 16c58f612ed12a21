/**
 * Renames files and folders. Windows refuses a rename while another program, such as a virus scanner or the search
 * indexer, has the source or the target open. That usually ends within a moment, so the rename is retried there.
 */
import type { PathLike } from 'node:fs'
import { promises } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import { backoffTime } from '../../src/base/async/backoff.ts'

const inUseCodes: ReadonlySet<string | undefined> = new Set(['EPERM', 'EACCES', 'EBUSY'])

/**
 * Runs `attempt`. On Windows, retries it while it fails because a file is in use. By default, the retries stop after
 * about 5 s, because Windows reports a missing permission with the same error codes.
 */
export async function retryWhileInUse<T> (attempt: () => T | Promise<T>, maxAttempts = 12): Promise<T> {
  for (let count = 1;; count++) {
    try {
      return await attempt()
    } catch (error) {
      const isInUse = process.platform === 'win32' && inUseCodes.has((error as NodeJS.ErrnoException).code)
      if (!isInUse || count === maxAttempts) throw error
      await sleep(backoffTime(count, 10, 1000))
    }
  }
}

export async function rename (from: PathLike, to: PathLike): Promise<void> {
  await retryWhileInUse(async () => await promises.rename(from, to))
}
