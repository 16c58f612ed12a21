import type { AbortOptions, Startable } from '../../base/component.ts'
import { stopAll } from '../../base/component.ts'

/** Wraps a cleanup function as a Startable whose `start` does nothing. */
export const onStop = (stop: () => Promise<void> | void): Startable => ({
  start: async () => {},
  stop: async () => await stop()
})

/** Tracks the resources opened and the components started while a peer is built, and stops them in reverse order. */
export class StopStack {
  readonly #parts: Startable[] = []

  /** Registers the cleanup of a resource that is already open. */
  defer (stop: () => Promise<void> | void): void {
    this.#parts.push(onStop(stop))
  }

  /** Starts a component and registers it to be stopped later. The component is stopped even if its start fails. */
  async start (part: Startable, options?: AbortOptions): Promise<void> {
    this.#parts.push(part)
    await part.start(options)
  }

  async stop (): Promise<void> {
    await stopAll(this.#parts)
  }
}
