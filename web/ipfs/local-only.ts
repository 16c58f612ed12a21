/**
 * Tracks content that was added in this page and has not reached a server in the cluster yet. Such content is shared
 * only while a page of the app is open and is lost if the user clears the site data, so the browser asks for
 * confirmation before the page closes.
 */
import type { Added } from '../../src/adder/adder.ts'
import type { AddCallOptions, ClusterClient, UploadEntry } from '../../src/api/client.ts'
import { withTimeout } from '../../src/async/signals.ts'
import { systemClock } from '../../src/component.ts'

/** An entry added in this browser. */
export interface AddedHere extends Added {
  /**
   * Whether a server in the cluster has a copy. Set only on the last entry, which is the root. If false, this browser
   * may have the only copy.
   */
  readonly durable?: boolean | undefined
}

export interface AddHereOptions extends AddCallOptions {
  /** Whether to wait until a server in the cluster has a copy. @default false */
  readonly durable?: boolean | undefined
}

/**
 * `interval` is the time between status requests. `roundTimeout` is the time after which the peer checks again that the
 * pin still exists. Both are in ms.
 */
const interval = 500
const roundTimeout = 30_000

const confirmClose = (event: Event): void => {
  event.preventDefault()
}

export class LocalOnlyContent {
  readonly #client: ClusterClient
  readonly #prompts: boolean
  #count = 0

  /** If `prompts` is true, the browser asks for confirmation before the page closes. */
  constructor (client: ClusterClient, prompts: boolean) {
    this.#client = client
    this.#prompts = prompts
  }

  async *add (
    entries: readonly UploadEntry[],
    { durable = false, ...options }: AddHereOptions
  ): AsyncGenerator<AddedHere> {
    const release = this.#hold()
    let last: Added | undefined
    try {
      // Holds each entry back until the next entry arrives. The last entry is therefore yielded only after the pin is
      // created, so the caller can safely stop iterating at the last entry.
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
      // Yields the last entry before rethrowing. If the add failed because too few other peers stored the content, the
      // pin was still created.
      if (last !== undefined) yield { ...last, durable: false }
      throw error
    } finally {
      void this.#untilDurable(last?.cid).finally(release)
    }
  }

  /** Resolves once a server has the content, the CID is not pinned, or the peer has stopped. Never rejects. */
  async #untilDurable (cid: Added['cid']): Promise<void> {
    while (cid !== undefined && await this.#client.pinGet(cid).then(() => true, () => false)) {
      const round = systemClock.sleep(roundTimeout)
      try {
        await withTimeout(
          systemClock,
          roundTimeout,
          {},
          async (options) => await this.#client.waitFor(cid, 'pinned', { durable: true, interval, ...options })
        )
        return
      } catch {
        // A server's failure may be temporary, so the status is checked again in the next round.
        await round
      }
    }
  }

  /**
   * Enables the confirmation prompt on page close, and returns a function that disables it. The beforeunload listener
   * is removed as soon as it is not needed, because pages with such a listener are excluded from the back/forward
   * cache.
   */
  #hold (): () => void {
    if (!this.#prompts) return () => {}
    if (this.#count++ === 0) globalThis.addEventListener('beforeunload', confirmClose)
    return () => {
      if (--this.#count === 0) globalThis.removeEventListener('beforeunload', confirmClose)
    }
  }
}
