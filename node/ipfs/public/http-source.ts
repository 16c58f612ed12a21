/** Fetches verified blocks from one trustless gateway, and adapts the number of parallel requests to it. */
import type { CID } from 'multiformats/cid'
import { backoffTime } from '../../../src/base/async/backoff.ts'
import { withTimeout } from '../../../src/base/async/signals.ts'
import type { Clock, Logger } from '../../../src/base/component.ts'
import { errorText, timeSince } from '../../../src/base/component.ts'
import { matchesCid, maxBlockSize } from '../../../src/model/blocks/block.ts'
import { BlockMismatchError } from '../../../src/model/blocks/errors.ts'
import type { HttpClient } from './http-client.ts'

export interface HttpSourceComponents {
  readonly http: Pick<HttpClient, 'get'>
  readonly clock: Clock
  readonly log: Logger
}

const accept = 'application/vnd.ipld.raw'
const maxSlots = 16
/** Times in ms. */
const requestTimeout = 60_000
const minBackoff = 1_000
const maxBackoff = 30_000

export class HttpSource {
  readonly #components: HttpSourceComponents
  readonly url: string
  /** True for a configured gateway, which is asked only if no provider delivers. */
  readonly isFallback: boolean
  /** The number of consecutive requests that did not yield a block. */
  misses = 0
  hasDelivered = false
  #active = 0
  #slots = 2
  #failures = 0
  #failedAt = 0

  constructor (components: HttpSourceComponents, url: string, isFallback: boolean) {
    this.#components = components
    this.url = url
    this.isFallback = isFallback
  }

  /** False during the backoff after a failure. */
  get isUsable (): boolean {
    return this.#failures === 0
      || timeSince(this.#components.clock, this.#failedAt) >= backoffTime(this.#failures, minBackoff, maxBackoff)
  }

  get isBusy (): boolean {
    return this.#active >= this.#slots
  }

  /** Returns the block, or undefined if the request yields none. Never rejects. */
  async get (cid: CID, signal: AbortSignal): Promise<Uint8Array | undefined> {
    const { http, clock, log } = this.#components
    const url = new URL(`/ipfs/${cid.toV1().toString()}?format=raw`, this.url)
    this.#active++
    try {
      const bytes = await withTimeout(clock, requestTimeout, { signal }, async (options) => {
        return await http.get(url, { ...options, accept, maxBytes: maxBlockSize })
      })
      if (bytes !== undefined && !await matchesCid(cid, bytes)) throw new BlockMismatchError(cid)
      this.#failures = 0
      this.misses = bytes === undefined ? this.misses + 1 : 0
      if (bytes === undefined) return undefined
      this.hasDelivered = true
      this.#slots = Math.min(maxSlots, this.#slots + 1)
      return bytes
    } catch (error) {
      // A canceled request was slower than another source.
      this.misses++
      if (signal.aborted) return undefined
      log.debug('failed to fetch %s from %s: %s', cid, this.url, errorText(error))
      // Parallel requests that fail together count once.
      if (this.isUsable) this.#failures++
      this.#failedAt = clock.now()
      this.#slots = Math.ceil(this.#slots / 2)
      return undefined
    } finally {
      this.#active--
    }
  }
}
