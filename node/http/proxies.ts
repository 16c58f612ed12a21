/**
 * `fetch` through the proxies set in the environment. Node's own `fetch` supports proxies only through a process-wide
 * flag, which would also affect requests to kubo.
 */
import { Agent, fetch as fetchBy, ProxyAgent } from 'undici'
import { proxyFor } from './proxy-rules.ts'
import { trustedCertificates } from './trusted-certificates.ts'

const proxies = new Map<string, ProxyAgent>()

/** Selects the proxy per request, because a redirect may lead to a host that must be reached directly. */
const dispatcher = new Agent().compose((dispatch) => (options, handler) => {
  const proxy = options.origin === undefined ? undefined : proxyFor(new URL(options.origin), process.env)
  if (proxy === undefined) return dispatch(options, handler)
  const agent = proxies.getOrInsertComputed(
    proxy.href,
    (uri) => new ProxyAgent({ uri, requestTls: { ca: trustedCertificates() } })
  )
  return agent.dispatch(options, handler)
})

/** Wraps the chunks in a web ReadableStream, because undici's types only cover Node's streams. */
function streamOf (chunks: AsyncIterable<Uint8Array<ArrayBuffer>>): ReadableStream<Uint8Array<ArrayBuffer>> {
  const iterator = chunks[Symbol.asyncIterator]()
  return new ReadableStream({
    pull: async (controller) => {
      const next = await iterator.next()
      if (next.done === true) controller.close()
      else controller.enqueue(next.value)
    },
    cancel: async () => {
      await iterator.return?.()
    }
  })
}

export async function fetchByProxy (
  address: string | URL,
  { headers, signal, method = 'GET', redirect = 'follow', body }: RequestInit
): Promise<Response> {
  const response = await fetchBy(address, {
    dispatcher,
    method,
    redirect,
    body: body == null ? null : await new Response(body).arrayBuffer(),
    ...headers === undefined ? {} : { headers: Object.fromEntries(new Headers(headers)) },
    ...signal == null ? {} : { signal }
  })
  return new Response(response.body === null ? null : streamOf(response.body), {
    status: response.status,
    headers: [...response.headers]
  })
}
