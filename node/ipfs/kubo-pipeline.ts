/**
 * Sends small requests to kubo with HTTP pipelining, which takes a third of the work of separate requests. This is safe
 * because Go's HTTP server responds in order, and does not abort a request when more requests follow on the connection.
 */
import type { Dispatcher } from 'undici'
import { Pool } from 'undici'
import { onAbort } from '../../src/async/signals.ts'
import { asError } from '../../src/component.ts'
import { concat } from '../../src/encoding/bytes.ts'
import type { KuboPostAll, KuboReply } from '../../src/ipfs/kubo/http.ts'
import { headersOf, unixProtocol } from '../../src/ipfs/kubo/http.ts'

export interface KuboPipeline {
  readonly ask: KuboPostAll
  /** Closes the connections and fails pending requests. */
  readonly close: () => void
}

/**
 * Connection pool settings. Uses several connections with short pipelines, because a slow response blocks all later
 * responses on its connection.
 */
const settings = { connections: 4, pipelining: 16, headersTimeout: 0, bodyTimeout: 0 }
const closing = new Set(['ECONNRESET', 'EPIPE', 'UND_ERR_SOCKET'])
/** Maximum response size in bytes. */
const maxBodySize = 64 * 1024

export function nodeKuboPipeline (): KuboPipeline {
  const pools = new Map<string, Pool>()
  let closed = false
  const poolOf = ({ protocol, host, origin }: URL): Pool => {
    if (closed) throw new Error('the connections to IPFS are closed')
    const key = `${protocol}//${host}`
    let pool = pools.get(key)
    if (pool === undefined) {
      pool = protocol === unixProtocol
        ? new Pool('http://localhost', { ...settings, socketPath: decodeURIComponent(host) })
        : new Pool(origin, settings)
      pools.set(key, pool)
    }
    return pool
  }
  return {
    ask: async (urls, { authorization, signal }) => {
      const targets = urls.map((url) => new URL(url))
      const [first] = targets
      if (first === undefined) return []
      const pool = poolOf(first)
      const headers = headersOf({ authorization, signal })
      return await dispatchAll(
        pool,
        targets.map(({ pathname, search }) => ({
          path: pathname + search,
          method: 'POST',
          idempotent: true,
          blocking: false,
          headers
        })),
        signal
      )
    },
    close: () => {
      closed = true
      for (const pool of pools.values()) pool.destroy().catch(() => {})
      pools.clear()
    }
  }
}

/** Resolves with all responses, or rejects with the first failure and aborts the other requests. */
async function dispatchAll (
  pool: Pool,
  requests: readonly Dispatcher.DispatchOptions[],
  signal: AbortSignal
): Promise<readonly KuboReply[]> {
  signal.throwIfAborted()
  const { promise, resolve, reject } = Promise.withResolvers<readonly KuboReply[]>()
  const responses: KuboReply[] = []
  const running = new Set<Dispatcher.DispatchController>()
  let missing = requests.length
  let failure: Error | undefined
  const fail = (error: Error): void => {
    failure ??= error
    reject(failure)
    for (const controller of running) controller.abort(failure)
  }
  const unsubscribe = onAbort(signal, (reason) => {
    fail(asError(reason))
  })
  const send = (request: Dispatcher.DispatchOptions, index: number, retry: boolean): void => {
    const parts: Buffer[] = []
    let status = 0
    let length = 0
    pool.dispatch(request, {
      onRequestStart: (controller) => {
        if (failure === undefined) running.add(controller)
        else controller.abort(failure)
      },
      onResponseStart: (_, code) => {
        status = code
        // Discard any data received so far, because undici resends a request with a partly received response when
        // another request is cancelled.
        parts.length = length = 0
      },
      onResponseData: (_, part) => {
        parts.push(part)
        length += part.length
        if (length > maxBodySize) fail(new Error(`IPFS response exceeds the limit of ${maxBodySize} bytes`))
      },
      onResponseEnd: (controller) => {
        running.delete(controller)
        responses[index] = { status, body: concat(parts) }
        if (--missing === 0) resolve(responses)
      },
      onResponseError: (controller, error: NodeJS.ErrnoException) => {
        running.delete(controller)
        // The connection was stale, for example because kubo restarted. Retry once: kubo may be up again.
        if (retry && failure === undefined && closing.has(error.code ?? '')) send(request, index, false)
        else fail(error)
      }
    })
  }
  requests.forEach((request, index) => {
    send(request, index, true)
  })
  try {
    return await promise
  } finally {
    unsubscribe()
  }
}
