/**
 * Sends a peer's traces to an OpenTelemetry collector (OTLP over HTTP). This module is only loaded if tracing is
 * enabled in `observations.tracing`.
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
import type { ComponentLogger, Logger } from '../../src/base/component.ts'
import { errorText } from '../../src/base/component.ts'
import type { Span, SpanAttributes, SpanOptions, TracePlace, Tracer } from '../../src/base/observations/tracer.ts'
import { version } from '../../src/base/version.ts'
import type { TracingConfig } from '../../src/config/sections/observations.ts'

export interface TracingComponents {
  readonly peername: string
  readonly clusterId: string
  readonly logger: ComponentLogger
}

export interface Tracing {
  readonly tracer: Tracer
  /** Flushes the pending spans, waiting a few seconds at most. */
  readonly stop: () => Promise<void>
}

/** Timeout for exporting one batch, in ms. An unresponsive collector delays shutdown by this much. */
const exportTimeout = 3000
/** Maximum number of queued spans. Further spans are dropped. */
const queueSize = 8192
/** Minimum interval between warnings about failed exports, in ms. */
const warnInterval = 600_000

const kinds = { internal: SpanKind.INTERNAL, server: SpanKind.SERVER, client: SpanKind.CLIENT } as const
const propagator = new W3CTraceContextPropagator()
type Carrier = NonNullable<SpanOptions['headers']>
const headersOf: TextMapGetter<Carrier> = {
  keys: () => propagator.fields(),
  get: (carrier, name) => carrier.get(name) ?? undefined
}

/** Appends the standard OTLP/HTTP traces path, unless the endpoint already has a path. */
export function tracesUrl (endpoint: string): string {
  const url = new URL(endpoint)
  if (url.pathname === '/') url.pathname = '/v1/traces'
  return url.href
}

/** Creates the tracer. Nothing is sent until spans are recorded. */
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
    // The Go client marks every request's trace context as not sampled, so ignore that flag and apply the local ratio.
    sampler: new ParentBasedSampler({ root: ratio, remoteParentNotSampled: ratio }),
    spanLimits: { attributeValueLengthLimit: 1024 },
    spanProcessors: [
      new BatchSpanProcessor({
        exporter: withErrorLog(new OTLPTraceExporter({ url, timeoutMillis: exportTimeout }), url, log),
        maxQueueSize: queueSize,
        exportTimeoutMillis: 2 * exportTimeout
      })
    ]
  })
  log.info(`sending traces to ${url}`)
  return {
    tracer: new PeerTracer(provider.getTracer('pinswarm', version)),
    stop: async () => {
      await provider.shutdown().catch((error: unknown) => {
        log.warn('failed to export the remaining traces:', errorText(error))
      })
    }
  }
}

/** Wraps an exporter so that failures are logged, with a rate limit, instead of being propagated. */
function withErrorLog (exporter: SpanExporter, url: string, log: Logger): SpanExporter {
  let [loggedAt, lost, isLogged] = [-Infinity, 0, false]
  return {
    export: (spans, done) => {
      exporter.export(spans, ({ code, error }) => {
        if (code !== ExportResultCode.SUCCESS) {
          lost += spans.length
          if (performance.now() - loggedAt > warnInterval) {
            loggedAt = performance.now()
            isLogged = true
            log.warn(
              `failed to export traces to ${url}, dropped ${lost} spans:`,
              errorText(error ?? 'unknown error')
            )
            lost = 0
          }
        } else if (isLogged) {
          isLogged = false
          log.info(`resumed exporting traces to ${url}`)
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
   * Holds the current span. Each peer has its own storage, independent of other tracing in the process. A stored span
   * is ignored once it has ended, because long-lived code such as a connection handler may still see the span of an
   * earlier request.
   */
  readonly #storage = new AsyncLocalStorage<PeerSpan>()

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
    return new PeerSpan(span, trace.setSpan(context, span), this.#storage)
  }

  current (): TracePlace | undefined {
    const place = this.#running()?.place
    return place === undefined || (place.traceFlags & TraceFlags.SAMPLED) === 0 ? undefined : place
  }

  #running (): PeerSpan | undefined {
    const span = this.#storage.getStore()
    return span?.isEnded === false ? span : undefined
  }
}

class PeerSpan implements Span {
  readonly context: Context
  isEnded = false
  readonly #span: RecordedSpan
  readonly #storage: AsyncLocalStorage<PeerSpan>

  constructor (span: RecordedSpan, context: Context, around: AsyncLocalStorage<PeerSpan>) {
    this.#span = span
    this.context = context
    this.#storage = around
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
    return this.#storage.run(this, work)
  }

  end (): void {
    if (this.isEnded) return
    this.isEnded = true
    this.#span.end()
  }
}
