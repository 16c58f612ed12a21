import type { AbortOptions, Startable } from '../../component.ts'
import { stopAll } from '../../component.ts'

/** Gives a resource that needs no start a place in the stop order. */
export const onStop = (stop: () => Promise<void> | void): Startable => ({
  start: async () => {},
  stop: async () => await stop()
})

/** Records what a composition has opened or started so far, to stop it in reverse order. */
export class StopStack {
  readonly #parts: Startable[] = []

  /** Registers the cleanup of a resource that is already open. */
  defer (stop: () => Promise<void> | void): void {
    this.#parts.push(onStop(stop))
  }

  /** Starts a component. It is registered first, so that it is also stopped if its start fails. */
  async start (part: Startable, options?: AbortOptions): Promise<void> {
    this.#parts.push(part)
    await part.start(options)
  }

  async stop (): Promise<void> {
    await stopAll(this.#parts)
  }
}
