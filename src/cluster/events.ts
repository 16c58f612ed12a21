import type { ClusterEvents } from './cluster.ts'

type Detail<K extends keyof ClusterEvents> = ClusterEvents[K] extends CustomEvent<infer D> ? D : never

/** A typed event emitter built on `EventTarget`. */
export class ClusterEmitter {
  /**
   * One EventTarget per event type and listener. Listeners do not share a target, because Node.js warns of a leak at
   * more than ten listeners, and every `GET /events` client adds one. If a type has no listeners, `emit` creates no
   * event object, which matters during an initial sync.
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
