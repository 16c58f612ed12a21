/** OpenAPI operations for health, metrics and events. */
import { eventTypes } from '../../json/events.ts'
import type { Operation } from '../operation.ts'
import { answer, cidInPath, inQuery, listing, nothing, value } from '../operation.ts'
import { local } from '../parameters.ts'
import { boolean, listOf, mapOf, text } from '../schema.ts'
import { ref } from '../values.ts'

export const healthOperations = {
  health: { summary: 'Whether it answers', isOpen: true, answers: nothing('it does'), failures: {} },
  ready: {
    summary: 'Whether it does its part',
    isOpen: true,
    answers: { ...value('Readiness', 'it does'), 503: answer('it does not: what is missing', ref('Readiness')) },
    failures: {}
  },
  graph: {
    summary: 'Who is connected to whom',
    answers: value('ConnectGraph', 'the graph'),
    failures: { 500: 'the members cannot be asked' }
  },
  alerts: {
    summary: 'Metrics that expired',
    answers: { 200: answer('newest first', listOf(ref('Alert'))) },
    failures: {}
  },
  bandwidth: {
    summary: 'Traffic of this peer',
    answers: { 200: answer('by protocol', mapOf(ref('Bandwidth'))) },
    failures: {}
  },
  retained: {
    summary: 'List the copies that this peer keeps of pins that were moved to other peers',
    answers: listing('RetainedCopy', 'the retained copies'),
    failures: {}
  },
  release: {
    summary: 'Unpin a retained copy on this peer, even if no other peer has the content',
    path: { cid: cidInPath },
    answers: nothing('the copy was unpinned'),
    failures: { 400: 'invalid CID', 404: 'this peer does not retain the CID', 500: 'IPFS does not respond' }
  },
  sync: { summary: 'How far the pinset here has come', answers: value('SyncState', 'counts'), failures: {} },
  storage: {
    summary: 'Where content is kept, and what room there is',
    answers: value('StorageState', 'the storage'),
    failures: { 500: 'the IPFS does not answer' }
  },
  metricNames: {
    summary: 'Names of metrics',
    answers: { 200: answer('the names, in no order', listOf(text())) },
    failures: {}
  },
  metrics: {
    summary: 'A metric of every peer',
    path: { name: { description: 'its name', schema: text(undefined, { minLength: 1 }) } },
    answers: { 200: answer('the latest ones that are valid, none for an unknown name', listOf(ref('Metric'))) },
    failures: { 400: 'the name cannot be read' }
  },
  events: {
    summary: 'What happens at this peer, as it happens',
    parameters: [
      inQuery('types', `comma list of ${eventTypes.join(', ')}; empty is all`, text()),
      inQuery(
        'cids',
        'comma list: only what is about one of these CIDs. Events of peers, alerts and sync:progressed are about none',
        text()
      ),
      inQuery(
        'peers',
        'comma list: only what is about one of these peers. pin:added and pin:removed are about none; statuses and progress are about the peer that is asked',
        text()
      )
    ],
    answers: {
      200: {
        description: 'server-sent events, until the client leaves',
        content: { 'text/event-stream': { schema: text() } }
      }
    },
    failures: { 400: 'an unknown type, or a CID or a peer ID that cannot be read' }
  },
  repoGc: {
    summary: 'Free what no pin holds',
    parameters: [
      local,
      inQuery('force', 'do not wait up to 60 s for adds in progress on a kubo; their content may be lost', boolean())
    ],
    answers: value('RepoGc', 'the removed blocks of each peer; a peer that refused or failed has an `error`'),
    failures: { 400: 'a parameter cannot be read', 500: 'the members cannot be asked' }
  },
  verify: {
    summary: 'Whether the IPFS of this peer has what it is to keep',
    parameters: [
      inQuery('full', 'also read and hash every block of pinned content', boolean()),
      inQuery('repair', 'restore lost pins, fetch missing blocks and replace corrupt ones', boolean())
    ],
    answers: listing('PinCheck', 'pins that are not as they should be, and counts between them'),
    failures: { 400: 'a parameter cannot be read', 404: 'this peer cannot do it', 500: 'the IPFS does not answer' }
  },
  openApi: {
    summary: 'This description',
    answers: { 200: answer('OpenAPI 3.1', { type: 'object' }) },
    failures: { 404: 'this API does not describe itself' }
  }
} satisfies Record<string, Operation>
