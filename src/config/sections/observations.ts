/** The `observations` section: Prometheus metrics and tracing. */
import { multiaddr } from '@multiformats/multiaddr'
import { field, flag, optionalDuration, second, text } from '../schema/fields.ts'
import type { SchemaValues } from '../schema/schema.ts'
import { schema } from '../schema/schema.ts'
import { multiaddrKind, numberKind } from '../schema/value-types.ts'

export const metricsSchema = schema({
  enableStats: flag(false),
  prometheusEndpoint: field(multiaddrKind, multiaddr('/ip4/127.0.0.1/tcp/8888'), { required: true }),
  reportingInterval: optionalDuration(30 * second, { unused: 'figures are read at the moment they are asked for' })
})
export type MetricsConfig = SchemaValues<typeof metricsSchema>

function refusedEndpoint (value: string): string | undefined {
  if (!URL.canParse(value)) return 'must be a URL such as http://127.0.0.1:4318'
  const { protocol, username, password } = new URL(value)
  if (protocol !== 'http:' && protocol !== 'https:') return 'must begin with http:// or https://'
  return username === '' && password === ''
    ? undefined
    : 'must hold no user or password: headers for the collector are read from OTEL_EXPORTER_OTLP_HEADERS'
}

export const tracingSchema = schema({
  enableTracing: flag(false),
  jaegerAgentEndpoint: field(multiaddrKind, multiaddr('/ip4/0.0.0.0/udp/6831'), {
    required: true,
    unused: 'traces go to otlp_endpoint, which Jaeger takes as well'
  }),
  samplingProb: field(numberKind, 0.3, {
    whenMissing: 0,
    check: (value) => value >= 0 ? undefined : 'must not be negative'
  }),
  serviceName: text('cluster-daemon', { whenMissing: '' }),
  otlpEndpoint: text('http://127.0.0.1:4318', {
    extension: true,
    zeroIsDefault: true,
    hide: 'at default',
    secret: true,
    check: refusedEndpoint
  })
})
export type TracingConfig = SchemaValues<typeof tracingSchema>
