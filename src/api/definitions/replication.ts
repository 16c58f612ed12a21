/** Routes for the replication report, and for the inventory, which adds up the sizes and copies of all files. */
import type { Codec } from '../../base/encoding/json-codec.ts'
import {
  boolean,
  choice,
  cid,
  fieldsOf,
  int64,
  integer,
  listOf,
  mapOf,
  mark,
  nullable,
  object,
  optional,
  peerId,
  text,
  timeText
} from '../../base/encoding/json-codec.ts'
import type { FileCheck, Inventory, InventoryFile } from '../../features/repair/inventory/report.ts'
import { maxCheckedFiles } from '../../features/repair/inventory/report.ts'
import { fileKinds, fileStates, missingReasons } from '../../features/repair/reconciler/assessment.ts'
import { pinReplicationJson, replicationJson } from '../../features/repair/reconciler/report-json.ts'
import { replicationCaveats, replicationStates } from '../../features/repair/reconciler/report.ts'
import { define, isTrue, route, whole } from './definition.ts'
import { pinJson } from './editing.ts'

const total = { files: integer, bytes: int64.about('the sum of the known sizes') }

const caveats = listOf(choice(replicationCaveats).about('a condition of the source that may make the inventory wrong'))

const inventory: Codec<Inventory> = object({
  source: peerId,
  version: int64.about('increases when an entry changes; valid only for this source'),
  scanned_at: timeText,
  caveats,
  untrusted: mark.about('true if the source is a follower that may not check the copies of other peers'),
  ...total,
  unsized: integer.about('number of files whose size is unknown'),
  measuring: boolean.about('true while sizes are being read'),
  states: object(fieldsOf(fileStates, object(total))),
  single_copy: integer.about('number of safe files that have only one copy'),
  single_host: optional(object(total)).about('the safe files that have several copies, but all on one computer'),
  without_steady_holder: optional(object(total)).about('the files of which no holder is nearly always online'),
  waiting: optional(object(total)).about('the files that are at risk only because a portable server is away'),
  absent: optional(listOf(object({
    id: peerId,
    peername: text,
    last_seen: nullable(timeText),
    excuse: choice(['away', 'unreached']).about('`away` if that server is portable, and `unreached` if the source is'),
    until: timeText
  }))).about('the servers whose absence raises no alert before `until`; omitted if there are none'),
  conflicted: optional(object({ count: integer, names: listOf(text).about('the first few') }))
    .about('the published names that have conflicts; omitted if there are none'),
  safe_copies: optional(listOf(integer)).about(
    'the lowest and, if it differs, the highest number of copies among the other safe files'
  ),
  servers: optional(integer).about('number of servers that the source knows, including offline ones'),
  peers: listOf(object({
    id: peerId,
    peername: text,
    problem: nullable(choice(['offline', 'unresponsive', 'unverified']).about('why none of its copies count')),
    removed: optional(boolean).about('true if it was removed or revoked'),
    storage_failed: mark.about('true if it is unresponsive because its storage does not work'),
    steadiness: optional(choice(['new', 'unsteady'])).about('set if it does not count as a steady holder'),
    last_seen: nullable(timeText),
    ...total,
    ...fieldsOf(['only_copy', 'unavailable', 'at_risk'], object(total)),
    replaceable: optional(integer).about('number of the files at risk of which another server can take a copy'),
    fetching: integer.about('number of files that it is fetching'),
    failed: integer.about('number of files that it failed to pin'),
    full: optional(integer).about('number of the failed files that do not fit on it'),
    held: optional(object(total))
  }))
}).about({ title: 'Inventory' })

const inventoryFile: Codec<InventoryFile> = object({
  cid,
  kind: nullable(choice(fileKinds)),
  size: nullable(int64.about('bytes, as declared by the root block')),
  state: choice(fileStates),
  copies: integer.about('number of reachable copies'),
  minimum: integer,
  missing: mapOf(choice(missingReasons)).about('the holders whose copies do not count'),
  single_host: mark.about('true if the file is safe, but its several copies are all on one computer'),
  waiting: mark.about('true if the file is at risk only because a portable server is away'),
  named: optional(object({
    name: text,
    content: cid,
    versions: integer,
    conflicts: integer,
    degraded: integer.about('number of versions in a worse state than the current one. The worst decides the state')
  })).about('set for the current version of a name. Its other versions have the kind `part`')
}).about({ title: 'InventoryFile' })

const fileCheck: Codec<FileCheck> = object({
  caveats,
  files: listOf(inventoryFile).about('omits a CID that is not pinned'),
  peernames: mapOf(text).about('the names of the holders whose copies are missing, by peer ID'),
  untrusted: optional(boolean).about('the peer cannot check copies, because the other servers do not trust it')
}).about({ title: 'FileCheck' })

export const replicationApi = define({
  replication: route('GET', '/health/replication', ['read'], { response: replicationJson }).about({
    summary: 'Count the pins in each replication state',
    returns: 'the report of the active reconciler, or else of this peer',
    failures: { 500: 'failed to read the pinset' }
  }),
  replicationPins: route('GET', '/health/replication/pins', ['read'], {
    query: { state: optional(choice(replicationStates)).about('the default is under_replicated') },
    lines: pinReplicationJson
  }).about({
    summary: 'List the pins in a replication state',
    returns: 'the pins',
    failures: { 400: 'unknown state', 500: 'failed to read the pinset' }
  }),
  inventory: route('GET', '/health/inventory', ['read'], { response: inventory }).about({
    summary: 'Add up the sizes and reachable copies of all files, for the cluster and for each peer',
    returns: 'the totals',
    failures: { 500: 'failed to read the pinset', 503: 'this browser tab gets no inventory from any server' }
  }),
  inventoryFiles: route('GET', '/health/inventory/files', ['read'], {
    query: {
      since: optional(whole('the version of an inventory', /^(?:-?\d+)?$/))
        .about('lists only the entries that have changed after this version')
    },
    lines: inventoryFile
  }).about({
    summary: 'List the size and reachable copies of each pin, as of the last inventory',
    returns: 'the entries',
    failures: { 400: 'invalid version', 500: 'failed to read the pinset', 503: 'this browser tab has no inventory' }
  }),
  checkFiles: route('GET', '/health/files', ['read'], {
    query: {
      cids: optional(text).about(`at most ${maxCheckedFiles} CIDs, separated by commas`),
      sizes: isTrue.about('`true`: also read the kinds and sizes that are not known yet'),
      settle: isTrue.about('`true`: first wait until batched changes to the pinset are written')
    },
    response: fileCheck
  }).about({
    summary: 'Ask the holders of a few files about their copies, without reading the whole pinset',
    returns: 'the inventory entries of these files',
    failures: {
      400: 'an invalid CID, or too many',
      500: 'failed to read the pinset',
      503: 'this browser tab reaches no server'
    }
  }),
  removeReappeared: route('DELETE', '/health/replication/reappeared/:cid', ['admin'], { response: pinJson }).about({
    summary: 'Remove a reappeared pin, even if it is a shard',
    returns: 'the removed pin',
    failures: { 404: 'the CID is not a reappeared pin', 500: 'failed to change the pinset' }
  }),
  giveUpMissing: route('DELETE', '/sync/missing', ['admin'], {
    response: object({
      changes: integer.about('a lower bound for the number of missing changes that were given up'),
      lost: mark.about('true if the changes that the pinset had lost were given up too')
    })
      .about({ title: 'GivenUp' })
  }).about({
    summary: 'Give up the changes of the pinset that no peer supplies, so that repair and drains can complete',
    returns: 'the number of changes',
    failures: { 500: 'failed to store the decision' }
  })
})
