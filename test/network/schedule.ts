/** Timing that the concurrent scenarios share. */
import { availableParallelism } from 'node:os'
import { setTimeout as sleep } from 'node:timers/promises'
import { vi } from 'vitest'
import { Semaphore } from '../../src/async/semaphore.ts'

const soak = process.env['NETWORK_SOAK_MINUTES']
/** How long every cluster runs in a soak test. Undefined in an ordinary run. */
export const soakMinutes = soak === undefined ? undefined : Number(soak)

/** Retries until the check passes. The timeout only ends a test that would never pass. */
export const eventually = async <T>(check: () => Promise<T>): Promise<T> =>
  await vi.waitFor(check, { timeout: 180_000, interval: 1000 })

const cpu = new Semaphore(availableParallelism())

/** Runs CPU-heavy work. Only one scenario per core does so at a time, because requests would otherwise time out. */
export async function busy<T> (work: () => Promise<T>): Promise<T> {
  await cpu.acquire()
  try {
    return await work()
  } finally {
    cpu.release()
  }
}

/** Waits until no scenario is busy. Raft elects a new leader whenever the old one gets no CPU time for 500 ms. */
export async function cpuIsIdle (): Promise<void> {
  while (!cpu.isIdle) await sleep(1000)
}
