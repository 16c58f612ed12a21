import { expect, it } from 'vitest'
import type { Body } from '../../../../src/api/http/response.ts'
import { ApiResponse } from '../../../../src/api/http/response.ts'
import { tracedApi } from '../../../../src/api/traced.ts'
import { traced, tracedEach, tracedNow } from '../../../../src/base/observations/tracer.ts'
import { ChangeContexts, tracedConnector } from '../../../../src/cluster/traced-components.ts'
import { pinWith } from '../../../../src/model/pin/pin.ts'
import { testCid, testPeer } from '../../../contract/values.ts'
import { MemoryConnector } from '../../../doubles/memory-connector.ts'
import { RecordingTracer } from './recording-tracer.ts'
import { createTestCluster, openServed } from './traced-peers.ts'

async function* numbers (count: number, onEnd: () => void = () => {}): AsyncGenerator<number> {
  try {
    for (let number = 1; number <= count; number++) yield await Promise.resolve(number)
  } finally {
    onEnd()
  }
}
const failing = async (): Promise<never> => {
  throw new Error('no')
}

it('traces async and synchronous work, and records and rethrows errors', async () => {
  const tracer = new RecordingTracer()
  expect(
    await traced(
      tracer,
      'waits',
      { kind: 'client', attributes: { a: 1 } },
      async () => tracedNow(tracer, 'inner', {}, () => 7)
    )
  ).toBe(7)
  await expect(traced(tracer, 'fails', {}, failing)).rejects.toThrow('no')
  expect(() =>
    tracedNow(tracer, 'throws', {}, () => {
      throw new Error('never')
    })
  ).toThrow('never')
  expect(tracer.spans).toMatchObject([
    { name: 'waits', options: { kind: 'client' }, attributes: { a: 1 }, ended: 1, error: undefined, around: undefined },
    { name: 'inner', ended: 1, around: 'waits' },
    { name: 'fails', ended: 1, error: 'no' },
    { name: 'throws', ended: 1, error: 'never' }
  ])
})

it('runs the work directly if there is no tracer', async () => {
  expect([await traced(undefined, 'x', {}, async () => 1), tracedNow(undefined, 'x', {}, () => 2)]).toEqual([1, 2])
  const source = numbers(1)
  expect(tracedEach(undefined, 'x', {}, () => source)).toBe(source)
})

it('traces an async iterable until it ends, fails or is abandoned', async () => {
  const tracer = new RecordingTracer()
  const seen: number[] = []
  for await (const number of tracedEach(tracer, 'all', {}, () => numbers(3))) {
    expect(tracer.spans[0]?.ended).toBe(0)
    seen.push(number)
  }
  expect(seen).toEqual([1, 2, 3])
  let left = 0
  for await (
    const number of tracedEach(tracer, 'some', {}, () =>
      numbers(3, () => {
        left++
      }))
  ) if (number === 2) break
  expect(left).toBe(1)
  const broken = async function* (): AsyncGenerator<number> {
    yield 1
    throw new Error('broke')
  }
  await expect((async () => {
    for await (const number of tracedEach(tracer, 'broken', {}, broken)) seen.push(number)
  })()).rejects.toThrow('broke')
  expect(tracer.spans.map(({ name, ended, error }) => [name, ended, error])).toEqual([
    ['all', 1, undefined],
    ['some', 1, undefined],
    ['broken', 1, 'broke']
  ])
  tracedEach(tracer, 'nobody reads', {}, () => numbers(1))
  expect(tracer.spans).toHaveLength(3)
})

it('creates a span per HTTP request, which ends after the last response byte', async () => {
  const tracer = new RecordingTracer()
  let body: Body | undefined = 'text'
  let status = 200
  const api = tracedApi({ fetch: async () => new ApiResponse({ status, body }), close: () => {} }, tracer, 'proxy:')
  const disconnect = new AbortController()
  const request = async (method = 'GET') =>
    await api.fetch({
      method,
      url: 'http://localhost/pins/Qm?name=mine',
      headers: new Headers({ host: 'node:9094', traceparent: 'x' }),
      body: null,
      signal: disconnect.signal
    })
  expect((await request()).body).toBe('text')
  expect(tracer.spans[0]).toMatchObject({
    name: 'proxy:node:9094:/pins/Qm:GET',
    ended: 1,
    error: undefined,
    attributes: { 'http.request.method': 'GET', 'url.path': '/pins/Qm', 'http.response.status_code': 200 }
  })
  expect(tracer.spans[0]?.options.kind).toBe('server')
  expect(tracer.spans[0]?.options.headers?.get('traceparent')).toBe('x')
  status = 503
  await request('POST')
  expect(tracer.spans[1]).toMatchObject({ ended: 1, error: 'HTTP 503' })

  async function* bytes (): AsyncGenerator<Uint8Array> {
    yield new Uint8Array([1])
    yield new Uint8Array([2])
  }
  status = 200
  body = bytes()
  const streamed = await request()
  expect(tracer.spans[2]?.ended).toBe(0)
  expect(new Uint8Array(await streamed.response.arrayBuffer())).toEqual(new Uint8Array([1, 2]))
  expect(tracer.spans[2]?.ended).toBe(1)
  body = bytes()
  await request('HEAD')
  expect(tracer.spans[3]?.ended).toBe(1)
  body = bytes()
  await request()
  disconnect.abort(new Error('the client is gone'))
  expect(tracer.spans[4]?.ended).toBe(1)
  expect(tracedApi(api, undefined)).toBe(api)
})

