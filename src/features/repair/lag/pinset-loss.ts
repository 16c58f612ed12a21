/**
 * Remembers that the database with the pinset has lost changes. The lost changes may have added pins, or extended an
 * expiry time or a retention period. The loss stays recorded until another server has supplied the changes, or the
 * operator gives them up.
 */
import type { CID } from 'multiformats/cid'
import { TaskGroup } from '../../../base/async/task-group.ts'
import { type AbortOptions, errorText, type Startable } from '../../../base/component.ts'
import type { Store } from '../../../base/store/store.ts'
import type { PeerContext } from '../../../cluster/components.ts'
import { isOrphan } from '../../../cluster/is-orphan.ts'

interface LossComponents extends PeerContext {
  readonly store?: Store | undefined
  /** Returns true if this peer has applied all changes of another server. */
  readonly hasCaughtUp: () => boolean
}

const key = '/lost-changes'

/** Records that the pinset has lost changes. Call this before the peer starts. */
export async function recordPinsetLoss (store: Store): Promise<void> {
  await store.batch([{ type: 'put', key, value: new Uint8Array() }], { sync: true })
}

export class PinsetLoss implements Startable {
  readonly #components: LossComponents
  readonly #tasks = new TaskGroup()
  /**
   * The last orphan found: a stored pin that the pinset lacks. It is checked first, so that the stored pins need not be
   * listed again while it remains an orphan.
   */
  #orphan: CID | undefined

  constructor (components: LossComponents) {
    this.#components = components
  }

  get isActive (): boolean {
    return this.#components.freshness.is('lost')
  }

  async start (): Promise<void> {
    const { store, consensus, freshness } = this.#components
    // The marker does not apply to Raft, which keeps its pinset in another database.
    freshness.reportLoss(consensus.name !== 'raft' && await store?.has(key) === true)
  }

  async stop (): Promise<void> {
    await this.#tasks.stop()
  }

  /** Ends the loss if another server has supplied the lost changes. Never rejects. */
  async check (): Promise<void> {
    const { store, hasCaughtUp, log } = this.#components
    if (!this.isActive || store === undefined || !hasCaughtUp()) return
    await this.#tasks.singleFlight('check', async (options) => {
      if (!await this.#hasOrphans(store, options)) await this.end()
    }).catch((error: unknown) => log.debug('failed to compare the pinset with the stored pins:', errorText(error)))
  }

  /** Clears the recorded loss, and accepts the pinset as it is. Returns false if no loss was recorded. */
  async end (): Promise<boolean> {
    if (!this.isActive) return false
    await this.#components.store?.batch([{ type: 'del', key }], { sync: true })
    this.#components.freshness.reportLoss(false)
    return true
  }

  /**
   * Returns true if this peer stores a pin that the pinset lacks. Catching up with another server is not enough to end
   * a loss, because that server may be new, or may never have received the lost changes.
   */
  async #hasOrphans (store: Store, options: AbortOptions): Promise<boolean> {
    const components = { ...this.#components, store }
    const { connector } = components
    if (!connector.properties.ownsPins) return false
    if (this.#orphan !== undefined && await isOrphan(components, this.#orphan, options)) return true
    for await (const { cid } of connector.pins(options)) {
      if (!await isOrphan(components, cid, options)) continue
      this.#orphan = cid
      return true
    }
    return false
  }
}
