/** Keeps the polls of tests from taking the CPU time that the polled programs need. */

/** Tests may replace the global timers later. */
const { setTimeout } = globalThis

/** After a failed check, a poll rests for this many times the duration of that check. */
const restFactor = 4
/** The longest rest in ms. A check that takes longer is probably waiting, not computing. */
const longestRest = 2000

/** Returns a function that calls `check`, and rests before it passes on a rejection. */
export const withRests = <T>(check: () => T | Promise<T>) => (): T | Promise<T> => {
  const start = performance.now()
  const result = check()
  if (!(result instanceof Promise)) return result
  return result.catch(async (error: unknown) => {
    await new Promise((resolve) => setTimeout(resolve, Math.min(restFactor * (performance.now() - start), longestRest)))
    throw error
  })
}