it('links IPFS requests to the pinset change that caused them', async () => {
  const tracer = new RecordingTracer()
  const contexts = new ChangeContexts(tracer)
  const connector = tracedConnector(new MemoryConnector({ id: testPeer(1) }), tracer, contexts)
  tracedNow(tracer, 'change', {}, () => {
    contexts.note(testCid(1))
  })
  const [change] = tracer.spans
  if (change === undefined) throw new Error('no span was recorded')
  await connector.pin(pinWith(testCid(1))).catch(() => {})
  await connector.pin(pinWith(testCid(1))).catch(() => {})
  await connector.unpin(testCid(2))
  expect(
    tracer.spans.slice(1).map(({ name, options: { causes }, attributes }) => [name, causes, attributes['ipfs.cid']])
  ).toEqual([
    ['ipfsconn/Pin', [tracer.contextOf(change)], testCid(1).toString()],
    ['ipfsconn/Pin', [], testCid(1).toString()],
    ['ipfsconn/Unpin', [], testCid(2).toString()]
  ])
  expect(tracer.spans.every(({ ended }) => ended === 1)).toBe(true)
})

it('keeps the span contexts of only a limited number of pinset changes', () => {
  const tracer = new RecordingTracer()
  const contexts = new ChangeContexts(tracer)
  tracedNow(tracer, 'change', {}, () => {
    for (let number = 0; number < 10_001; number++) contexts.note(testCid(number))
  })
  expect([contexts.take(testCid(0)), contexts.take(testCid(10_000))]).toEqual([[], [expect.anything()]])
  contexts.note(testCid(5))
  expect(contexts.take(testCid(5))).toEqual([])
})

it('a peer traces pins, allocations, commits, IPFS requests and adds', async () => {
  const tracer = new RecordingTracer()
  const cluster = await createTestCluster(tracer)
  const { peer } = cluster.at(0)
  await peer.pin(testCid(1), { replicationFactorMin: 1, replicationFactorMax: 1 })
  await cluster.until(() => {
    expect(tracer.named('ipfsconn/Pin')).toHaveLength(1)
  })
  await peer.unpin(testCid(1))
  await expect(peer.unpin(testCid(1))).rejects.toThrow()
  for await (const added of peer.add(
    (async function* () {
      yield {
        kind: 'file' as const,
        path: 'a',
        content: (async function* () {
          yield new Uint8Array([1])
        })()
      }
    })(),
    { pin: pinWith(testCid(1)) }
  )) expect(added.name).toBe('a')
  for (
    const [name, count] of [
      ['cluster/Pin', 1],
      ['cluster/allocate', 2],
      ['consensus/LogPin', 2],
      ['crdt/commit', 3],
      ['cluster/Unpin', 2],
      ['consensus/LogUnpin', 1],
      ['adder/Add', 1],
      ['IPFSConnector.BlockStream', 1],
      ['ipfsconn/BlockStream', 1]
    ] as const
  ) expect(tracer.named(name), name).toHaveLength(count)
  expect(tracer.named('cluster/Unpin').map(({ error }) => error === undefined)).toEqual([true, false])
  await cluster.stop()
  expect(tracer.spans.filter(({ ended }) => ended !== 1)).toEqual([])
})

it('traces an RPC call on both ends without changing the wire format', async () => {
  const tracer = new RecordingTracer()
  const failingStream = {
    [Symbol.asyncIterator]: () => ({
      next: async (): Promise<never> => {
        throw new Error('nobody')
      }
    })
  }
  const { client, callee, caller } = await openServed({
    'Cluster.Version': async () => '1',
    'Cluster.Peers': () => failingStream
  }, tracer)
  expect(await client.call(callee.peerId, 'Cluster.Version', {})).toBe('1')
  await expect((async () => {
    for await (const peer of client.stream(callee.peerId, 'Cluster.Peers', [])) expect(peer).toBeUndefined()
  })()).rejects.toThrow('nobody')
  expect(tracer.spans).toMatchObject([
    {
      name: 'Cluster.Version',
      options: { kind: 'client' },
      attributes: { 'rpc.peer': callee.peerId.toString() },
      error: undefined
    },
    {
      name: 'Cluster.Version',
      options: { kind: 'server', causes: [] },
      attributes: { 'rpc.peer': caller.peerId.toString() },
      error: undefined
    },
    { name: 'Cluster.Peers', options: { kind: 'client' }, error: 'nobody' },
    { name: 'Cluster.Peers', options: { kind: 'server' }, error: 'nobody' }
  ])
  expect(tracer.spans.every(({ ended }) => ended === 1)).toBe(true)
})
