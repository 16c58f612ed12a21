/**
 * Records a tracing span for each API request, named `host:path:METHOD` as in the Go implementation. Requests pass
 * through this wrapper after the access log and before authentication.
 */
import { onAbort } from '../base/async/signals.ts'
import type { Span, Tracer } from '../base/observations/tracer.ts'
import { insideSpan } from '../base/observations/tracer.ts'
import type { ApiResponse } from './http/response.ts'
import { isStream } from './http/response.ts'
import { withBody } from './http/upload-response.ts'
import type { Api } from './service.ts'
import { splitUrl } from './service.ts'

/** Maximum length of a span's name and path, in characters. */
const maxName = 1024

/**
 * Wraps an API with tracing. Each span continues the W3C trace context of its request. The query string is not
 * recorded, because it contains pin names and metadata.
 */
export function tracedApi (api: Api, tracer: Tracer | undefined, prefix = ''): Api {
  if (tracer === undefined) return api
  return {
    close: () => {
      api.close()
    },
    fetch: async (request) => {
      const { method, url, headers } = request
      const host = headers.get('host') ?? ''
      const path = splitUrl(url).path.slice(0, maxName)
      const span = tracer.start(`${prefix}${host}:${path}:${method}`.slice(0, maxName), {
        kind: 'server',
        headers,
        attributes: { 'http.request.method': method, 'url.path': path }
      })
      try {
        const response = await span.run(async () => await api.fetch(request))
        span.set({ 'http.response.status_code': response.status })
        if (response.status >= 500) span.fail(`HTTP ${response.status}`)
        return untilRead(response, span, method, request.signal)
      } catch (error) {
        span.fail(error)
        span.end()
        throw error
      }
    }
  }
}

/** Keeps the span of a streaming response open until the body is fully read or the client disconnects. */
function untilRead (response: ApiResponse, span: Span, method: string, signal: AbortSignal): ApiResponse {
  const { body } = response
  if (!isStream(body) || method === 'HEAD') {
    span.end()
    return response
  }
  onAbort(signal, () => {
    span.end()
  })
  return withBody(response, insideSpan(span, () => body))
}
