/**
 * The public gateway (docs/sharing.md). A request is authorized by its root CID, and can read only blocks that this
 * root links to. The gateway has no access to the cluster's API, and fetches no content from the public IPFS network.
 */
import { setMaxListeners } from '@libp2p/interface'
import { abortWith } from '../../base/async/signals.ts'
import { toArray } from '../../base/async/to-array.ts'
import type { AbortOptions, Logger } from '../../base/component.ts'
import { errorText, monotonicTime } from '../../base/component.ts'
import { concat } from '../../base/encoding/bytes.ts'
import { limitedLog } from '../../base/observations/rate-limited-log.ts'
import type { GatewayConfig } from '../../config/sections/gateway.ts'
import type { OnSent } from '../../features/customers/downloads.ts'
import { statusOf } from '../errors.ts'
import type { Compress } from '../http/content-encoding.ts'
import type { Problem } from '../http/problem.ts'
import { followedBy, started } from '../http/representation.ts'
import type { ApiRequest, HeaderList } from '../http/response.ts'
import { ApiResponse, counted, isStream } from '../http/response.ts'
import type { Api } from '../service.ts'
import { ContentCache } from './content-cache.ts'
import { asksForBlocks } from './formats.ts'
import type { RunningRequest } from './limits.ts'
import { clientOf, Limits } from './limits.ts'
import { NotSharedError, visitOf } from './mount.ts'
import { errorPage, wantsPage } from './pages/error-page.ts'
import type { ReaderComponents } from './reader.ts'
import { authorize } from './reader.ts'
import { RequestBlocks, SharedMemory } from './request-blocks.ts'
import type { RouterComponents } from './router.ts'
import { Router } from './router.ts'
import { serveMount } from './serve-mount.ts'
import { SiteCompression } from './site-compression.ts'
import { ZipArchives } from './zip-archive.ts'

export interface GatewayComponents extends RouterComponents, ReaderComponents {
  /** Returns true while changes of the pinset are arriving, which may share more content. */
  readonly isSyncing: () => boolean
  /** Compresses the small files of websites. @default the HTTP server compresses them for each request */
  readonly compress?: Compress | undefined
  /** Receives the bytes that are sent through the names and the private links of customers. */
  readonly onSent?: OnSent | undefined
  /** Called when a block has been dropped for lack of memory, so that the platform can reclaim its memory soon. */
  readonly onBlockDropped?: (() => void) | undefined
}

/** The number of bytes that are read before the status is sent, so that it can report an early failure. */
const leadingBytes = 16_384

/** The abort reason of all requests. Reusing one error avoids capturing a stack trace for each. */
const responseEnded = new Error('the response has ended')

const methods = 'GET, HEAD, OPTIONS'
const commonHeaders: HeaderList = [
  ['Access-Control-Allow-Origin', '*'],
  ['Access-Control-Allow-Methods', methods],
  ['Access-Control-Allow-Headers', 'Content-Type, Range, User-Agent, X-Requested-With, Cache-Control, If-None-Match'],
  [
    'Access-Control-Expose-Headers',
    'Content-Length, Content-Range, Etag, X-Chunked-Output, X-Ipfs-Path, X-Ipfs-Roots, X-Stream-Output'
  ],
  ['X-Content-Type-Options', 'nosniff'],
  ['Vary', 'Accept']
]

const retryHeader = (status: number): HeaderList => status === 429 || status === 503 ? [['Retry-After', '1']] : []

/** Builds an error response. It must not be cached, because the content may be shared later. */
export const gatewayProblem: Problem = (status, message, headers = []) =>
  new ApiResponse({
    status,
    headers: [
      ['Content-Type', 'text/plain; charset=utf-8'],
      ['Cache-Control', 'no-store'],
      ...retryHeader(status),
      ...headers
    ],
    body: `${message}\n`
  })

export class Gateway implements Api {
  readonly #components: GatewayComponents
  readonly #router: Router
  readonly #limits: Limits
  readonly #memory: SharedMemory
  readonly #cache = new ContentCache()
  readonly #compression: SiteCompression | undefined
  readonly #archives = new ZipArchives()
  readonly #log: Logger

  /** `config` returns the current settings. The request limits are read once, so later changes to them are ignored. */
  constructor (components: GatewayComponents, config: () => GatewayConfig) {
    this.#components = components
    this.#router = new Router(components, config)
    this.#limits = new Limits(components.clock, config())
    this.#memory = new SharedMemory(components.clock, components.onBlockDropped)
    this.#compression = components.compress && new SiteCompression(components.compress)
    this.#log = limitedLog(components.log, components.clock.now)
  }

