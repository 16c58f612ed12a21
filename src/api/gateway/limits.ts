/** Limits the requests of each gateway client, and of all clients together. */
import { TokenBucket } from '../../async/token-bucket.ts'
import { LruMap } from '../../collections/bounded-map.ts'
import type { Clock } from '../../component.ts'
import type { GatewayConfig } from '../../config/sections/gateway.ts'
import { ApiError } from '../errors.ts'
import type { ApiRequest } from '../http/response.ts'

export type LimitOptions = Pick<GatewayConfig, 'clientRate' | 'clientRequests' | 'clientWalks' | 'maxRequests'>

/** Number of clients whose request rate is tracked. */
const maxClients = 10_000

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

/** Counts running work by name. */
class Slots {
  readonly #used = new Map<string, number>()
  readonly #limit: number
  readonly #status: number
  readonly #refusal: string

  constructor (limit: number, status: number, refusal: string) {
    this.#limit = limit === 0 ? Infinity : limit
    this.#status = status
    this.#refusal = refusal
  }

  /** Takes a slot until the signal aborts. Throws ApiError if none is free. */
  take (name: string, signal: AbortSignal): void {
    signal.throwIfAborted()
    const used = this.#used.get(name) ?? 0
    if (used >= this.#limit) throw new ApiError(this.#status, this.#refusal)
    this.#used.set(name, used + 1)
    signal.addEventListener('abort', () => {
      const left = (this.#used.get(name) ?? 0) - 1
      if (left > 0) this.#used.set(name, left)
      else this.#used.delete(name)
    }, { once: true })
  }
}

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
    this.#requests = new Slots(clientRequests, 429, 'too many concurrent requests. Wait for some to finish')
    this.#walks = new Slots(clientWalks, 429, 'too many concurrent archives and listings. Wait for some to finish')
    this.#total = new Slots(maxRequests, 503, 'the gateway is busy. Try again later')
  }

  /** Counts a request until `ended` aborts. Throws ApiError if it exceeds a limit. */
  admitRequest (client: string, ended: AbortSignal): void {
    if (this.#rate > 0) {
      const bucket = this.#buckets.get(client)
        ?? new TokenBucket({ perSecond: this.#rate, burst: 10 * this.#rate }, this.#clock.now)
      this.#buckets.set(client, bucket)
      if (!bucket.take(1)) throw new ApiError(429, 'too many requests. Try again later')
    }
    this.#requests.take(client, ended)
    this.#total.take('', ended)
  }

  /** Like `admitRequest`, for a request that may read any number of files. */
  admitWalk (client: string, ended: AbortSignal): void {
    this.#walks.take(client, ended)
  }
}
