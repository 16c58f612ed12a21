/** Timing and CPU scheduling helpers that the concurrent network scenarios share. */
import { availableParallelism } from 'node:os'
import { vi } from 'vitest'
import { Semaphore } from '../../src/base/async/semaphore.ts'

const soak = process.env['NETWORK_SOAK_MINUTES']
/** How long every cluster runs in a soak test. Undefined in an ordinary run. */
export const soakMinutes = soak === undefined ? undefined : Number(soak)

/** Retries `check` until it passes. The timeout is long, so that a slow machine does not fail the test. */
export const eventually = async <T>(check: () => Promise<T>): Promise<T> =>
  await vi.waitFor(check, { timeout: 180_000, interval: 1000 })

const cpu = new Semaphore(availableParallelism())

/** Runs CPU-heavy work, limited to one scenario per core. Higher concurrency would make requests time out. */
export async function busy<T> (work: () => Promise<T>): Promise<T> {
  await cpu.acquire()
  try {
    return await work()
  } finally {
    cpu.release()
  }
}
