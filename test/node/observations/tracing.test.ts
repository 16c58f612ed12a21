/** Tests tracing with a mock OpenTelemetry collector, including a collector that is unreachable or returns errors. */
import { expect, onTestFinished, test, vi } from 'vitest'
import type { Tracing } from '../../../node/observations/tracing.ts'
import { openTracing, tracesUrl } from '../../../node/observations/tracing.ts'
import type { ComponentLogger } from '../../../src/base/component.ts'
import { traced, tracedEach } from '../../../src/base/observations/tracer.ts'
import { defaultsOf } from '../../../src/config/schema/schema.ts'
import { tracingSchema } from '../../../src/config/sections/observations.ts'
import { sleep } from '../../contract/waiting.ts'
import { freePort } from '../../ports.ts'
import { createPeerProcess } from '../../processes.ts'
import type { CollectedSpan, Collector } from './collector.ts'
import { openCollector } from './collector.ts'

const cid = 'bafkreigh2akiscaildcqabsyg3dfr6chu3fgpregiymsck7e7aqa4s52zy'
const traceId = '0af7651916cd43dd8448eb211c80319c'
const parentId = 'b7ad6b7169203331'
const traceparent = `00-${traceId}-${parentId}-01`

function setup (endpoint: string, samplingProb = 1): Tracing & { readonly lines: string[] } {
  const lines: string[] = []
  const write = (message: string, ...values: unknown[]): void => {
    lines.push([message, ...values].join(' '))
  }
  const logger: ComponentLogger = { forComponent: () => ({ debug: write, info: write, warn: write, error: write }) }
  const tracing = openTracing(
    { ...defaultsOf(tracingSchema), otlpEndpoint: endpoint, samplingProb },
    { peername: 'alpha', clusterId: '12D3Koo', logger }
  )
  return { ...tracing, lines }
}
async function collector (status?: number): Promise<Collector> {
  const opened = await openCollector(status)
  onTestFinished(() => opened.close())
  return opened
}
const parentOf = (span: CollectedSpan | undefined, spans: readonly CollectedSpan[]): CollectedSpan | undefined =>
  spans.find(({ spanId, traceId: id }) => spanId === span?.parentSpanId && id === span.traceId)
const nextTick = async (): Promise<void> => {
  await new Promise((resolve) => {
    setImmediate(resolve)
  })
}

test('appends /v1/traces to a collector URL that has no path', () => {
  expect(['http://a:4318', 'https://a:4318/', 'http://a/otlp/v1/traces?x=1'].map(tracesUrl)).toEqual([
    'http://a:4318/v1/traces',
    'https://a:4318/v1/traces',
    'http://a/otlp/v1/traces?x=1'
  ])
})

test('nests spans across awaits and keeps concurrent tasks separate', async () => {
  const { endpoint, spans, problems, named } = await collector()
  const { tracer, stop } = setup(endpoint)
  const outer = async (name: string): Promise<void> => {
    await traced(tracer, name, {}, async () => {
      await nextTick()
      await traced(
        tracer,
        `${name} inner`,
        { kind: 'client', attributes: { text: 'x', number: 1.5, flag: true } },
        nextTick
      )
    })
  }
  await Promise.all([outer('one'), outer('two')])
  async function* source (): AsyncGenerator<number> {
    await nextTick()
    await traced(tracer, 'step', {}, nextTick)
    yield 1
  }
  for await (const number of tracedEach(tracer, 'each', {}, source)) {
    expect([number, tracer.current()]).toEqual([1, undefined])
  }
  await traced(tracer, 'failed', {}, async () => {
    throw new Error('for a reason')
  }).catch(() => {})
  expect(tracer.current()).toBeUndefined()
  await stop()
  expect(problems).toEqual([])
  for (const [inner, around] of [['one inner', 'one'], ['two inner', 'two'], ['step', 'each']] as const) {
    expect(parentOf(named(inner)[0], spans)?.name).toBe(around)
  }
  expect(named('one inner')[0]).toMatchObject({ kind: 'client', attributes: { text: 'x', number: 1.5, flag: true } })
  expect(named('failed')[0]).toMatchObject({ kind: 'internal', parentSpanId: '', failed: 'for a reason' })
  expect(new Set(spans.map((span) => span.traceId)).size).toBe(4)
  expect(spans[0]?.service).toMatchObject({ 'service.name': 'cluster-daemon-alpha', cluster_id: '12D3Koo' })
})

