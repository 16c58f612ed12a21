/** OpenAPI operations for health, metrics and garbage collection. */
import type { Operation } from '../operation.ts'
import { emptyResponse, inQuery, jsonResponse, value } from '../operation.ts'
import { local } from '../parameters.ts'
import { boolean, listOf, mapOf, text } from '../schema.ts'
import { ref } from '../values.ts'

export const healthOperations = {
  health: { scopes: [], summary: 'Liveness check', answers: emptyResponse('the peer is running'), failures: {} },
  graph: {
    scopes: ['read'],
    summary: 'Get the peer connection graph',
    answers: value('ConnectGraph', 'the graph'),
    failures: { 500: 'failed to query the peers' }
  },
  alerts: {
    scopes: ['read'],
    summary: 'List alerts for expired metrics, and for clock, identity, replication and audit problems',
    answers: { 200: jsonResponse('the alerts, newest first', listOf(ref('Alert'))) },
    failures: {}
  },
  bandwidth: {
    scopes: ['read'],
    summary: 'Get the bandwidth usage of this peer',
    answers: { 200: jsonResponse('bandwidth usage by protocol', mapOf(ref('Bandwidth'))) },
    failures: {}
  },
  metricNames: {
    scopes: ['read'],
    summary: 'List metric names',
    answers: { 200: jsonResponse('the metric names, unordered', listOf(text())) },
    failures: {}
  },
  metrics: {
    scopes: ['read'],
    summary: 'Get a metric for all peers',
    path: { name: { description: 'the metric name', schema: text(undefined, { minLength: 1 }) } },
    answers: {
      200: jsonResponse('the latest valid metric of each peer; empty for an unknown name', listOf(ref('Metric')))
    },
    failures: { 400: 'invalid metric name' }
  },
  repoGc: {
    scopes: ['admin'],
    summary: 'Run garbage collection to remove unpinned blocks',
    parameters: [
      local,
      inQuery(
        'force',
        'do not protect add operations whose pins have not arrived, for which kubo waits up to 60 s. Content that is still being added may be lost',
        boolean()
      )
    ],
    answers: value(
      'RepoGc',
      'the blocks removed on each peer; `error` is set for a peer where garbage collection was refused or failed'
    ),
    failures: { 400: 'invalid parameter', 500: 'failed to query the peers' }
  }
} satisfies Record<string, Operation>
