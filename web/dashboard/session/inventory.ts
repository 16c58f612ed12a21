/** Keeps the peer's inventory up to date while a view listens to it. All views share one instance. */
import type { Inventory } from '../../../src/api/client.ts'
import { httpStatus } from '../problem.ts'
import { membersOf } from './members.ts'
import type { Session } from './session.ts'

/**
 * - `loading`: there is no response yet. In a tab, that includes the wait for its first server.
 * - `unsupported`: the peer is a Go peer or pinswarm 0.2.0.
 * - `failed`: the last request failed, so the safety of files is unknown. A tab gets a 503 error if no server responds.
 */
export type InventoryState =
  | { readonly kind: 'loading' | 'unsupported' }
  | { readonly kind: 'failed', readonly error: unknown }
  | { readonly kind: 'loaded', readonly inventory: Inventory }

/** The delays in ms between requests. */
const delays = { afterEvent: 300, changing: 2_000, settled: 10_000, hidden: 60_000 }

/** The longest time in ms for which a tab waits for the first ping of a server. */
const maxConnectingTime = 30_000

const isChanging = ({ measuring, states, peers }: Inventory): boolean =>
  measuring || states.pending.files > 0 || peers.some(({ fetching }) => fetching > 0)

export class InventoryWatch {
  state: InventoryState = { kind: 'loading' }
  readonly #session: Session
  readonly #listeners = new Set<() => void>()
  #request: AbortController | undefined
  #timer: ReturnType<typeof setTimeout> | undefined
  #dueAt = Infinity
  /** The number of requests that still follow an event closely. The first may be served from an older scan. */
  #followUps = 0
  readonly #createdAt = performance.now()

  constructor (session: Session) {
    this.#session = session
    session.live.subscribe(['pin:added', 'pin:removed', 'status:changed'], this.refresh)
    session.live.subscribe(['member:changed'], () => membersOf(session).react(this.refresh))
    session.live.subscribe(['events:dropped'], () => {
      // A request made before an interruption may never be answered.
      this.#request?.abort()
      this.refresh()
    })
  }

  /** Registers a listener for changes of `state`, and returns an unsubscribe function. */
  readonly onChange = (listener: () => void): () => void => {
    if (this.#listeners.add(listener).size === 1) {
      document.addEventListener('visibilitychange', this.refresh)
      this.#schedule(0)
    }
    return () => {
      this.#listeners.delete(listener)
      if (this.#listeners.size === 0) document.removeEventListener('visibilitychange', this.refresh)
    }
  }

  readonly refresh = (): void => {
    this.#followUps = 2
    this.#schedule(document.hidden ? delays.settled : delays.afterEvent)
  }

  #schedule (delay: number): void {
    if (this.#request !== undefined || performance.now() + delay >= this.#dueAt) return
    clearTimeout(this.#timer)
    this.#dueAt = performance.now() + delay
    this.#timer = setTimeout(() => void this.#fetch(), delay)
  }

  /** Returns true if a tab cannot ask a server yet, because it has only just started. */
  #isConnecting (): boolean {
    const connection = this.#session.peer?.connection
    return this.state.kind === 'loading' && (connection === 'connecting' || connection === 'connected')
      && performance.now() - this.#createdAt < maxConnectingTime
      && membersOf(this.#session).all.every(({ isTab, state }) => isTab || state !== 'present')
  }

  async #fetch (): Promise<void> {
    this.#dueAt = Infinity
    if (this.#listeners.size === 0 || this.state.kind === 'unsupported' || this.#session.account !== undefined) return
    const { signal } = this.#request = new AbortController()
    this.#followUps--
    const isConnecting = this.#isConnecting()
    try {
      this.state = { kind: 'loaded', inventory: await this.#session.client.inventory({ signal }) }
    } catch (error) {
      const status = httpStatus(error)
      if (!signal.aborted && !(isConnecting && status === 503)) {
        this.state = status === 404 ? { kind: 'unsupported' } : { kind: 'failed', error }
      }
    }
    this.#request = undefined
    const { state } = this
    const isSoon = this.#followUps > 0 || state.kind !== 'loaded' || isChanging(state.inventory)
    this.#schedule(document.hidden ? delays.hidden : isSoon ? delays.changing : delays.settled)
    for (const listener of this.#listeners) listener()
  }
}

const watches = new WeakMap<Session, InventoryWatch>()

export function inventoryOf (session: Session): InventoryWatch {
  const watch = watches.get(session) ?? new InventoryWatch(session)
  watches.set(session, watch)
  return watch
}
