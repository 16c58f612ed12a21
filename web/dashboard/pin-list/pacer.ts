/** Splits long-running work into time slices, so that the page keeps rendering and stays responsive. */

const budget = 4

/** Yields to the event loop and resolves in a new task. */
const nextTask = async (): Promise<void> => {
  const { promise, resolve } = Promise.withResolvers<undefined>()
  const { port1, port2 } = new MessageChannel()
  port1.onmessage = () => {
    port1.close()
    resolve(undefined)
  }
  port2.postMessage(0)
  await promise
}

const nextFrame = async (): Promise<void> => {
  if (document.hidden) return await nextTask()
  const { promise, resolve } = Promise.withResolvers<undefined>()
  requestAnimationFrame(() => {
    resolve(undefined)
  })
  await promise
  await nextTask()
}

/**
 * Limits how long work runs without yielding. `isDue` returns true when the current time slice is used up. `pause`
 * waits for the next frame and starts a new slice.
 */
export class Pacer {
  #since = performance.now()

  isDue (): boolean {
    return performance.now() - this.#since > budget
  }

  async pause (): Promise<void> {
    await nextFrame()
    this.#since = performance.now()
  }
}