test('continues a W3C trace context and ignores a malformed one', async () => {
  const { endpoint, named } = await collector()
  const { tracer, stop } = setup(endpoint)
  const begin = (name: string, headers: Record<string, string>): void => {
    tracer.start(name, { kind: 'server', headers: new Headers(headers) }).end()
  }
  begin('continued', { traceparent, tracestate: 'a=b' })
  begin('not sampled there', { traceparent: `00-${traceId}-${parentId}-00` })
  const broken = [
    '',
    'x',
    `ff-${traceId}-${parentId}-01`,
    `00-${'0'.repeat(32)}-${parentId}-01`,
    `00-${traceId}-${'0'.repeat(16)}-01`,
    `00-${traceId.toUpperCase()}-${parentId}-01`,
    `00-${traceId}-${parentId}-01-more`,
    `00-${traceId}-${parentId}-01`.repeat(100)
  ]
  for (const text of broken) begin('broken', { traceparent: text })
  await stop()
  for (const name of ['continued', 'not sampled there']) {
    expect(named(name)).toMatchObject([{ traceId, parentSpanId: parentId, kind: 'server' }])
  }
  expect(named('broken')).toHaveLength(broken.length)
  for (const span of named('broken')) expect([span.traceId === traceId, span.parentSpanId]).toEqual([false, ''])
})

test('makes the first span in `causes` the parent of a new span, and links to the other spans', async () => {
  const { endpoint, named } = await collector()
  const { tracer, stop } = setup(endpoint)
  const contexts = ['a', 'b'].map((name) => tracer.start(name).run(() => tracer.current()))
  const causes = contexts.flatMap((context) => context ?? [])
  tracer.start('around').run(() => {
    tracer.start('caused', { causes }).end()
    tracer.start('by nothing', { causes: [] }).end()
  })
  await stop()
  expect(causes).toHaveLength(2)
  expect(named('caused')).toMatchObject([{
    traceId: causes[0]?.traceId,
    parentSpanId: causes[0]?.spanId,
    links: [causes[1]?.spanId]
  }])
  expect(named('by nothing')).toMatchObject([{ parentSpanId: '', links: [] }])
})

test('starts a new trace for work that continues after its request has finished', async () => {
  const { endpoint, named } = await collector()
  const { tracer, stop } = setup(endpoint)
  let later: Promise<void> | undefined
  await traced(tracer, 'request', {}, async () => {
    later = (async () => {
      await sleep(20)
      expect(tracer.current()).toBeUndefined()
      await traced(tracer, 'later', {}, nextTick)
    })()
  })
  await later
  await stop()
  expect(named('later')).toMatchObject([{ parentSpanId: '' }])
})

test('applies sampling_prob, but always records a trace that the caller has marked as sampled', async () => {
  const { endpoint, spans } = await collector()
  const { tracer, stop } = setup(endpoint, 0)
  await traced(tracer, 'own', {}, async () => {
    await traced(tracer, 'inner', {}, nextTick)
  })
  await traced(tracer, 'asked for', { headers: new Headers({ traceparent }) }, async () => {
    await traced(tracer, 'below', {}, nextTick)
  })
  await stop()
  expect(spans.map(({ name }) => name).toSorted()).toEqual(['asked for', 'below'])
})

for (
  const [condition, status] of [
    ['is unreachable', undefined],
    ['responds with 400', 400],
    ['is overloaded', 503],
    ['never responds', 0]
  ] as const
) {
  test(
    `if the collector ${condition}, the peer logs the problem once and keeps running with bounded memory`,
    async () => {
      const endpoint = status === undefined
        ? `http://127.0.0.1:${await freePort()}`
        : (await collector(status)).endpoint
      const { tracer, stop, lines } = setup(endpoint)
      for (let number = 0; number < 20_000; number++) tracer.start('span').end()
      await stop()
      expect(lines.filter((line) => line.includes('failed to export traces to'))).toHaveLength(1)
      expect(lines).toHaveLength(2)
      // A span that ends after `stop()` must not be exported.
      tracer.start('late').end()
      await stop()
    },
    30_000
  )
}

