/** The `observations` section: Prometheus metrics and tracing. */
import { multiaddr } from '@multiformats/multiaddr'
import { field, flag, optionalDuration, second, text } from '../schema/fields.ts'
import type { SchemaValues } from '../schema/schema.ts'
import { schema } from '../schema/schema.ts'
import { multiaddrKind, numberKind } from '../schema/value-types.ts'

/** [Prometheus metrics](../monitoring.md#prometheus-metrics). */
export const metricsSchema = schema({
  /** Whether to serve metrics. `daemon --stats` also enables them. */
  enableStats: flag(false),
  /** The address on which the peer serves `/metrics`. */
  prometheusEndpoint: field(multiaddrKind, multiaddr('/ip4/127.0.0.1/tcp/8888'), { required: true }),
  /** In Go, the interval at which metrics are reported to the exporter. */
  reportingInterval: optionalDuration(30 * second, { unused: 'metrics are collected at scrape time' })
})
export type MetricsConfig = SchemaValues<typeof metricsSchema>

function checkEndpoint (value: string): string | undefined {
  if (!URL.canParse(value)) return 'must be a URL such as http://127.0.0.1:4318'
  const { protocol, username, password } = new URL(value)
  if (protocol !== 'http:' && protocol !== 'https:') return 'must begin with http:// or https://'
  return username === '' && password === ''
    ? undefined
    : 'must not contain a user name or password: set the collector’s headers in OTEL_EXPORTER_OTLP_HEADERS'
}

/** [OpenTelemetry traces](../monitoring.md#traces). */
export const tracingSchema = schema({
  /** Whether to record and export traces. `daemon --tracing` also enables them. */
  enableTracing: flag(false),
  /** In Go, the address of the Jaeger agent. */
  jaegerAgentEndpoint: field(multiaddrKind, multiaddr('/ip4/0.0.0.0/udp/6831'), {
    required: true,
    unused: 'traces go to otlp_endpoint, and Jaeger also accepts OTLP'
  }),
  /** The fraction of traces to record, from 0 to 1. */
  samplingProb: field(numberKind, 0.3, {
    whenMissing: 0,
    check: (value) => value >= 0 ? undefined : 'must not be negative'
  }),
  /** The service name in traces. A hyphen and the peer name are appended. */
  serviceName: text('cluster-daemon', { whenMissing: '' }),
  /** The URL of a receiver of OTLP over HTTP. `/v1/traces` is appended if the URL has no path. */
  otlpEndpoint: text('http://127.0.0.1:4318', {
    extension: true,
    zeroIsDefault: true,
    hide: 'at default',
    secret: true,
    check: checkEndpoint
  })
})
export type TracingConfig = SchemaValues<typeof tracingSchema>
