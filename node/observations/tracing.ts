/**
 * Sends traces of a peer to an OpenTelemetry collector (OTLP over HTTP). `observations.tracing` switches it on, and it
 * is loaded only then.
 */
import type { Context, Span as RecordedSpan, TextMapGetter, Tracer as Recorder } from '@opentelemetry/api'
import { ROOT_CONTEXT, SpanKind, SpanStatusCode, trace, TraceFlags } from '@opentelemetry/api'
import { ExportResultCode, W3CTraceContextPropagator } from '@opentelemetry/core'
import { OTLPTraceExporter } from '@opentelemetry/exporter-trace-otlp-http'
import { resourceFromAttributes } from '@opentelemetry/resources'
import type { SpanExporter } from '@opentelemetry/sdk-trace'
import {
  BatchSpanProcessor,
  ParentBasedSampler,
  TraceIdRatioBasedSampler,
  TracerProvider
} from '@opentelemetry/sdk-trace'
import { AsyncLocalStorage } from 'node:async_hooks'
import type { ComponentLogger, Logger } from '../../src/component.ts'
import { errorText } from '../../src/component.ts'
import type { TracingConfig } from '../../src/config/sections/observations.ts'
import type { Span, SpanAttributes, SpanOptions, TracePlace, Tracer } from '../../src/observations/tracer.ts'
import { version } from '../../src/version.ts'

export interface TracingComponents {
  readonly peername: string
  readonly clusterId: string
  readonly logger: ComponentLogger
}

export interface Tracing {
  readonly tracer: Tracer
  /** Sends what waits; for a few seconds at most. */
  readonly stop: () => Promise<void>
}

/** Ms for which one batch is tried. A collector that does not answer delays a stop by as much. */
const exportTimeout = 3000
/** Spans that wait at most; further ones are dropped. */
const queueSize = 8192
/** Ms between two log lines about a collector that refuses traces. */
const quietTime = 600_000

const kinds = { internal: SpanKind.INTERNAL, server: SpanKind.SERVER, client: SpanKind.CLIENT } as const
const propagator = new W3CTraceContextPropagator()
type Carrier = NonNullable<SpanOptions['headers']>
const headersOf: TextMapGetter<Carrier> = {
  keys: () => propagator.fields(),
  get: (carrier, name) => carrier.get(name) ?? undefined
}

/** Where OTLP/HTTP collectors take traces, unless the address names a path of its own. */
export function tracesUrl (endpoint: string): string {
  const url = new URL(endpoint)
  if (url.pathname === '/') url.pathname = '/v1/traces'
  return url.href
}

/** Not sending yet: it does once there are spans. */
export function openTracing (config: TracingConfig, components: TracingComponents): Tracing {
  const log = components.logger.forComponent('observations')
  const url = tracesUrl(config.otlpEndpoint)
  const ratio = new TraceIdRatioBasedSampler(config.samplingProb)
  const provider = new TracerProvider({
    resource: resourceFromAttributes({
      'service.name': `${config.serviceName}-${components.peername}`,
      'service.version': version,
      'service.instance.id': components.clusterId,
      cluster_id: components.clusterId
    }),
    // Go's client sends a context that is not sampled with each request; that says nothing about what is wanted here.
    sampler: new ParentBasedSampler({ root: ratio, remoteParentNotSampled: ratio }),
    spanLimits: { attributeValueLengthLimit: 1024 },
    spanProcessors: [
      new BatchSpanProcessor({
        exporter: told(new OTLPTraceExporter({ url, timeoutMillis: exportTimeout }), url, log),
        maxQueueSize: queueSize,
        exportTimeoutMillis: 2 * exportTimeout
      })
    ]
  })
  log.info(`traces are sent to ${url}`)
  return {
    tracer: new PeerTracer(provider.getTracer('pinswarm', version)),
    stop: async () => {
      await provider.shutdown().catch((error: unknown) => {
        log.warn('some traces are lost:', errorText(error))
      })
    }
  }
}

/** The exporter, its failures told now and then, and kept from whoever waits for it. */
function told (exporter: SpanExporter, url: string, log: Logger): SpanExporter {
  let [toldAt, lost, isTold] = [-Infinity, 0, false]
  return {
    export: (spans, done) => {
      exporter.export(spans, ({ code, error }) => {
        if (code !== ExportResultCode.SUCCESS) {
          lost += spans.length
          if (performance.now() - toldAt > quietTime) {
            toldAt = performance.now()
            isTold = true
            log.warn(
              `the collector at ${url} does not take traces: ${lost} spans are lost:`,
              errorText(error ?? 'no reason was given')
            )
            lost = 0
          }
        } else if (isTold) {
          isTold = false
          log.info(`the collector at ${url} takes traces again`)
        }
        done({ code: ExportResultCode.SUCCESS })
      })
    },
    forceFlush: async () => {
      await exporter.forceFlush?.()
    },
    shutdown: async () => {
      await exporter.shutdown()
    }
  }
}

class PeerTracer implements Tracer {
  readonly #recorder: Recorder
  /**
   * The span around the running code. It is this peer's own, whatever else is traced in the process. Code that outlives
   * its request, such as a connection, still has the request's span here, so ended spans do not count.
   */
  readonly #around = new AsyncLocalStorage<PeerSpan>()

  constructor (recorder: Recorder) {
    this.#recorder = recorder
  }

  start (name: string, { kind = 'internal', attributes, headers, causes }: SpanOptions = {}): Span {
    const [parent, ...others] = causes ?? []
    const around = parent !== undefined
      ? trace.setSpanContext(ROOT_CONTEXT, parent)
      : causes === undefined
      ? this.#running()?.context ?? ROOT_CONTEXT
      : ROOT_CONTEXT
    const context = headers === undefined ? around : propagator.extract(ROOT_CONTEXT, headers, headersOf)
    const span = this.#recorder.startSpan(name, {
      kind: kinds[kind],
      links: others.map((other) => ({ context: other })),
      ...attributes === undefined ? {} : { attributes }
    }, context)
    return new PeerSpan(span, trace.setSpan(context, span), this.#around)
  }

  current (): TracePlace | undefined {
    const place = this.#running()?.place
    return place === undefined || (place.traceFlags & TraceFlags.SAMPLED) === 0 ? undefined : place
  }

  #running (): PeerSpan | undefined {
    const span = this.#around.getStore()
    return span?.isEnded === false ? span : undefined
  }
}

class PeerSpan implements Span {
  readonly context: Context
  isEnded = false
  readonly #span: RecordedSpan
  readonly #around: AsyncLocalStorage<PeerSpan>

  constructor (span: RecordedSpan, context: Context, around: AsyncLocalStorage<PeerSpan>) {
    this.#span = span
    this.context = context
    this.#around = around
  }

  get place (): TracePlace {
    const { traceId, spanId, traceFlags } = this.#span.spanContext()
    return { traceId, spanId, traceFlags }
  }

  set (attributes: SpanAttributes): void {
    this.#span.setAttributes(attributes)
  }
  fail (error: unknown): void {
    this.#span.setStatus({ code: SpanStatusCode.ERROR, message: errorText(error).slice(0, 1024) })
  }
  run<T> (work: () => T): T {
    return this.#around.run(this, work)
  }

  end (): void {
    if (this.isEnded) return
    this.isEnded = true
    this.#span.end()
  }
}
