import type { ClusterEvents } from './cluster.ts'

type Detail<K extends keyof ClusterEvents> = ClusterEvents[K] extends CustomEvent<infer D> ? D : never

/** A typed event emitter built on `EventTarget`. */
export class ClusterEmitter {
  /**
   * Holds a separate EventTarget for each event type and listener. A shared target would trigger the Node.js leak
   * warning at more than ten listeners, and each `GET /events` client is a listener. Events without listeners are never
   * created, because an initial sync emits very many.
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
