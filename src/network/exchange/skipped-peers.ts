/**
 * Remembers the peers whose last request failed, so that fetches can skip them and an unresponsive peer does not delay
 * every block. A skipped peer may be the only source of a block, so it is probed with a test request whenever no other
 * peer has the block.
 */
import type { PeerId } from '@libp2p/interface'
import { within } from '../../base/async/signals.ts'
import { type Clock, timeSince } from '../../base/component.ts'

/** A duration in ms that is both the longest wait for a probe and the minimum time between two probes of one peer. */
const probeTime = 2_000

interface Skip {
  since: number
  /** Whether the peer may be probed. False if a response would not prove that the peer is usable again. */
  canProbe: boolean
  probe?: { readonly at: number, readonly waited: Promise<unknown> }
  isProbing?: boolean
}

export class SkippedPeers {
  readonly #clock: Clock
  readonly #skipTime: number
  readonly #skips = new Map<string, Skip>()

  constructor (clock: Clock, skipTime: number) {
    this.#clock = clock
    this.#skipTime = skipTime
  }

  has (name: string): boolean {
    return timeSince(this.#clock, this.#skips.get(name)?.since ?? -Infinity) < this.#skipTime
  }

  add (name: string, canProbe: boolean): void {
    this.#skips.set(name, Object.assign(this.#skips.get(name) ?? {}, { since: this.#clock.now(), canProbe }))
  }

  delete (name: string): void {
    this.#skips.delete(name)
  }

  /**
   * Probes a skipped peer, and resolves with true if it is usable again. Concurrent callers share one probe, and wait
   * until at most `probeTime` ms after its start. A response that arrives later still makes the peer usable.
   *
   * `responds` must send the test request to the peer, and must not reject.
   */
  async probe (peer: PeerId, responds: () => Promise<boolean>): Promise<boolean> {
    const name = peer.toString()
    const skip = this.#skips.get(name)
    const isDue = timeSince(this.#clock, skip?.probe?.at ?? -Infinity) >= probeTime
    if (skip?.canProbe === true && skip.isProbing !== true && isDue) {
      skip.isProbing = true
      const waited = within(this.#clock, probeTime, {}, async () => {
        if (await responds()) this.delete(name)
        skip.isProbing = false
      })
      skip.probe = { at: this.#clock.now(), waited: waited.catch(() => {}) }
    }
    await skip?.probe?.waited
    return !this.has(name)
  }
}
