/**
 * Sends short questions to kubo, several on one connection without waiting for answers. That takes a third of the work
 * of separate requests. Go's HTTP server answers them in order, and none is aborted because others follow it.
 */
import type { Dispatcher } from 'undici'
import { Pool } from 'undici'
import { onAbort } from '../../src/async/signals.ts'
import { asError } from '../../src/component.ts'
import { concat } from '../../src/encoding/bytes.ts'
import type { KuboAsk, KuboShortAnswer } from '../../src/ipfs/kubo/http.ts'
import { headersOf, unixProtocol } from '../../src/ipfs/kubo/http.ts'

export interface KuboAsker {
  readonly ask: KuboAsk
  /** Ends its connections, and what waits there. */
  readonly close: () => void
}

/** A slow answer delays those behind it on its connection. So there are several connections, each with few requests. */
const settings = { connections: 4, pipelining: 16, headersTimeout: 0, bodyTimeout: 0 }
const closing = new Set(['ECONNRESET', 'EPIPE', 'UND_ERR_SOCKET'])
/** Bytes. */
const longest = 64 * 1024

export function nodeKuboAsk (): KuboAsker {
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
      return await together(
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

/** Resolves with all answers, or rejects with the first failure and gives up the others. */
async function together (
  pool: Pool,
  requests: readonly Dispatcher.DispatchOptions[],
  signal: AbortSignal
): Promise<readonly KuboShortAnswer[]> {
  signal.throwIfAborted()
  const { promise, resolve, reject } = Promise.withResolvers<readonly KuboShortAnswer[]>()
  const answers: KuboShortAnswer[] = []
  const running = new Set<Dispatcher.DispatchController>()
  let missing = requests.length
  let failure: Error | undefined
  const fail = (error: Error): void => {
    failure ??= error
    reject(failure)
    for (const controller of running) controller.abort(failure)
  }
  const leave = onAbort(signal, (reason) => {
    fail(asError(reason))
  })
  const send = (request: Dispatcher.DispatchOptions, index: number, again: boolean): void => {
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
        // Where another request was cancelled, undici asks anew for what had come in part.
        parts.length = length = 0
      },
      onResponseData: (_, part) => {
        parts.push(part)
        length += part.length
        if (length > longest) fail(new Error(`IPFS answered more than ${longest} bytes`))
      },
      onResponseEnd: (controller) => {
        running.delete(controller)
        answers[index] = { status, body: concat(parts) }
        if (--missing === 0) resolve(answers)
      },
      onResponseError: (controller, error: NodeJS.ErrnoException) => {
        running.delete(controller)
        // The connection was closed earlier, for instance when kubo restarted. That says nothing about kubo now.
        if (again && failure === undefined && closing.has(error.code ?? '')) send(request, index, false)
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
    leave()
  }
}
