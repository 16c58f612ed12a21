/**
 * Replays requests recorded from the Go implementation against the API on an in-memory cluster, and compares the
 * status, headers and body shape.
 */
import { expect, test } from 'vitest'
import type { Api } from '../../../src/api/api.ts'
import { createApi } from '../../../src/api/api.ts'
import type { ApiResponse } from '../../../src/api/http/response.ts'
import recorded from '../../vectors/rest/rest-api.json' with { type: 'json' }
import { MemoryCluster } from './memory-cluster.ts'

type Recorded = typeof recorded[number]

/** Recordings that are skipped because they need sharding, which the mock cluster does not implement. */
const sharded = new Set(['add sharded', 'allocations after shard'])
/** Recordings that were made while a pin had the status `pin_error`. */
const inError = new Set(['recover all', 'recover all local', 'status filter error,queued'])
/**
 * Recordings of a Go bug: Go reports an error but still creates the pin, and appends the pin to the response body. The
 * test compares only the error.
 */
const errorOnly = new Set(['bad expire', 'bad shard size'])

/** Headers that are added by the HTTP server, not by the API. */
const serverHeaders = new Set(['content-length', 'connection', 'transfer-encoding', 'date'])
const headersOf = (headers: Iterable<readonly string[]>): string[] =>
  [...headers].map(([name = '', value = '']) => `${name.toLowerCase()}: ${value}`).filter((line) =>
    !serverHeaders.has(line.split(':')[0] ?? '')
  ).toSorted()

const elements = (values: readonly unknown[]): unknown =>
  values.length === 0 ? 'empty' : ['of', ...new Set(values.map((value) => JSON.stringify(shape(value))))]
/**
 * Reduces a JSON value to its keys and types. Objects that are used as maps are treated as lists. Null and empty values
 * get the same shape, because clients treat them alike.
 */
function shape (value: unknown): unknown {
  if (Array.isArray(value)) return elements(value)
  if (value === null) return 'empty'
  if (typeof value !== 'object') return typeof value
  const entries = Object.entries(value)
  const isMap = entries.every(([key]) => /^12D3|^Qm|^\/|^$|^[ab]$|^color$/.test(key))
  return isMap
    ? elements(entries.map(([, item]) => item))
    : Object.fromEntries(entries.map(([key, item]) => [key, shape(item)]))
}
const shapesOf = (body: string): Set<string> =>
  new Set(
    body.split('\n').filter((line) => line.startsWith('{') || line.startsWith('[')).map((line) =>
      JSON.stringify(shape(JSON.parse(line)))
    )
  )

async function replay (api: Api, { request }: Recorded): Promise<{ result: ApiResponse, body: string }> {
  const body = request.body === '' ? null : new Blob([request.body]).stream()
  const headers = new Headers(Object.entries(request.headers) as Array<[string, string]>)
  const result = await api.fetch({
    method: request.method,
    url: `http://127.0.0.1:9094${request.path}`,
    headers,
    body,
    signal: new AbortController().signal
  })
  return { result, body: await result.response.text() }
}

const isJson = (each: Recorded): boolean =>
  each.headers.some(([name, value]) => name === 'Content-Type' && value === 'application/json')
const messageOf = (body: string): string => (JSON.parse(body) as { message: string }).message

test('matches the recorded response for every recorded request', async () => {
  const cluster = new MemoryCluster()
  const api = createApi(cluster)
  for (const each of recorded.filter(({ name }) => !sharded.has(name))) {
    cluster.statusOfPins = inError.has(each.name) ? 'pin_error' : 'pinned'
    const { result, body } = await replay(api, each)
    expect(result.status, each.name).toBe(each.status)
    expect(headersOf(result.headers), each.name).toEqual(headersOf(each.headers))
    const expected = errorOnly.has(each.name) ? each.body.split('\n').slice(0, 1).join() : each.body
    if (each.status >= 400 && isJson(each) && each.name !== 'bad expire') {
      expect(messageOf(body), each.name).toBe(messageOf(expected))
    }
    if (isJson(each)) expect(shapesOf(body), each.name).toEqual(shapesOf(expected))
    else expect(body, each.name).toBe(expected)
    if (result.trailers !== undefined) {
      expect((await result.trailers).map(([name, value]) => [name, value]), each.name).toEqual(each.trailers)
    }
  }
})

test('pins nothing if an option is invalid', async () => {
  const cluster = new MemoryCluster()
  const api = createApi(cluster)
  for (const each of recorded.filter(({ name }) => errorOnly.has(name))) {
    expect((await replay(api, each)).result.status).toBe(400)
  }
  expect(cluster.pinset.size).toBe(0)
})
