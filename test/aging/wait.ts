import { setTimeout as sleep } from 'node:timers/promises'
import { errorText } from '../../src/base/component.ts'
import { withRests } from '../polling.ts'

/** The longest wait in ms. It ends a run that hangs. */
const timeout = 180_000

/** Calls `check` until it no longer throws. After the timeout, rejects with `failure` and the last error. */
export async function waitUntil<T> (failure: string, check: () => Promise<T>, interval = 250): Promise<T> {
  for (const deadline = performance.now() + timeout;; await sleep(interval)) {
    try {
      return await withRests(check)()
    } catch (cause) {
      if (performance.now() > deadline) throw new Error(`${failure}: ${errorText(cause)}`, { cause })
    }
  }
}
