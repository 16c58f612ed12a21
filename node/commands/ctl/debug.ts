/**
 * Implements `--debug`, which logs requests and responses to stderr. Headers are omitted, because they contain
 * credentials.
 */
import type { Transport } from '../../../src/api/client/requests/transport.ts'

async function* logBody (body: AsyncIterable<Uint8Array>, err: (text: string) => void): AsyncGenerator<Uint8Array> {
  const decoder = new TextDecoder()
  let text = ''
  for await (const chunk of body) {
    text += decoder.decode(chunk, { stream: true })
    const end = text.lastIndexOf('\n') + 1
    if (end > 0) err(text.slice(0, end))
    text = text.slice(end)
    yield chunk
  }
  if (text !== '') err(`${text}\n`)
}

/** Wraps a transport to log each request, response status and JSON response body. */
export const withDebugLog = (transport: Transport, err: (text: string) => void): Transport => async (request) => {
  err(`${request.method}: ${request.url}\n`)
  const response = await transport(request)
  err(`${response.status}\n`)
  return response.header('content-type')?.startsWith('application/json') === true
    ? { ...response, body: logBody(response.body, err) }
    : response
}
