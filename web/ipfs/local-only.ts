/**
 * Tracks content that was added in this page and has not yet reached a server in the cluster. While there is such
 * content, the browser asks for confirmation before the page closes. This is because the content is available only
 * while a page of the app is open, and is lost if the user clears the site data.
 */
import type { AddCallOptions, ClusterClient } from '../../src/api/client.ts'
import type { AddInput } from '../../src/api/client/add-input.ts'
import { AddedRoots, untilStored } from '../../src/api/peer/added-roots.ts'
import { withTimeout } from '../../src/base/async/signals.ts'
import { systemClock } from '../../src/base/component.ts'
import { errorCodeOf } from '../../src/base/error-codes.ts'
import type { Added } from '../../src/content/adder/adder.ts'

/** An entry added in this browser. */
export interface AddedHere extends Added {
  /**
   * Whether a server in the cluster has a copy of everything that was added. Set only on the last entry. If false,
   * this browser may have the only copy.
   */
  readonly durable?: boolean | undefined
}

export interface AddHereOptions extends AddCallOptions {
  /** Whether to wait until a server in the cluster has a copy. @default false */
  readonly durable?: boolean | undefined
}

/** The interval in ms at which the wait for a server's copy checks that the pin still exists. */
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
    input: AddInput | Promise<AddInput>,
    { durable = false, keepOptions = true, ...options }: AddHereOptions
  ): AsyncGenerator<AddedHere> {
    const release = this.#hold()
    let last: Added | undefined
    // oxlint-disable-next-line no-console -- the developer must see this, and the default logger is silent
    const roots = new AddedRoots(options, (message) => console.warn(`pinswarm: ${message}`))
    const { onExisting } = roots
    try {
      // Yield each entry only when the next one arrives, so that the last entry is yielded after the pin has been
      // created. The caller can then safely stop iterating at the last entry.
      for await (const added of this.#send(await input, { ...options, keepOptions, onExisting }, durable, roots)) {
        roots.record(added)
        if (last !== undefined) yield last
        last = added
      }
      if (last === undefined) return
      if (durable) await roots.untilStored(this.#client, options)
      yield { ...last, durable: durable && options.noPin !== true }
    } catch (error) {
      // Yield the last entry before rethrowing, because the pin may exist despite the error. That happens if the add
      // failed only because too few other peers stored the content.
      if (last !== undefined) yield { ...last, durable: false }
      throw error
    } finally {
      void (async () => {
        for (const cid of roots.all) await this.#untilDurable(cid)
      })().finally(release)
    }
  }

  /** Adds the content. If the caller will wait for a server's copy, it is not an error that the tab is offline. */
  async *#send (input: AddInput, options: AddHereOptions, durable: boolean, roots: AddedRoots): AsyncGenerator<Added> {
    try {
      yield* this.#client.add(input, options)
    } catch (error) {
      // The metrics of a server stay valid for a while after the tab has disconnected, so the pin can be allocated to it
      // and the transfer then fails with `fewer_copies`. The pin remains, and the server fetches it after reconnecting.
      // If there are several roots, the failure may have prevented the later pins, so it must be reported.
      const isPinned = errorCodeOf(error) === 'fewer_copies' && roots.all.length === 1
      if (!durable || !isPinned || await this.#client.connection(options) === 'connected') throw error
    }
  }

  /** Resolves once a server has the content, the CID is not pinned, or the peer has stopped. Never rejects. */
  async #untilDurable (cid: NonNullable<Added['cid']>): Promise<void> {
    while (await this.#client.pinGet(cid).then(() => true, () => false)) {
      const round = systemClock.sleep(roundTimeout)
      try {
        await withTimeout(
          systemClock,
          roundTimeout,
          {},
          async (options) => await untilStored(this.#client, cid, options)
        )
        return
      } catch {
        // The server's failure may be temporary, so wait until `roundTimeout` has passed and then check the status
        // again.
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
