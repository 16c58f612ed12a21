import type { ClusterEvents } from './cluster.ts'

type Detail<K extends keyof ClusterEvents> = ClusterEvents[K] extends CustomEvent<infer D> ? D : never

/** A typed event emitter built on `EventTarget`. */
export class ClusterEmitter {
  /**
   * Holds a separate EventTarget for each listener of each event type. A shared target would make Node.js warn of a
   * leak above ten listeners, and every `GET /events` client adds a listener. The map also lets `emit` skip creating
   * events that have no listeners, which saves work during an initial sync.
   */
  readonly #targets = new Map<string, Map<unknown, EventTarget>>()

  emit<K extends keyof ClusterEvents> (type: K, detail: Detail<K>): void {
    const targets = this.#targets.get(type)
    if (targets === undefined || targets.size === 0) return
    for (const target of targets.values()) target.dispatchEvent(new CustomEvent(type, { detail }))
  }

  addEventListener<K extends keyof ClusterEvents> (type: K, listener: (event: ClusterEvents[K]) => void): void {
    const targets = this.#targets.get(type) ?? new Map<unknown, EventTarget>()
    const target = targets.get(listener) ?? new EventTarget()
    target.addEventListener(type, listener as (event: Event) => void)
    this.#targets.set(type, targets.set(listener, target))
  }

  removeEventListener<K extends keyof ClusterEvents> (type: K, listener: (event: ClusterEvents[K]) => void): void {
    this.#targets.get(type)?.get(listener)?.removeEventListener(type, listener as (event: Event) => void)
    this.#targets.get(type)?.delete(listener)
  }
}
