/**
 * The public gateway (docs/sharing.md). A request is authorized by its root CID, and can read only blocks that this
 * root links to. The gateway has no access to the cluster's API or to the public IPFS network.
 */
import { setMaxListeners } from '@libp2p/interface'
import type { CID } from 'multiformats/cid'
import { abortWith, TimeoutError, withTimeout } from '../../async/signals.ts'
import type { Throttle } from '../../bandwidth/throttle.ts'
import type { AbortOptions, Clock, Logger } from '../../component.ts'
import { errorText, timeSince } from '../../component.ts'
import type { GatewayConfig } from '../../config/sections/gateway.ts'
import { plainCid } from '../../encoding/content-name.ts'
import { inlineBlock } from '../../ipfs/block.ts'
import type { MemberBlocks } from '../../ipfs/embedded/remote-blocks.ts'
import type { IpfsConnector } from '../../ipfs/ipfs.ts'
import { limitedLog } from '../../observations/rate-limited-log.ts'
import type { Access, PublicContent } from '../../sharing/public-content.ts'
import { ApiError, badRequest, orBadRequest, statusOf } from '../errors.ts'
import type { Problem } from '../http/problem.ts'
import { followedBy, sandboxHeader, started } from '../http/representation.ts'
import type { ApiRequest, HeaderList } from '../http/response.ts'
import { ApiResponse, isStream } from '../http/response.ts'
import type { Api } from '../service.ts'
import { splitUrl } from '../service.ts'
import { clientOf, Limits } from './limits.ts'
import { segmentsOf } from './redirects.ts'
import type { Exchange } from './responses.ts'
import { contentResponse } from './responses.ts'
import { redirectResponse } from './site.ts'
import type { Read } from './target.ts'
import { findTarget } from './target.ts'

export interface GatewayComponents {
  readonly content: Pick<PublicContent, 'access'>
  readonly connector: Pick<IpfsConnector, 'blockGetLocal'>
  /** Supplies the blocks that this peer lacks. They are not stored. */
  readonly members: Pick<MemberBlocks, 'fetchNow'>
  /** @default no upload limit */
  readonly upload?: Throttle | undefined
  readonly clock: Clock
  readonly log: Logger
}

/** The longest time without progress while reading one block, in ms. */
const blockTimeout = 30_000
/** How often a running download checks that its content is still public, in ms. */
const recheckInterval = 1000
/** The number of bytes that are read before the status is sent, so that it can report an early failure. */
const leadingBytes = 16_384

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

/**
 * The headers of content on the host that all CIDs share. Without `allow-same-origin`, each page has an origin of its
 * own, and no cookies, storage or service workers. The URL is the only secret of a share link, so it is not passed on.
 */
const sharedHostHeaders = ({ headers }: ApiResponse): HeaderList => [
  ['Referrer-Policy', 'no-referrer'],
  ...sandboxHeader(
    headers.find(([name]) => name === 'Content-Type')?.[1],
    'sandbox allow-scripts allow-forms allow-modals allow-popups allow-popups-to-escape-sandbox allow-downloads'
  )
]

/** Builds an error response. It must not be cached, because the content may be shared later. */
export const gatewayProblem: Problem = (status, message, headers = []) =>
  new ApiResponse({
    status,
    headers: [
      ['Content-Type', 'text/plain; charset=utf-8'],
      ['Cache-Control', 'no-store'],
      ...status === 429 || status === 503 ? [['Retry-After', '1'] as const] : [],
      ...headers
    ],
    body: `${message}\n`
  })

/** The same error for unknown, private and removed content, so that it reveals nothing about the pinset. */
const notFound = (): ApiError => new ApiError(404, 'not found: this content does not exist or is not shared')
const notCached = (): ApiError => new ApiError(412, 'this content is not stored on the gateway')
const isCacheOnly = ({ headers }: ApiRequest): boolean => /\bonly-if-cached\b/.test(headers.get('cache-control') ?? '')

export class Gateway implements Api {
  readonly #components: GatewayComponents
  readonly #config: () => GatewayConfig
  readonly #limits: Limits
  readonly #log: Logger

  /** `config` returns the current settings. Only `sites` may change. */
  constructor (components: GatewayComponents, config: () => GatewayConfig) {
    this.#components = components
    this.#config = config
    this.#limits = new Limits(components.clock, config())
    this.#log = limitedLog(components.log, components.clock.now)
  }

