/** Tests what is derived from a route's definition: validation, decoding and the client method. */
import { PatternRouter } from 'hono/router/pattern-router'
import { expect, test } from 'vitest'
import { createApi } from '../../../src/api/api.ts'
import { JsonClient, localTransport, webTransport } from '../../../src/api/client.ts'
import { clientOf } from '../../../src/api/client/client-of.ts'
import { define, flag, route, whole } from '../../../src/api/definitions/definition.ts'
import { ApiError } from '../../../src/api/errors.ts'
import { editingRoutes } from '../../../src/api/routes/editing.ts'
import { handle } from '../../../src/api/routes/handle.ts'
import { choice, integer, listOf, object, optional, struct, text, time } from '../../../src/base/encoding/json-codec.ts'
import { beta, MemoryCluster } from './memory-cluster.ts'
import { serverEndpoints } from './server-endpoints.ts'

// The names are those of real routes, because `handle` accepts no others.
const api = define({
  verify: route('POST', '/things/:peer/:label', ['admin'], {
    query: { count: whole(), force: flag },
    body: struct({ kind: choice(['a', 'b']), seenAt: time }),
    lines: struct({ label: text, seenAt: time })
  }).about({ summary: 'Repeat a label' }),
  sync: route('GET', '/thing', ['read'], {
    response: object({ kind: choice(['a']), count: integer, tags: listOf(text), note: optional(text) })
  }).about({ summary: 'Get a thing' })
})

function served (guard?: () => void): JsonClient {
  const handled = handle(
    api.verify,
    (_, { label, count, body }) => Array.from({ length: count }, () => ({ ...body, label })),
    guard
  )
  return new JsonClient({ transport: localTransport(createApi(new MemoryCluster(), { routes: [handled] })) })
}
const path = `/things/${beta.toString()}/x`
const json = { kind: 'a', seen_at: '2030-01-01T00:00:00Z' }

test('passes parameters and the body to the handler, and sends only the declared fields', async () => {
  const input = { peer: beta, label: 'a/b?$&', count: 1, body: { kind: 'a', seenAt: 5000 } } as const
  const lines = []
  for await (const line of clientOf(api, served()).verify(input)) lines.push(line)
  expect(lines).toEqual([{ label: 'a/b?$&', seenAt: 5000 }])
  expect(await served().request('POST', `${path}?count=1`, { json })).toEqual({ label: 'x', seen_at: json.seen_at })
})

test.each([
  ['error decoding Peer ID', '/things/x/x?count=1', json],
  ['count must be a whole number', path, json],
  ['parameter force invalid', `${path}?count=1&force=yes`, json],
  ['must be a JSON object', `${path}?count=1`, []],
  ['kind: must be one of a, b', `${path}?count=1`, { ...json, kind: 'c' }],
  ['seen_at: a value is required', `${path}?count=1`, { kind: 'a' }],
  ['constructor: unknown field', `${path}?count=1`, { ...json, constructor: 1 }],
  ['too large', `${path}?count=1`, { ...json, kind: 'a'.repeat(20_000) }]
])('responds with 400: %s', async (message, url, body) => {
  const response = served().request('POST', url, { json: body })
  await expect(response).rejects.toMatchObject({ code: 400 })
  await expect(response).rejects.toThrow(message)
})

test('runs the guard before the validation', async () => {
  const client = served(() => {
    throw new ApiError(403, 'forbidden')
  })
  await expect(client.request('POST', path)).rejects.toMatchObject({ code: 403 })
})

test('accepts the responses of older and newer peers, but not values of the wrong type', async () => {
  const received = async (body: string) =>
    await clientOf(api, new JsonClient({ transport: webTransport(async () => new Response(body)) })).sync()
  expect(await received('{"kind":"a"}')).toStrictEqual({ kind: 'a', count: 0, tags: [] })
  const newer = '{"later":{},"tags":[],"kind":"z","count":1}'
  expect(JSON.stringify(await received(newer))).toBe(newer)
  await expect(received('{"count":"1"}')).rejects.toThrow('count: not a number')
  await expect(received('')).rejects.toThrow('the response is empty')
})

test('refuses to erase pins if the options ask for a dry run', async () => {
  const cluster = Object.assign(new MemoryCluster(), { pinErase: async function* () {} })
  const client = new JsonClient({ transport: localTransport(createApi(cluster, { routes: editingRoutes })) })
  const options = { dryRun: true, signal: undefined }
  await expect(client.pinErase(['bafkqaaa'], options).next()).rejects.toThrow('takes no parameters')
})

test('no route is hidden by an earlier one', () => {
  const router = new PatternRouter<string>()
  for (const [method, pattern] of serverEndpoints) {
    expect(router.match(method, pattern.replaceAll(/\{.*?\}/g, ''))[0].map(([earlier]) => earlier), pattern).toEqual([])
    router.add(method, pattern, pattern)
  }
})
