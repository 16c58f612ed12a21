/** Some components use the platform's timers and randomness instead of injected ones. A seed must control those too. */
import type { SimClock } from '../simulation/sim-clock.ts'
import { Timer } from '../simulation/timer-queue.ts'

/** Runs `work` with the global timers, clocks and random numbers replaced. Nothing else may run meanwhile. */
export async function withSimulatedGlobals<T> (
  clock: SimClock,
  random: () => number,
  work: () => Promise<T>
): Promise<T> {
  const start = clock.now()
  const realClear = clearTimeout
  const replacements: ReadonlyArray<readonly [target: object, name: string, value: unknown]> = [
    // A timer takes at least 1 ms, as in Node.js.
    [globalThis, 'setTimeout', (onTimeout: () => void, ms = 0) => clock.schedule(Math.max(1, ms), onTimeout)],
    [globalThis, 'clearTimeout', (timer?: Timer | NodeJS.Timeout) => {
      if (timer instanceof Timer) clock.cancel(timer)
      else realClear(timer)
    }],
    [Date, 'now', clock.now],
    [performance, 'now', () => clock.now() - start],
    [Math, 'random', random],
    [crypto, 'getRandomValues', (array: Uint8Array | Uint32Array) => {
      for (const index of array.keys()) array[index] = random() * 2 ** 32
      return array
    }]
  ]
  const originals = replacements.map(([target, name]): unknown => Reflect.get(target, name))
  for (const [target, name, value] of replacements) Reflect.set(target, name, value)
  try {
    return await work()
  } finally {
    for (const [index, [target, name]] of replacements.entries()) Reflect.set(target, name, originals[index])
  }
}