  close (): void {}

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
      ended.abort(new Error('the response has ended'))
    }
    try {
      const { status, headers, body } = (await this.#respond(request, ended.signal)).with(commonHeaders)
      if (request.method === 'GET' && isStream(body)) {
        const paced = this.#paced(await started(body, leadingBytes), ended.signal)
        return new ApiResponse({ status, headers, body: followedBy(paced, end) })
      }
      end()
      return new ApiResponse({ status, headers, body: request.method === 'GET' ? body : undefined })
    } catch (error) {
      const isExpected = ended.signal.aborted || (error instanceof Error && /^(?:Api|Decode)Error$/.test(error.name))
      end()
      // Other errors may contain file names and addresses, which the public must not see.
      if (!isExpected) this.#log.warn('failed to serve a request:', errorText(error))
      return gatewayProblem(statusOf(error), isExpected ? errorText(error) : 'internal error', commonHeaders)
    }
  }

  async *#paced (body: AsyncIterable<Uint8Array>, signal: AbortSignal): AsyncGenerator<Uint8Array> {
    for await (const chunk of body) yield* this.#components.upload?.paced(chunk, signal) ?? [chunk]
  }

  async #respond (request: ApiRequest, signal: AbortSignal): Promise<ApiResponse> {
    const client = clientOf(request)
    this.#limits.admitRequest(client, signal)
    const { path, search } = splitUrl(request.url)
    const segments = segmentsOf(path)
    if (segments === undefined) throw badRequest('the path has an invalid percent escape')
    const site = this.#siteOf(request)
    const [namespace, name = ''] = segments
    if (site === undefined && namespace === 'ipns') throw new ApiError(501, 'this gateway does not resolve IPNS names')
    if (site === undefined && namespace !== 'ipfs') throw new ApiError(404, 'not found: use /ipfs/<CID>')
    const root = site ?? orBadRequest(() => plainCid(name), () => 'the path does not begin with a valid CID')

    const read = await this.#authorize(root, request, signal)
    const exchange: Exchange = {
      headers: request.headers,
      query: new URLSearchParams(search),
      segments,
      hasTrailingSlash: path.endsWith('/'),
      isSite: site !== undefined,
      read,
      admitWalk: () => this.#limits.admitWalk(client, signal)
    }
    const target = await findTarget(root, site === undefined ? segments.slice(2) : segments, read)
    const response = target === undefined
      ? site && await redirectResponse(site, exchange)
      : await contentResponse(target, exchange)
    if (response === undefined) throw notFound()
    return response.with([
      ['X-Ipfs-Path', site === undefined ? path : `/ipfs/${site}${path}`],
      ['X-Ipfs-Roots', (target?.roots ?? [root]).join(',')],
      ...site === undefined ? sharedHostHeaders(response) : []
    ])
  }

  #siteOf ({ headers }: ApiRequest): CID | undefined {
    const { sites } = this.#config()
    const host = (headers.get('host') ?? '').toLowerCase().replace(/\.?(?::\d*)?$/, '')
    return Object.hasOwn(sites, host) ? plainCid(sites[host] ?? '') : undefined
  }

  /** Throws ApiError unless the root is public. Returns the only function through which the request reads blocks. */
  async #authorize (root: CID, request: ApiRequest, signal: AbortSignal): Promise<Read> {
    const { content, clock } = this.#components
    const check = async (): Promise<Access> => {
      const access = await content.access(root, this.#config().serve, { signal })
      if (access === undefined) throw isCacheOnly(request) ? notCached() : notFound()
      return access
    }
    let [checked, checkedAt] = [check(), clock.now()]
    await checked
    return async (cid) => {
      if (timeSince(clock, checkedAt) >= recheckInterval) [checked, checkedAt] = [check(), clock.now()]
      const { pin, followsLinks } = await checked
      if (!followsLinks && !cid.equals(root)) throw notFound()
      signal.throwIfAborted()
      return inlineBlock(cid) ?? await withTimeout(clock, blockTimeout, { signal }, async (options, onBytes) => {
        const local = await this.#localBlock(cid, { ...options, root })
        if (local === undefined && isCacheOnly(request)) throw notCached()
        const bytes = local
          ?? await this.#components.members.fetchNow(cid, { ...options, onBytes, from: pin.allocations })
        if (bytes === undefined) throw new ApiError(502, 'no reachable peer has this content. Try again later')
        return bytes
      }).catch((error: unknown) => {
        throw error instanceof TimeoutError ? new ApiError(504, 'reading this content took too long') : error
      })
    }
  }

  /** Treats a failure as a missing block, so that other peers stand in for a corrupt block or a stopped kubo. */
  async #localBlock (cid: CID, options: AbortOptions & { readonly root: CID }): Promise<Uint8Array | undefined> {
    return await this.#components.connector.blockGetLocal(cid, options).catch((error: unknown) => {
      options.signal?.throwIfAborted()
      this.#log.warn(`failed to read block ${cid}:`, errorText(error))
      return undefined
    })
  }
}
