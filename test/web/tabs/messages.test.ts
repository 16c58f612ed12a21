/** Tests the validation of messages between tabs. */
import * as fc from 'fast-check'
import { expect, it } from 'vitest'
import type { TabMessage } from '../../../web/tabs/messages.ts'
import { decodeTabMessage, maxChunk, window } from '../../../web/tabs/messages.ts'

const headers = fc.array(fc.tuple(fc.string(), fc.string()), { maxLength: 5 })
const id = fc.uuid()
const message: fc.Arbitrary<TabMessage> = fc.oneof(
  fc.record({ kind: fc.constant('leader' as const), leader: id, cluster: fc.string() }),
  fc.record({ kind: fc.constant('soon' as const), cluster: fc.string() }),
  fc.record({ kind: fc.constant('who' as const) }),
  fc.record({ kind: fc.constant('left' as const), cluster: fc.option(fc.string(), { nil: undefined }) }),
  fc.record({
    kind: fc.constant('request' as const),
    id,
    from: id,
    to: fc.option(id, { nil: undefined }),
    method: fc.constantFrom('GET' as const, 'POST' as const, 'DELETE' as const),
    url: fc.webUrl(),
    headers: fc.dictionary(fc.string(), fc.string()),
    body: fc.option(fc.string(), { nil: undefined })
  }),
  fc.record({ kind: fc.constant('abort' as const), id }),
  fc.record({ kind: fc.constant('read' as const), id, chunks: fc.nat(window) }),
  fc.record({
    kind: fc.constant('head' as const),
    id,
    leader: id,
    status: fc.integer({ min: 100, max: 599 }),
    headers
  }),
  fc.record({ kind: fc.constant('data' as const), id, bytes: fc.uint8Array() }),
  fc.record({ kind: fc.constant('end' as const), id, trailers: fc.option(headers, { nil: undefined }) }),
  fc.record({ kind: fc.constant('fail' as const), id, message: fc.string() })
)

it('decodes every valid message', async () => {
  await fc.assert(fc.property(message, (sent) => {
    expect(decodeTabMessage(structuredClone(sent))).toEqual(sent)
  }))
})

it('rejects invalid messages without throwing', async () => {
  await fc.assert(fc.property(fc.anything(), (value) => {
    expect(decodeTabMessage(value)).toBeUndefined()
  }))
  const wrong = fc.oneof(fc.constant(null), fc.boolean(), fc.double(), fc.object(), fc.constant('x'.repeat(70_000)))
  await fc.assert(fc.property(message, fc.nat(), wrong, (sent, at, value) => {
    const fields = Object.keys(sent)
    const field = fields[at % fields.length] ?? 'kind'
    const decoded = decodeTabMessage({ ...sent, [field]: value })
    if (decoded === undefined) return
    // If the mutated message is still valid, the field must have the correct type.
    const read = decoded as unknown as Record<string, unknown>
    const expected = {
      chunks: 'number',
      status: 'number',
      body: 'string',
      to: 'string',
      cluster: 'string',
      headers: 'object',
      trailers: 'object'
    }[field]
    expect(typeof read[field]).toBe(expected)
  }))
})

it('rejects oversized fields and unsupported methods', () => {
  const call = { id: 'a', from: 'b', method: 'GET', url: 'http://x/', headers: {} }
  expect(decodeTabMessage({ kind: 'request', ...call })).toBeDefined()
  expect(decodeTabMessage({ kind: 'request', ...call, url: `http://x/${'y'.repeat(70_000)}` })).toBeUndefined()
  expect(decodeTabMessage({ kind: 'request', ...call, method: 'PUT' })).toBeUndefined()
  expect(
    decodeTabMessage({
      kind: 'request',
      ...call,
      headers: Object.fromEntries(Array.from({ length: 300 }, (_, index) => [`h${index}`, '']))
    })
  ).toBeUndefined()
  expect(decodeTabMessage({ kind: 'data', id: 'a', bytes: new Uint8Array(maxChunk) })).toBeDefined()
  expect(decodeTabMessage({ kind: 'data', id: 'a', bytes: new Uint8Array(maxChunk + 1) })).toBeUndefined()
  expect(decodeTabMessage({ kind: 'read', id: 'a', chunks: window + 1 })).toBeUndefined()
})
