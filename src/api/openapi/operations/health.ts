/** OpenAPI operations for health, metrics and events. */
import { replicationStates } from '../../../replication/report.ts'
import { eventTypes } from '../../json/events.ts'
import type { Operation } from '../operation.ts'
import { cidInPath, emptyResponse, inQuery, jsonResponse, listing, value } from '../operation.ts'
import { local } from '../parameters.ts'
import { boolean, choice, integer, listOf, mapOf, text } from '../schema.ts'
import { ref } from '../values.ts'

export const healthOperations = {
  health: { summary: 'Liveness check', isOpen: true, answers: emptyResponse('the peer is running'), failures: {} },
  ready: {
    summary: 'Readiness check',
    isOpen: true,
    answers: {
      ...value('Readiness', 'the peer is ready'),
      503: jsonResponse('the peer is not ready; lists the unmet conditions', ref('Readiness'))
    },
    failures: {}
  },
  graph: {
    summary: 'Get the peer connection graph',
    answers: value('ConnectGraph', 'the graph'),
    failures: { 500: 'failed to query the peers' }
  },
  alerts: {
    summary: 'List alerts for expired metrics, and for clock, identity, replication and audit problems',
    answers: { 200: jsonResponse('the alerts, newest first', listOf(ref('Alert'))) },
    failures: {}
  },
  bandwidth: {
    summary: 'Get the bandwidth usage of this peer',
    answers: { 200: jsonResponse('bandwidth usage by protocol', mapOf(ref('Bandwidth'))) },
    failures: {}
  },
  replication: {
    summary: 'Count the pins in each replication state',
    answers: value('ReplicationReport', 'the report of the active reconciler, or else of this peer'),
    failures: { 500: 'failed to read the pinset' }
  },
  replicationPins: {
    summary: 'List the pins in a replication state',
    parameters: [inQuery('state', 'the default is under_replicated', choice(replicationStates))],
    answers: listing('PinReplication', 'the pins'),
    failures: { 400: 'unknown state', 500: 'failed to read the pinset' }
  },
  inventory: {
    summary: 'Add up the sizes and reachable copies of all files, for the cluster and for each peer',
    answers: value('Inventory', 'the totals'),
    failures: { 500: 'failed to read the pinset', 503: 'this browser tab gets no inventory from any server' }
  },
  inventoryFiles: {
    summary: 'List the size and reachable copies of each pin, as of the last inventory',
    parameters: [inQuery('since', 'lists only the entries that have changed after this version', integer())],
    answers: listing('InventoryFile', 'the entries'),
    failures: { 400: 'invalid version', 500: 'failed to read the pinset', 503: 'this browser tab has no inventory' }
  },
  removeReappeared: {
    summary: 'Remove a reappeared pin, even if it is a shard',
    path: { cid: cidInPath },
    answers: value('Pin', 'the removed pin'),
    failures: { 400: 'invalid CID', 404: 'the CID is not a reappeared pin', 500: 'failed to change the pinset' }
  },
  giveUpMissing: {
    summary: 'Give up the changes of the pinset that no peer supplies, so that repair and drains can complete',
    answers: value('GivenUp', 'the number of changes'),
    failures: { 500: 'failed to store the decision' }
  },
  retained: {
    summary: 'List the copies that this peer still keeps after their pins were reallocated to other peers',
    answers: listing('RetainedCopy', 'the retained copies'),
    failures: {}
  },
  release: {
    summary: 'Unpin the copy that this peer kept after a reallocation, even if no other peer has the content',
    path: { cid: cidInPath },
    answers: emptyResponse('the copy was unpinned'),
    failures: { 400: 'invalid CID', 404: 'this peer has no retained copy of the CID', 500: 'IPFS does not respond' }
  },
  sync: { summary: 'Get the pinset sync progress', answers: value('SyncState', 'the sync counters'), failures: {} },
  storage: {
    summary: 'Get the storage backend, usage and capacity',
    parameters: [
      inQuery('peers', '`true`: also list every server that responds within 5 s, including full ones', text())
    ],
    answers: value('StorageState', 'the storage state'),
    failures: { 500: 'IPFS does not respond' }
  },
  metricNames: {
    summary: 'List metric names',
    answers: { 200: jsonResponse('the metric names, unordered', listOf(text())) },
    failures: {}
  },
  metrics: {
    summary: 'Get a metric for all peers',
    path: { name: { description: 'the metric name', schema: text(undefined, { minLength: 1 }) } },
    answers: {
      200: jsonResponse('the latest valid metric of each peer; empty for an unknown name', listOf(ref('Metric')))
    },
    failures: { 400: 'invalid metric name' }
  },
  events: {
    summary: 'Subscribe to live events from this peer',
    parameters: [
      inQuery('types', `comma-separated event types: ${eventTypes.join(', ')}; empty selects all`, text()),
      inQuery(
        'cids',
        'only send events about these comma-separated CIDs. Events without a CID (peer events, alerts and sync:progressed) are then omitted',
        text()
      ),
      inQuery(
        'peers',
        'only send events about these comma-separated peer IDs. Events without a peer (pin:added and pin:removed) are then omitted. Status and progress events count as events about the peer that serves the request',
        text()
      )
    ],
    answers: {
      200: {
        description: 'server-sent events, until the client disconnects',
        content: { 'text/event-stream': { schema: text() } }
      }
    },
    failures: { 400: 'unknown event type, invalid CID or invalid peer ID' }
  },
  repoGc: {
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
  },
  verify: {
    summary: 'Verify that the local IPFS node holds all content allocated to this peer',
    parameters: [
      inQuery('full', 'also read and hash every block of pinned content', boolean()),
      inQuery('repair', 'restore lost pins, fetch missing blocks and replace corrupt ones', boolean())
    ],
    answers: listing('PinCheck', 'the pins that failed verification, and progress updates while verification runs'),
    failures: { 400: 'invalid parameter', 404: 'this peer does not support verification', 500: 'IPFS does not respond' }
  },
  openApi: {
    summary: 'Get this OpenAPI document',
    answers: { 200: jsonResponse('an OpenAPI 3.1 document', { type: 'object' }) },
    failures: { 404: 'this peer does not serve an OpenAPI document' }
  }
} satisfies Record<string, Operation>
