/** Promises that wait for real time or for an abort signal. */
import type { AbortOptions } from '../../src/base/component.ts'

export async function sleep (ms: number): Promise<void> {
  await new Promise((resolve) => setTimeout(resolve, ms))
}

/** Simulates a call that hangs: rejects with the abort reason once the signal aborts, and never resolves. */
export async function untilAborted ({ signal }: AbortOptions = {}): Promise<never> {
  signal?.throwIfAborted()
  await new Promise((resolve) => signal?.addEventListener('abort', resolve, { once: true }))
  throw signal?.reason
}
