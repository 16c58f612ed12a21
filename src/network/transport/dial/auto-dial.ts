/**
 * Dials the authors of pubsub messages, so that browser tabs on the same relay find each other and connect directly.
 */
import type { PeerId } from '@libp2p/interface'
import { Backoff } from '../../../base/async/backoff.ts'
import { TaskGroup } from '../../../base/async/task-group.ts'
import type { AbortOptions, Clock, Logger } from '../../../base/component.ts'
import { errorText } from '../../../base/component.ts'

export interface AutoDialerComponents {
  readonly self: PeerId
  readonly connectedPeers: () => readonly PeerId[]
  readonly connect: (peer: PeerId, options: AbortOptions) => Promise<unknown>
  readonly clock: Clock
  readonly log: Logger
}

/** When two peers discover each other, the one with the higher ID waits this long before dialing, in ms. */
const tieBreakDelay = 3_000
/** Initial backoff after a failed dial, in ms. It doubles with each failure. */
const minBackoff = 15_000
const maxBackoff = 600_000
/** Maximum number of concurrent dials. */
const maxDials = 2

export class AutoDialer {
  readonly #components: AutoDialerComponents
  readonly #target: number
  readonly #tasks = new TaskGroup()
  readonly #backoff: Backoff

  /** `target` is the number of connected peers at which auto-dialing stops. */
  constructor (components: AutoDialerComponents, target: number) {
    this.#components = components
    this.#target = target
    this.#backoff = new Backoff(components.clock, minBackoff, maxBackoff)
  }

  /**
   * Dials a peer that published a pubsub message, unless that peer is already connected or in backoff. Does nothing if
   * too many dials are running or enough peers are connected.
   */
  onAuthor (peer: PeerId): void {
    const name = peer.toString()
    const { self, connectedPeers } = this.#components
    if (
      this.#tasks.signal.aborted || this.#tasks.isRunning(name) || this.#tasks.taskCount >= maxDials
      || peer.equals(self)
      || this.#backoff.isWaiting(name)
    ) return
    const connected = connectedPeers()
    if (connected.length >= this.#target || connected.some((other) => other.equals(peer))) return
    void this.#tasks.singleFlight(name, async () => await this.#dial(peer, name))
  }

  /** Clears all backoffs after a network change. */
  resetBackoff (): void {
    this.#backoff.clear()
  }

  async stop (): Promise<void> {
    await this.#tasks.stop(new Error('the transport is stopping'))
  }

  async #dial (peer: PeerId, name: string): Promise<void> {
    const { self, connectedPeers, connect, clock, log } = this.#components
    const { signal } = this.#tasks
    try {
      if (self.toString() > name) await clock.sleep(tieBreakDelay, { signal })
      if (connectedPeers().some((other) => other.equals(peer))) return
      await connect(peer, { signal })
      this.#backoff.succeeded(name)
    } catch (error) {
      this.#backoff.failed(name)
      log.debug('failed to auto-dial cluster peer %s: %s', peer, errorText(error))
    }
  }
}