test('a daemon traces each API request down to the IPFS calls, and flushes its spans on shutdown', async () => {
  const { endpoint, spans, problems, named } = await collector()
  const peer = await createPeerProcess({
    name: 'traced',
    secret: '7a'.repeat(32),
    ipfs: 'helia',
    env: {
      CLUSTER_TRACING_OTLPENDPOINT: endpoint,
      CLUSTER_TRACING_SAMPLINGPROB: '1',
      CLUSTER_TRACING_SERVICENAME: 'pins',
      CLUSTER_TRACING_JAEGERAGENTENDPOINT: '/ip4/127.0.0.1/udp/1',
      CLUSTER_HELIA_PINTIMEOUT: '1s'
    }
  })
  onTestFinished(async () => {
    await peer.stop('SIGKILL')
    await peer.remove()
  })
  await peer.start(['--tracing'])
  const address = (marker: RegExp): string => {
    const [, port = ''] = marker.exec(peer.log()) ?? []
    return `http://127.0.0.1:${port}`
  }
  await vi.waitFor(() => {
    expect(peer.log()).toContain('IPFS Proxy: ')
  })
  const [proxy, pinsvc] = [
    address(/IPFS Proxy: \/ip4\/127\.0\.0\.1\/tcp\/(\d+)/),
    address(/PINSVCAPI \(HTTP\): \/ip4\/127\.0\.0\.1\/tcp\/(\d+)/)
  ]
  const send = async (
    url: string,
    method: string,
    body?: BodyInit,
    headers: Record<string, string> = {}
  ): Promise<number> => {
    const response = await fetch(url, {
      method,
      headers: { traceparent, ...headers },
      ...body === undefined ? {} : { body }
    })
    await response.arrayBuffer()
    return response.status
  }
  const form = new FormData()
  form.append('file', new Blob(['hello']), 'hello.txt')
  expect(await send(`${peer.base}/pins/ipfs/${cid}?name=hidden-name&replication-min=1&replication-max=1`, 'POST')).toBe(
    200
  )
  expect(await send(`${peer.base}/add`, 'POST', form)).toBe(200)
  expect(await send(`${peer.base}/peers`, 'GET')).toBe(200)
  expect(await send(`${peer.base}/nothing`, 'GET')).toBe(404)
  expect(await send(`${proxy}/api/v0/pin/ls`, 'POST')).toBe(200)
  await vi.waitFor(async () => {
    expect(await (await fetch(`${peer.base}/pins/${cid}?local=true`)).text()).toContain('pin_error')
  })
  expect(
    await send(`${pinsvc}/pins`, 'POST', JSON.stringify({ cid, name: 'again' }), { 'content-type': 'application/json' })
  ).toBe(202)
  await peer.stop()
  expect(problems).toEqual([])

  const host = new URL(peer.base).host
  const requests = [
    `${host}:/pins/ipfs/${cid}:POST`,
    `${host}:/add:POST`,
    `${host}:/peers:GET`,
    `${host}:/nothing:GET`,
    `proxy:${new URL(proxy).host}:/api/v0/pin/ls:POST`,
    `${new URL(pinsvc).host}:/pins:POST`
  ]
  for (const name of requests) {
    expect(named(name), name).toMatchObject([{ traceId, parentSpanId: parentId, kind: 'server' }])
  }
  expect(named(requests[3] ?? '')[0]?.attributes['http.response.status_code']).toBe(404)
  const chainOf = (span: CollectedSpan | undefined): readonly string[] =>
    span === undefined ? [] : [span.name, ...chainOf(parentOf(span, spans))]
  const pinned = named('ipfsconn/Pin').filter(({ attributes }) => attributes['ipfs.cid'] === cid)
  expect(chainOf(pinned[0])).toEqual(['ipfsconn/Pin', 'crdt/commit', 'consensus/LogPin', 'cluster/Pin', requests[0]])
  expect(pinned[0]?.failed).toBeDefined()
  expect(chainOf(named('cluster/allocate')[0])).toEqual(['cluster/allocate', 'cluster/Pin', requests[0]])
  expect(chainOf(named('adder/Add')[0])).toEqual(['adder/Add', requests[1]])
  expect(named('consensus/LogPin').some((span) => chainOf(span).includes('adder/Add'))).toBe(true)
  expect(named('IPFSConnector.BlockStream').map((span) => [span.kind, ...chainOf(span).slice(-2)])).toEqual([[
    'client',
    'adder/Add',
    requests[1]
  ]])
  for (const { service } of spans) {
    expect(service).toMatchObject({
      'service.name': 'pins-traced',
      cluster_id: expect.stringMatching(/^12D3Koo/) as string
    })
  }
  const exported = JSON.stringify(spans)
  for (const hidden of ['hidden-name', '7a'.repeat(32)]) expect(exported).not.toContain(hidden)
  expect(peer.log()).toContain(`sending traces to ${endpoint}/v1/traces`)
  expect(peer.log()).toContain('observations.tracing.jaeger_agent_endpoint has no effect')
})

test('a daemon with an unreachable collector works, shuts down and logs the problem once', async () => {
  const peer = await createPeerProcess({
    name: 'untraced',
    secret: '7b'.repeat(32),
    ipfs: 'helia',
    env: {
      CLUSTER_TRACING_ENABLETRACING: 'true',
      CLUSTER_TRACING_OTLPENDPOINT: `http://127.0.0.1:${await freePort()}`,
      CLUSTER_TRACING_SAMPLINGPROB: '1'
    }
  })
  onTestFinished(async () => {
    await peer.stop('SIGKILL')
    await peer.remove()
  })
  await peer.start()
  for (let number = 0; number < 100; number++) expect((await fetch(`${peer.base}/version`)).status).toBe(200)
  await peer.stop()
  expect(peer.log().match(/failed to export traces to/g)).toHaveLength(1)
  expect(peer.log()).toContain('Cluster shutdown complete')
})
