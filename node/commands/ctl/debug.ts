/**
 * Implements `--debug`, which logs requests and responses to stderr. Headers are omitted, because they contain
 * credentials.
 */
import type { Transport } from '../../../src/api/client/transport.ts'

async function* logBody (body: AsyncIterable<Uint8Array>, tell: (text: string) => void): AsyncGenerator<Uint8Array> {
  const decoder = new TextDecoder()
  let text = ''
  for await (const chunk of body) {
    text += decoder.decode(chunk, { stream: true })
    const end = text.lastIndexOf('\n') + 1
    if (end > 0) tell(text.slice(0, end))
    text = text.slice(end)
    yield chunk
  }
  if (text !== '') tell(`${text}\n`)
}

/** Wraps a transport to log each request, response status and JSON response body. */
export const withDebugLog = (transport: Transport, tell: (text: string) => void): Transport => async (request) => {
  tell(`${request.method}: ${request.url}\n`)
  const response = await transport(request)
  tell(`${response.status}\n`)
  return response.header('content-type')?.startsWith('application/json') === true
    ? { ...response, body: logBody(response.body, tell) }
    : response
}
