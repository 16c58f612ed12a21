/**
 * What was added in this page and is not yet on a server of the cluster. It exists only in this browser. It is sent on
 * only while a page of the app is open, and is lost when the user clears the site's data. So the browser asks before
 * the page closes.
 */
import type { Added } from '../../src/adder/adder.ts'
import type { AddCallOptions, ClusterClient, UploadEntry } from '../../src/api/client.ts'
import { withTimeout } from '../../src/async/signals.ts'
import { systemClock } from '../../src/component.ts'

/** One entry that was added. */
export interface AddedHere extends Added {
  /**
   * Only on the last entry, which is the root of all: whether a server of the cluster has a copy. If false, this
   * browser may have the only one.
   */
  readonly durable?: boolean | undefined
}

export interface AddHereOptions extends AddCallOptions {
  /** End only once a server of the cluster has a copy. @default false */
  readonly durable?: boolean | undefined
}

/** Ms between two requests for the status, and ms after which it is checked whether the content is still pinned. */
const interval = 500
const patience = 30_000

const ask = (event: Event): void => {
  event.preventDefault()
}

export class Unshared {
  readonly #client: ClusterClient
  readonly #asks: boolean
  #count = 0

  /** `asks`: whether the browser asks before the page closes. */
  constructor (client: ClusterClient, asks: boolean) {
    this.#client = client
    this.#asks = asks
  }

  async *add (
    entries: readonly UploadEntry[],
    { durable = false, ...options }: AddHereOptions
  ): AsyncGenerator<AddedHere> {
    const release = this.#hold()
    let last: Added | undefined
    try {
      // Holds each entry back until the next one comes. So the last one is passed on only after the pin is made, and a
      // caller who then stops reading loses nothing.
      for await (const added of this.#client.add(entries, options)) {
        if (last !== undefined) yield last
        last = added
      }
      if (last === undefined) return
      const wanted = durable && options.noPin !== true ? last.cid : undefined
      if (wanted !== undefined) {
        await this.#client.waitFor(wanted, 'pinned', { durable, interval, signal: options.signal })
      }
      yield { ...last, durable: wanted !== undefined }
    } catch (error) {
      // An add also fails when too few other peers took the content. It is pinned nevertheless.
      if (last !== undefined) yield { ...last, durable: false }
      throw error
    } finally {
      void this.#shared(last?.cid).finally(release)
    }
  }

  /** Resolves once a server has it, it is not pinned (any more) or the peer has stopped; never rejects. */
  async #shared (cid: Added['cid']): Promise<void> {
    while (cid !== undefined && await this.#client.pinGet(cid).then(() => true, () => false)) {
      const round = systemClock.sleep(patience)
      try {
        await withTimeout(
          systemClock,
          patience,
          {},
          async (options) => await this.#client.waitFor(cid, 'pinned', { durable: true, interval, ...options })
        )
        return
      } catch {
        // A server may have failed for now: it is asked again in the next round.
        await round
      }
    }
  }

  /**
   * Makes the browser ask before the page closes, until the returned function is called. It listens only that long,
   * because browsers do not keep pages that listen for the back button.
   */
  #hold (): () => void {
    if (!this.#asks) return () => {}
    if (this.#count++ === 0) globalThis.addEventListener('beforeunload', ask)
    return () => {
      if (--this.#count === 0) globalThis.removeEventListener('beforeunload', ask)
    }
  }
}