  close (): void {
    this.#router.close()
  }

  /** Removes all content from the cache. */
  clearCache (): void {
    this.#cache.clear()
  }

  /** Returns the text of an alert if a configured website is not served. */
  async unservedSites (options: AbortOptions): Promise<string | undefined> {
    return await this.#router.unservedSites(options)
  }

  async fetch (request: ApiRequest): Promise<ApiResponse> {
    if (request.method === 'OPTIONS') return new ApiResponse({ status: 204, headers: commonHeaders })
    if (request.method !== 'GET' && request.method !== 'HEAD') {
      return gatewayProblem(405, 'the gateway is read-only', [['Allow', methods], ...commonHeaders])
    }
    const ended = new AbortController()
    setMaxListeners(Infinity, ended.signal)
    const unlink = abortWith(ended, request.signal)
    const end = (): void => {
      unlink()
      ended.abort(responseEnded)
    }
    const running: RunningRequest = {
      client: clientOf(request),
      ended: ended.signal,
      hasStarted: false,
      waitingSince: Infinity,
      cancel: () => {
        end()
        request.disconnect?.()
      }
    }
    try {
      const { status, headers, body } = (await this.#respond(request, running)).with(commonHeaders)
      const wanted = request.method === 'GET' ? body : undefined
      if (isStream(wanted) && !this.#isSentAtOnce(headers)) {
        const paced = this.#paced(await started(wanted, leadingBytes), running)
        return new ApiResponse({ status, headers, body: followedBy(paced, end) })
      }
      const whole = isStream(wanted) ? concat(await toArray(wanted)) : wanted
      end()
      return new ApiResponse({ status, headers, body: whole })
    } catch (error) {
      const isExpected = ended.signal.aborted || (error instanceof Error && /^(?:Api|Decode)Error$/.test(error.name))
      end()
      // Other errors may contain file names and addresses, which the public must not see.
      if (!isExpected) this.#log.warn('failed to serve a request:', errorText(error))
      const [status, message] = error instanceof NotSharedError && this.#components.isSyncing()
        ? [503, 'this server is still receiving the list of shared content. Try again soon']
        : [statusOf(error), isExpected ? errorText(error) : 'internal error']
      return wantsPage(request.headers)
        ? errorPage(status, message, [...retryHeader(status), ...commonHeaders])
        : gatewayProblem(status, message, commonHeaders)
    }
  }

  /** Returns true for a body that fits in the first chunk, and need not wait for the upload limit. */
  #isSentAtOnce (headers: HeaderList): boolean {
    const length = Number(headers.find(([name]) => name === 'Content-Length')?.[1])
    return length <= leadingBytes && (this.#components.upload?.rate ?? 0) === 0
  }

  /**
   * Yields the body at the rate that the upload limit allows. While a chunk waits for the client,
   * `running.waitingSince` holds the start of that wait. It is not set during a wait for the upload limit, so that a
   * throttled client does not count as stalled.
   */
  async *#paced (body: AsyncIterable<Uint8Array>, running: RunningRequest): AsyncGenerator<Uint8Array> {
    const { upload, clock } = this.#components
    for await (const chunk of body) {
      for await (const part of upload?.paced(chunk, running.ended) ?? [chunk]) {
        running.waitingSince = monotonicTime(clock)
        yield part
        running.waitingSince = Infinity
        running.hasStarted = true
      }
    }
  }

  async #respond (request: ApiRequest, running: RunningRequest): Promise<ApiResponse> {
    const signal = running.ended
    const visit = visitOf(request, signal)
    if (asksForBlocks(visit.query, visit.headers.get('accept'))) await this.#limits.admitQueued(running, request)
    else this.#limits.admitRequest(running)
    const cache = this.#cache.view()
    const mount = await this.#router.route(visit)
    if (mount instanceof ApiResponse) return mount
    const read = await authorize(
      { ...this.#components, log: this.#log },
      mount,
      visit,
      { cache, buffer: (origins) => new RequestBlocks(this.#memory, origins, running, signal) }
    )
    const response = await serveMount({
      ...visit,
      mount,
      read,
      archives: this.#archives,
      compression: request.method === 'GET' && mount.prefixLength === 0 ? this.#compression : undefined,
      admitWalk: () => this.#limits.admitWalk(running)
    })
    const [{ onSent }, { customer: { owner, kind } = {} }] = [this.#components, mount]
    if (onSent === undefined || owner === undefined || kind === undefined || request.method !== 'GET') return response
    const { status, headers, body } = response
    return new ApiResponse({ status, headers, body: counted(body, (bytes) => onSent(owner, kind, bytes)) })
  }
}
