/** A mock OpenTelemetry collector, which accepts OTLP JSON over HTTP and stores the spans. */
import { once } from 'node:events'
import type { Server } from 'node:http'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'

export interface CollectedSpan {
  readonly name: string
  readonly traceId: string
  readonly spanId: string
  readonly parentSpanId: string
  readonly kind: 'internal' | 'server' | 'client'
  readonly failed: string | undefined
  readonly attributes: Readonly<Record<string, string | number | boolean>>
  /** The IDs of the linked spans. */
  readonly links: readonly string[]
  /** Duration in ms. */
  readonly duration: number
  readonly service: Readonly<Record<string, string | number | boolean>>
}

interface Attribute {
  readonly key: string
  readonly value: {
    readonly stringValue?: string,
    readonly intValue?: number | string,
    readonly doubleValue?: number,
    readonly boolValue?: boolean
  }
}
interface OtlpSpan {
  readonly name: string
  readonly traceId: string
  readonly spanId: string
  readonly parentSpanId?: string
  readonly kind: number
  readonly status: { readonly code?: number, readonly message?: string }
  readonly attributes: readonly Attribute[]
  readonly links?: ReadonlyArray<{ readonly spanId: string }>
  readonly startTimeUnixNano: string
  readonly endTimeUnixNano: string
}
interface OtlpRequest {
  readonly resourceSpans: ReadonlyArray<
    {
      readonly resource: { readonly attributes: readonly Attribute[] },
      readonly scopeSpans: ReadonlyArray<{ readonly spans: readonly OtlpSpan[] }>
    }
  >
}

const kinds = [undefined, 'internal', 'server', 'client'] as const
const valuesOf = (attributes: readonly Attribute[]): Record<string, string | number | boolean> =>
  Object.fromEntries(
    attributes.map((
      { key, value: { stringValue, intValue, doubleValue, boolValue } }
    ) => [key, stringValue ?? doubleValue ?? boolValue ?? Number(intValue)])
  )

function spansOf ({ resourceSpans }: OtlpRequest): CollectedSpan[] {
  return resourceSpans.flatMap(({ resource, scopeSpans }) => scopeSpans.flatMap(({ spans }) => spans.map((span) => {
    const kind = kinds[span.kind]
    if (kind === undefined || !/^[\da-f]{32}$/.test(span.traceId) || !/^[\da-f]{16}$/.test(span.spanId)) {
      throw new Error(`not a span: ${JSON.stringify(span)}`)
    }
    return {
      name: span.name,
      traceId: span.traceId,
      spanId: span.spanId,
      parentSpanId: span.parentSpanId ?? '',
      kind,
      failed: span.status.code === 2 ? span.status.message ?? '' : undefined,
      attributes: valuesOf(span.attributes),
      links: (span.links ?? []).map(({ spanId }) => spanId),
      duration: Number(BigInt(span.endTimeUnixNano) - BigInt(span.startTimeUnixNano)) / 1e6,
      service: valuesOf(resource.attributes)
    }
  })))
}

export interface Collector {
  readonly endpoint: string
  readonly spans: readonly CollectedSpan[]
  readonly named: (name: string) => readonly CollectedSpan[]
  /** Errors for the requests that could not be parsed. */
  readonly problems: readonly string[]
  readonly requests: () => number
  readonly close: () => Promise<void>
}

/** Starts a collector that responds to every request with the given HTTP status, or never responds if `status` is 0. */
export async function openCollector (status = 200): Promise<Collector> {
  const spans: CollectedSpan[] = []
  const problems: string[] = []
  let requests = 0
  const server: Server = createServer((incoming, outgoing) => {
    requests++
    let text = ''
    incoming.setEncoding('utf8').on('data', (data: string) => {
      text += data
    }).on('end', () => {
      try {
        if (
          incoming.method !== 'POST' || incoming.url !== '/v1/traces'
          || incoming.headers['content-type'] !== 'application/json'
        ) throw new Error(`${incoming.method} ${incoming.url} ${incoming.headers['content-type']}`)
        spans.push(...spansOf(JSON.parse(text) as OtlpRequest))
      } catch (error) {
        problems.push(String(error))
      }
      if (status > 0) outgoing.writeHead(status, { 'content-type': 'application/json' }).end('{}')
    })
  }).listen(0, '127.0.0.1')
  await once(server, 'listening')
  return {
    endpoint: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    spans,
    problems,
    requests: () => requests,
    named: (name) => spans.filter((span) => span.name === name),
    close: async () => {
      server.closeAllConnections()
      server.close()
      await once(server, 'close')
    }
  }
}
