/** Bounded GET requests to routers, gateways and HTTP providers. */
import { lookup } from 'node:dns'
import type { IncomingMessage } from 'node:http'
import * as http from 'node:http'
import * as https from 'node:https'
import type { LookupFunction } from 'node:net'
import { isIP } from 'node:net'
import { isPublicIp } from '../dht/address-guard.ts'

export interface GetOptions {
  readonly accept: string
  readonly maxBytes: number
  readonly signal: AbortSignal
}

const maxRedirects = 3
const redirects = new Set([301, 302, 303, 307, 308])
/** Time in ms without any received byte after which a request fails, or an unused connection closes. */
const idleTimeout = 20_000

const notPublic = (host: string): Error => new Error(`${host} is not a public address`)

/** Checks the addresses to which the socket then connects, so that a changing DNS record cannot evade the check. */
const publicLookup: LookupFunction = (host, options, callback) => {
  lookup(host, { ...options, all: true }, (error, found) => {
    const first = error === null ? found[0] : undefined
    if (first === undefined || !found.every(({ address }) => isPublicIp(address))) {
      callback(error ?? notPublic(host), [])
    } else if (options.all === true) callback(null, found)
    else callback(null, first.address, first.family)
  })
}

async function readBody (response: IncomingMessage, maxBytes: number): Promise<Uint8Array> {
  const chunks: Buffer[] = []
  let size = 0
  for await (const chunk of response as AsyncIterable<Buffer>) {
    size += chunk.length
    if (size > maxBytes) throw new Error(`the response exceeds ${maxBytes} bytes`)
    chunks.push(chunk)
  }
  const { buffer, byteOffset } = Buffer.concat(chunks, size)
  return new Uint8Array(buffer, byteOffset, size)
}

export class HttpClient {
  readonly #trusted: ReadonlySet<string>
  readonly #agents = {
    'http:': new http.Agent({ keepAlive: true, timeout: idleTimeout }),
    'https:': new https.Agent({ keepAlive: true, timeout: idleTimeout })
  }

  /** Only the `configured` servers may have private addresses. */
  constructor (configured: readonly string[]) {
    this.#trusted = new Set(configured.map((url) => new URL(url).origin))
  }

  /** Returns true if the server is one of the configured ones. */
  isConfigured (url: string): boolean {
    return this.#trusted.has(new URL(url).origin)
  }

  /** Returns the body, or undefined if the server does not have the resource. */
  async get (address: URL, options: GetOptions): Promise<Uint8Array | undefined> {
    for (let url = address, hops = 0;; hops++) {
      // A redirect must not lead from one server to a configured one.
      const response = await this.#request(url, url.origin === address.origin && this.#trusted.has(url.origin), options)
      const { statusCode = 0, headers: { location } } = response
      if (statusCode === 200) return await readBody(response, options.maxBytes)
      response.destroy()
      if (statusCode === 404 || statusCode === 410) return undefined
      if (!redirects.has(statusCode) || location === undefined || hops === maxRedirects) {
        throw new Error(`HTTP status ${statusCode}`)
      }
      url = new URL(location, url)
    }
  }

  async #request (url: URL, isTrusted: boolean, { accept, signal }: GetOptions): Promise<IncomingMessage> {
    const { protocol, hostname } = url
    if (protocol !== 'http:' && protocol !== 'https:') throw new Error(`${protocol} is not supported`)
    const host = hostname.replace(/^\[|\]$/g, '')
    if (!isTrusted && isIP(host) !== 0 && !isPublicIp(host)) throw notPublic(host)
    // The pool is keyed by host and port, so it could lend a connection to a configured server without a lookup.
    const agent = !isTrusted && this.#trusted.has(url.origin) ? false : this.#agents[protocol]
    const options = { agent, signal, timeout: idleTimeout, headers: { accept, 'user-agent': 'pinswarm' } }
    return await new Promise((resolve, reject) => {
      const request = (protocol === 'https:' ? https : http)
        .get(url, isTrusted ? options : { ...options, lookup: publicLookup }, resolve)
        .on('error', reject)
        .on('timeout', () => request.destroy(new Error('the server does not respond')))
    })
  }

  close (): void {
    for (const agent of Object.values(this.#agents)) agent.destroy()
  }
}
