/** Test helper that sends API requests, each on a new connection. */
import { once } from 'node:events'
import type { IncomingMessage, RequestOptions } from 'node:http'
import { request } from 'node:http'
import { request as secureRequest } from 'node:https'
import { text } from 'node:stream/consumers'
import { pairsOf } from '../../../node/http/request.ts'
import type { TestResponse } from '../../contract/response-validator.ts'
import type { TestRequest } from '../../contract/rest-api-cases.ts'

const lower = (pairs: ReadonlyArray<readonly [string, string]>): TestResponse['headers'] =>
  pairs.map(([name, value]) => [name.toLowerCase(), value])

/** Sends a request and returns the response. For an endless response, returns only the first chunk. */
export async function sendRequest (
  target: RequestOptions,
  isSecure: boolean,
  { method, path, headers, body, isEndless = false }: TestRequest,
  signal?: AbortSignal
): Promise<TestResponse> {
  const outgoing = (isSecure ? secureRequest : request)({
    ...target,
    method,
    path,
    headers: { ...headers, ...method === 'POST' && body === undefined ? { 'content-length': '0' } : {} },
    agent: false,
    rejectUnauthorized: false,
    ...signal === undefined ? {} : { signal }
  })
  outgoing.end(body)
  const [incoming] = await once(outgoing, 'response') as [IncomingMessage]
  const toResponse = (content: string): TestResponse => ({
    status: incoming.statusCode ?? 0,
    headers: lower(pairsOf(incoming.rawHeaders)),
    text: content,
    trailers: lower(pairsOf(incoming.rawTrailers))
  })
  if (!isEndless || incoming.statusCode !== 200) return toResponse(await text(incoming))
  const [chunk] = await once(incoming, 'data') as [Buffer]
  incoming.on('error', () => {})
  outgoing.destroy()
  return toResponse(chunk.toString())
}
