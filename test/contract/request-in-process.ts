/** Sends requests to an API in process, without a network. */
import type { Api } from '../../src/api/api.ts'
import type { TestResponse } from './response-validator.ts'
import type { TestRequest } from './rest-api-cases.ts'

const encoder = new TextEncoder()
const bodyOf = (body: TestRequest['body']): AsyncIterable<Uint8Array> | null =>
  body === undefined || body === '' ? null : (async function* () {
    yield typeof body === 'string' ? encoder.encode(body) : body
  })()

export async function requestInProcess (
  api: Api,
  { method, path, headers = {}, body, isEndless = false }: TestRequest
): Promise<TestResponse> {
  const controller = new AbortController()
  const { status, headers: list, response, trailers } = await api.fetch({
    method,
    url: `http://x${path}`,
    headers: new Headers(headers),
    body: bodyOf(body),
    signal: controller.signal
  })
  const named = list.map(([name, value]) => [name.toLowerCase(), value] as const)
  if (isEndless && status === 200) {
    const reader = response.body?.getReader()
    const text = new TextDecoder().decode((await reader?.read())?.value)
    controller.abort()
    await reader?.cancel()
    return { status, headers: named, text, trailers: [] }
  }
  const text = await response.text()
  return {
    status,
    headers: named,
    text,
    trailers: (await trailers ?? []).map(([name, value]) => [name.toLowerCase(), value])
  }
}
