/** A client of one delegated router (specs.ipfs.tech/routing/http-routing-v1). */
import type { PeerId } from '@libp2p/interface'
import type { CID } from 'multiformats/cid'
import { text } from 'node:stream/consumers'
import { textLines } from '../../../src/api/client/requests/responses.ts'
import { backoffTime } from '../../../src/base/async/backoff.ts'
import type { Clock, Logger } from '../../../src/base/component.ts'
import { errorText, timeSince } from '../../../src/base/component.ts'
import type { HttpClient } from './http-client.ts'
import { HttpStatusError } from './http-client.ts'
import type { Provider } from './providers.ts'
import { decodeProviders, usableProtocols } from './providers.ts'

export interface RouterComponents {
  readonly http: Pick<HttpClient, 'open' | 'isPaused'>
  readonly clock: Clock
  readonly log: Logger
}

const ndjson = 'application/x-ndjson'
/** The options of every request. The timeout is long because a router may search for 30 s before it responds. */
const request = { accept: `${ndjson}, application/json`, maxBytes: 1024 * 1024, timeout: 35_000 }
/** The HTTP statuses that mean an unsupported CID or route. They do not count as failures of the router. */
const unsupported = new Set([400, 405, 422, 501])
/** Times in ms. */
const minBackoff = 2_000
const maxBackoff = 60_000
/** The number of consecutive failures that causes a warning. */
const warnAfter = 3

export class Router {
  readonly #components: RouterComponents
  readonly #url: URL
  #failures = 0
  #failedAt = 0

  constructor (components: RouterComponents, url: string) {
    this.#components = components
    this.#url = new URL(url)
  }

  /** Yields the providers of a CID as they arrive. Never throws. */
  providers (cid: CID, signal: AbortSignal): AsyncIterable<Provider> {
    return this.#ask(`providers/${cid.toV1().toString()}?filter-protocols=${usableProtocols.join()}`, signal)
  }

  /** Yields the DHT servers near a peer, if the router knows any. Never throws. */
  dhtServers (near: PeerId, signal: AbortSignal): AsyncIterable<Provider> {
    return this.#ask(`dht/closest/peers/${near.toCID().toString()}`, signal)
  }

  get #isWaiting (): boolean {
    return this.#failures > 0
      && timeSince(this.#components.clock, this.#failedAt) < backoffTime(this.#failures, minBackoff, maxBackoff)
  }

  async *#ask (path: string, signal: AbortSignal): AsyncGenerator<Provider> {
    const { http, log } = this.#components
    if (this.#isWaiting || http.isPaused(this.#url)) return
    try {
      const response = await http.open(new URL(`/routing/v1/${path}`, this.#url), { ...request, signal })
      if (response !== undefined) {
        const documents = response.type.startsWith(ndjson) ? textLines(response.body) : [await text(response.body)]
        for await (const json of documents) yield* decodeProviders(json)
      }
      if (this.#failures >= warnAfter) log.info('the router %s works again', this.#url.host)
      this.#failures = 0
    } catch (error) {
      if (!signal.aborted && !(error instanceof HttpStatusError && unsupported.has(error.status))) this.#failed(error)
    }
  }

  #failed (error: unknown): void {
    const { clock, log } = this.#components
    // Parallel requests that fail together count once.
    if (this.#isWaiting) return
    this.#failedAt = clock.now()
    log[++this.#failures === warnAfter ? 'warn' : 'debug'](
      'requests to the router %s fail: %s. If it has shut down, replace it in ipfs_connector.helia.delegated_routers',
      this.#url.host,
      errorText(error)
    )
  }
}
