/**
 * Sends batches of small requests to kubo, such as the status request that precedes each pin. undici pipelines them,
 * and needs a fraction of the CPU time of Node's HTTP client, which creates two streams for each request.
 */
import { Client } from 'undici'
import { raceSignal } from '../../src/base/async/signals.ts'
import { concat } from '../../src/base/encoding/bytes.ts'
import { DecodeError } from '../../src/base/errors.ts'
import { type KuboPostAll, type KuboReply, maxLine, unixProtocol } from '../../src/content/ipfs/kubo/http.ts'
import { codeOf } from '../system/files.ts'

/** The maximum number of requests that wait for their responses on one connection. */
const pipelining = 64
/** The errors of a keep-alive connection that was stale, for example because kubo has restarted. */
const staleCodes = new Set<string | undefined>(['UND_ERR_SOCKET', 'ECONNRESET', 'EPIPE'])

/** Sends one request, and repeats it once if its connection ends before the response begins. */
async function send (client: Client, path: string, authorization?: string, mayRetry = true): Promise<KuboReply> {
  const { promise, resolve, reject } = Promise.withResolvers<KuboReply>()
  const headers = authorization === undefined ? null : { authorization }
  const chunks: Uint8Array[] = []
  let [status, size] = [0, 0]
  client.dispatch(
    { path, method: 'POST', headers, idempotent: true, blocking: false },
    {
      onRequestStart: () => {},
      onResponseStart: (_, code) => void (status = code),
      onResponseData: (request, chunk) => {
        chunks.push(chunk)
        size += chunk.length
        if (size > maxLine) request.abort(new DecodeError(`IPFS response exceeds the limit of ${maxLine} bytes`))
      },
      onResponseEnd: () => resolve({ status, body: concat(chunks) }),
      onResponseError: (_, error) => {
        if (mayRetry && status === 0 && staleCodes.has(codeOf(error))) {
          resolve(send(client, path, authorization, false))
        } else reject(error)
      }
    }
  )
  return await promise
}

/** Gives each running batch a connection of its own, so that a slow or aborted batch affects no other. */
export class KuboBatches {
  readonly #idleTimeout: number
  /** The clients that are not in use, by the origin of their API. */
  readonly #idle = new Map<string, Client[]>()
  readonly #all = new Set<Client>()

  /** A connection closes after it has been idle for `idleTimeout` ms. */
  constructor (idleTimeout: number) {
    this.#idleTimeout = idleTimeout
  }

  readonly postAll: KuboPostAll = async (urls, { authorization, signal }) => {
    signal.throwIfAborted()
    const [origin] = /^[^/]+\/\/[^/]+/.exec(urls[0] ?? '') ?? []
    if (origin === undefined) return []
    const idle = this.#idle.getOrInsert(origin, [])
    const client = idle.pop() ?? this.#create(origin)
    try {
      const replies = urls.map(async (url) => await send(client, url.slice(origin.length), authorization))
      const result = await raceSignal(Promise.all(replies), signal)
      idle.push(client)
      return result
    } catch (error) {
      this.#all.delete(client)
      await client.destroy()
      throw error
    }
  }

  /** Closes the connections and fails pending requests. */
  close (): void {
    for (const client of this.#all) void client.destroy()
  }

  #create (origin: string): Client {
    const { protocol, host } = new URL(origin)
    const isUnix = protocol === unixProtocol
    // Over a Unix socket, send `localhost` as the host, because kubo accepts only local host names.
    const client = new Client(isUnix ? 'http://localhost' : origin, {
      ...isUnix && { socketPath: decodeURIComponent(host) },
      pipelining,
      keepAliveTimeout: this.#idleTimeout,
      keepAliveMaxTimeout: this.#idleTimeout,
      // The caller has its own timeout.
      headersTimeout: 0,
      bodyTimeout: 0
    })
    this.#all.add(client)
    return client
  }
}
