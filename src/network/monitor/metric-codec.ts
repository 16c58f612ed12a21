/** The wire format of metrics on the `monitor.metrics` topic. */
import { bool, decode, encode, int64, peerId, type Schema, str, struct } from '../../base/encoding/msgpack/msgpack.ts'
import { DecodeError } from '../../base/errors.ts'
import type { Metric } from './metric.ts'

const maxMetricBytes = 1024 * 1024
/** Old peers prefix metrics with the multicodec header for `/msgpack` (a length byte, the name and a newline). */
const legacyPrefix = Uint8Array.of(9, ...new TextEncoder().encode('/msgpack\n'))

/** Encodes a metric. Fields with zero values are omitted. */
export const encodeMetric = (metric: Metric): Uint8Array => encode(metricSchema, metric)

/** Decodes a metric, with or without the legacy prefix. Throws DecodeError. */
export function decodeMetric (bytes: Uint8Array): Metric {
  if (bytes.length > maxMetricBytes) throw new DecodeError(`metric is too large (${bytes.length} bytes)`)
  const prefixed = legacyPrefix.every((byte, i) => bytes[i] === byte)
  return decode(metricSchema, prefixed ? bytes.subarray(legacyPrefix.length) : bytes)
}

export const metricSchema: Schema<Metric> = struct<Omit<Metric, 'arrivedAt'>>('Metric', {
  name: ['n', str],
  peer: ['p', peerId],
  value: ['v', str],
  expire: ['e', int64],
  valid: ['d', bool],
  weight: ['w', int64],
  partitionable: ['o', bool],
  receivedAt: ['t', int64]
})
