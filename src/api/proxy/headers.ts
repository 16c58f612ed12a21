/**
 * Adds kubo's response headers to the responses that the proxy generates itself, so that all responses look the same to
 * clients.
 */
import { withTimeout } from '../../base/async/signals.ts'
import type { Clock, Logger } from '../../base/component.ts'
import { errorText, timeSince } from '../../base/component.ts'
import type { ApiRequest, ApiResponse, HeaderList } from '../http/response.ts'
import type { Forward } from './context.ts'

export interface HeaderOptions {
  /**
   * Names of the headers to copy from kubo's responses, in addition to `Access-Control-Expose-Headers`.
   * @default none
   */
  readonly extractHeadersExtra?: readonly string[] | undefined
  /** @default '/api/v0/version' */
  readonly extractHeadersPath?: string | undefined
  /** How long the headers copied from kubo are cached, in ms. 0 means forever. @default 300_000 */
  readonly extractHeadersTtl?: number | undefined
}

const corsNames = ['Access-Control-Allow-Origin', 'Vary', 'Access-Control-Allow-Credentials']
/** Timeout for fetching headers from kubo, in ms. If it expires, the proxy responds without kubo's headers. */
const headerTimeout = 5000

const valuesOf = (headers: HeaderList, names: readonly string[]): HeaderList =>
  names.flatMap((name) =>
    headers.flatMap(([found, value]) => found.toLowerCase() === name.toLowerCase() ? [[name, value] as const] : [])
  )

/** Discards the body of a response when only its headers are needed. */
async function discard ({ body }: ApiResponse): Promise<void> {
  if (typeof body === 'object' && Symbol.asyncIterator in body) { for await (const _ of body) break }
}

export class KuboHeaders {
  readonly #forward: Forward
  readonly #clock: Clock
  readonly #log: Logger
  readonly #names: readonly string[]
  readonly #path: string
  readonly #ttl: number
  #extracted: { readonly headers: HeaderList, readonly at: number } | undefined
  #extracting: Promise<void> | undefined

  constructor (
    { forward, clock, log }: { readonly forward: Forward, readonly clock: Clock, readonly log: Logger },
    { extractHeadersExtra = [], extractHeadersPath = '/api/v0/version', extractHeadersTtl = 300_000 }: HeaderOptions
  ) {
    this.#forward = forward
    this.#clock = clock
    this.#log = log
    this.#names = ['Access-Control-Expose-Headers', ...extractHeadersExtra]
    this.#path = extractHeadersPath
    this.#ttl = extractHeadersTtl
  }

  /** Returns the headers to add to the response to this request. Never rejects. */
  async of (request: ApiRequest, path: string): Promise<HeaderList> {
    const [cors] = await Promise.all([this.#cors(request, path), this.#extract()])
    return [...cors, ...this.#extracted?.headers ?? []]
  }

  async #cors ({ headers, method }: Pick<ApiRequest, 'headers' | 'method'>, path: string): Promise<HeaderList> {
    const origin = headers.get('origin')
    const found = await this.#request('OPTIONS', path, [...origin === null ? [] : [['Origin', origin] as const], [
      'Access-Control-Request-Method',
      method
    ]])
    return valuesOf(found ?? [], corsNames)
  }

  /** Checks whether kubo allows this origin to call a command. Returns false if kubo does not respond. */
  async allows (origin: string, path: string): Promise<boolean> {
    const headers = await this.#cors({ method: 'POST', headers: new Headers({ Origin: origin }) }, path)
    return headers.some(([name, value]) =>
      name === 'Access-Control-Allow-Origin' && (value === '*' || value === origin)
    )
  }

  /**
   * Refreshes the cache of kubo's headers if it has expired. Concurrent callers share one request. If that request
   * fails, the old headers are kept.
   */
  async #extract (): Promise<void> {
    if (this.#extracted !== undefined && (this.#ttl === 0 || timeSince(this.#clock, this.#extracted.at) < this.#ttl)) {
      return
    }
    this.#extracting ??= this.#request('POST', this.#path, []).then((headers) => {
      if (headers !== undefined) this.#extracted = { headers: valuesOf(headers, this.#names), at: this.#clock.now() }
      this.#extracting = undefined
    })
    await this.#extracting
  }

  async #request (method: string, path: string, headerList: HeaderList): Promise<HeaderList | undefined> {
    try {
      return await withTimeout(this.#clock, headerTimeout, {}, async ({ signal }) => {
        const response = await this.#forward({
          method,
          url: `http://localhost${path}`,
          headers: new Headers(headerList.map(([name, value]) => [name, value] as [string, string])),
          headerList,
          body: null,
          signal
        })
        await discard(response)
        return response.headers
      })
    } catch (error) {
      this.#log.error('failed to fetch headers from IPFS:', errorText(error))
      return undefined
    }
  }
}
