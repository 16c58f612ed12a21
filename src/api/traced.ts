/** An API whose requests become spans, `host:path:METHOD` as Go names them: before login, after the access log. */
import { onAbort } from '../async/signals.ts'
import type { Span, Tracer } from '../observations/tracer.ts'
import { insideSpan } from '../observations/tracer.ts'
import type { ApiResponse } from './http/response.ts'
import { withBody } from './http/upload-response.ts'
import type { Api } from './service.ts'
import { splitUrl } from './service.ts'

/** Characters of a path or host that a span tells: neither has a limit of its own below that of the headers. */
const maxName = 1024

/**
 * Adds tracing to an API, and continues the W3C trace context of a request. The query is not recorded, because it holds
 * names and metadata.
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
        const answer = await span.run(async () => await api.fetch(request))
        span.set({ 'http.response.status_code': answer.status })
        if (answer.status >= 500) span.fail(`answered ${answer.status}`)
        return untilRead(answer, span, method, request.signal)
      } catch (error) {
        span.fail(error)
        span.end()
        throw error
      }
    }
  }
}

/** The span of an answer that streams ends when its reader has all of it, or is gone. */
function untilRead (answer: ApiResponse, span: Span, method: string, gone: AbortSignal): ApiResponse {
  const { body } = answer
  if (body === undefined || typeof body === 'string' || body instanceof Uint8Array || method === 'HEAD') {
    span.end()
    return answer
  }
  onAbort(gone, () => {
    span.end()
  })
  return withBody(answer, insideSpan(span, () => body))
}
