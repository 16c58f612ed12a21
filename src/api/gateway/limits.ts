/** Limits the requests of each gateway client, and of all clients together. */
import { TokenBucket } from '../../base/async/token-bucket.ts'
import { LruMap } from '../../base/collections/bounded-map.ts'
import type { Clock } from '../../base/component.ts'
import { monotonicTime } from '../../base/component.ts'
import type { GatewayConfig } from '../../config/sections/gateway.ts'
import { ApiError } from '../errors.ts'
import type { ApiRequest } from '../http/response.ts'

export type LimitOptions = Pick<GatewayConfig, 'clientRate' | 'clientRequests' | 'clientWalks' | 'maxRequests'>

/** Number of clients whose request rate is tracked. */
const maxClients = 10_000
/**
 * The time in ms after which a request counts as stalled if its client accepts no data. A stalled request may be
 * cancelled to admit another request.
 */
const stallTime = 5000
/**
 * Replaces `stallTime` for the per-client limits, where a stalled request is cancelled only to admit another request of
 * the same client. It is longer, because a client that needs a free slot can end one of its requests itself.
 */
const ownStallTime = 120_000

/** The longest time in ms that a paced request waits for its turn. */
const maxPacingDelay = 10_000

export const busy = (): ApiError => new ApiError(503, 'the gateway is busy. Try again later')

/** How far a client has read its response. */
export interface Progress {
  /** True once the client has accepted the first chunk of the body. */
  hasStarted: boolean
  /** The monotonic time since which a chunk has been waiting for the client. Infinity if none is waiting. */
  waitingSince: number
}

export interface RunningRequest extends Progress {
  readonly client: string
  readonly ended: AbortSignal
  /** Aborts `ended`, and closes the connection. */
  readonly cancel: () => void
}

/**
 * Returns the name under which a client is counted: its IPv4 address or its IPv6 /64 network. A connection from this
 * machine may come from a reverse proxy, which appends the client's address to X-Forwarded-For.
 */
export function clientOf ({ remoteAddress = '', headers }: ApiRequest): string {
  const isLocal = /^(?:|::1|(?:::ffff:)?127\..*)$/.test(remoteAddress)
  const forwarded = isLocal ? headers.get('x-forwarded-for')?.split(',').at(-1)?.trim() : undefined
  const address = (forwarded ?? remoteAddress).slice(0, 64).replace(/^::ffff:(?=\d+\.)/, '')
  if (!address.includes(':')) return address
  const [head = [], tail = []] = address.split('::').map((half) => half.split(':').filter((group) => group !== ''))
  const zeros = Array<string>(Math.max(0, 8 - head.length - tail.length)).fill('0')
  return [...head, ...zeros, ...tail].slice(0, 4).join(':')
}

/**
 * Selects the stalled request to cancel: finds the client with the most stalled requests, and returns the one that has
 * been stalled longest. This way, a client's many stalled downloads are cancelled before another client's paused video.
 */
function firstToCancel (stalled: readonly RunningRequest[]): RunningRequest | undefined {
  const oldestFirst = stalled.toSorted((one, other) => one.waitingSince - other.waitingSince)
  const byClient = [...Map.groupBy(oldestFirst, ({ client }) => client).values()]
  return byClient.sort((one, other) => other.length - one.length)[0]?.[0]
}

/** Limits concurrent requests. Each `name`, such as a client's address, has its own slots, and a request takes one. */
class Slots {
  readonly #used = new Map<string, Set<RunningRequest>>()
  readonly #limit: number
  readonly #refusal: () => ApiError

  constructor (limit: number, refusal: () => ApiError) {
    this.#limit = limit === 0 ? Infinity : limit
    this.#refusal = refusal
  }

  /**
   * Takes a slot until the request ends. If none is free, cancels a request that has been waiting for its client since
   * `stalledSince` or earlier. Throws ApiError if there is no such request.
   */
  take (name: string, request: RunningRequest, stalledSince: number): void {
    request.ended.throwIfAborted()
    const used = this.#used.get(name) ?? new Set()
    if (used.size >= this.#limit) {
      const stalled = firstToCancel([...used].filter(({ waitingSince }) => waitingSince <= stalledSince))
      if (stalled === undefined) throw this.#refusal()
      stalled.cancel()
    }
    this.#used.set(name, used.add(request))
    request.ended.addEventListener('abort', () => {
      used.delete(request)
      if (used.size === 0) this.#used.delete(name)
    }, { once: true })
  }
}

const tooMany = (kind: string): ApiError => new ApiError(429, `too many concurrent ${kind}. Wait for some to finish`)
const tooFast = (): ApiError => new ApiError(429, 'too many requests. Try again later')

export class Limits {
  readonly #clock: Clock
  readonly #rate: number
  readonly #buckets = new LruMap<string, TokenBucket>(maxClients)
  readonly #requests: Slots
  readonly #walks: Slots
  readonly #total: Slots

  constructor (clock: Clock, { clientRate, clientRequests, clientWalks, maxRequests }: LimitOptions) {
    this.#clock = clock
    this.#rate = clientRate
    this.#requests = new Slots(clientRequests, () => tooMany('requests'))
    this.#walks = new Slots(clientWalks, () => tooMany('archives and listings'))
    this.#total = new Slots(maxRequests, busy)
  }

  /** Counts a request against the limits until it ends. Throws ApiError if it would exceed one of them. */
  admitRequest (request: RunningRequest): void {
    if (this.#bucketOf(request)?.take(1) === false) throw tooFast()
    this.#takeClientSlot(request)
    this.#takeGlobalSlot(request)
  }

  /**
   * Like `admitRequest`, but delays a request that exceeds the client's rate. IPFS nodes request one block at a time,
   * and kubo stops using a server after a few refusals. A delayed request holds only a slot of its own client, so it
   * cannot keep other clients out.
   */
  async admitPaced (request: RunningRequest): Promise<void> {
    this.#takeClientSlot(request)
    const bucket = this.#bucketOf(request)
    const delay = bucket?.spend(1) ?? 0
    // Return the token of a request that will be refused, so that it does not delay later requests.
    if (delay > maxPacingDelay) bucket?.spend(-1)
    if (delay > 0) await this.#clock.sleep(Math.min(delay, maxPacingDelay), { signal: request.ended })
    if (delay > maxPacingDelay) throw tooFast()
    this.#takeGlobalSlot(request)
  }

  /** Like `admitRequest`, for a request that may read any number of files. */
  admitWalk (request: RunningRequest): void {
    this.#walks.take(request.client, request, monotonicTime(this.#clock) - ownStallTime)
  }

  /** Returns undefined if the rate is unlimited. */
  #bucketOf ({ client }: RunningRequest): TokenBucket | undefined {
    if (this.#rate === 0) return undefined
    const bucket = this.#buckets.get(client)
      ?? new TokenBucket({ perSecond: this.#rate, burst: 10 * this.#rate }, this.#clock.now)
    this.#buckets.set(client, bucket)
    return bucket
  }

  #takeClientSlot (request: RunningRequest): void {
    this.#requests.take(request.client, request, monotonicTime(this.#clock) - ownStallTime)
  }

  #takeGlobalSlot (request: RunningRequest): void {
    this.#total.take('', request, monotonicTime(this.#clock) - stallTime)
  }
}
