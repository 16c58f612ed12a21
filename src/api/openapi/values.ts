/** JSON Schemas of the API's response bodies. */
import { contentStates, editOutcomes, eraseOutcomes, remainingReasons, restoreOutcomes } from '../../pin/editing.ts'
import { pinTypes } from '../../pin/pin.ts'
import { trackerStatusBits } from '../../pin/status.ts'
import { fileKinds, fileStates, missingReasons } from '../../replication/inventory/report.ts'
import { blockedReasons, replicationCaveats } from '../../replication/report.ts'
import type { Schema } from './schema.ts'
import { boolean, choice, int64, integer, listOf, mapOf, object, orNull, text } from './schema.ts'

const to = (name: string): Schema => ({ $ref: `#/components/schemas/${name}` })
const [cid, peerId, address, time] = ['Cid', 'PeerId', 'Multiaddr', 'Time'].map(to) as [Schema, Schema, Schema, Schema]

const fileTotal = { files: integer(), bytes: int64('the sum of the known sizes') }

const metric = {
  name: text(),
  peer: peerId,
  value: text(),
  expire: int64('unix time in nanoseconds'),
  valid: boolean(),
  weight: int64(),
  partitionable: boolean(),
  received_at: int64('unix time in nanoseconds')
}

const summary = {
  cid,
  name: text(),
  allocations: orNull(listOf(peerId)),
  origins: orNull(listOf(address)),
  created: time,
  metadata: orNull(mapOf(text()))
}

const plain = {
  Error: object({
    code: integer('the HTTP status'),
    message: text(),
    candidates: listOf(object({
      reason: text('why these peers can or cannot store the pin'),
      count: integer('the number of peers to which this reason applies'),
      peers: listOf(object({ id: peerId, peername: text('the peer name; empty if unknown') }))
    }))
  }, ['candidates']),
  Cid: text('a content identifier', {
    minLength: 8,
    examples: ['bafkreibpmsjuqdvcgjat6job2dyepgswvawrnlda6vlolommnivog6v5ky']
  }),
  PeerId: text('a libp2p peer ID', {
    minLength: 8,
    pattern: '^[0-9A-Za-z]+$',
    examples: ['12D3KooWRWTQEAfTUiRJnXDJ3gH6NP7jqgwFYSzrVmwKLMzV4Cay']
  }),
  Multiaddr: text('a multiaddr', { pattern: '^/' }),
  Time: text('RFC 3339; 0001-01-01T00:00:00Z means not set', { format: 'date-time' }),
  TrackerStatus: choice(Object.keys(trackerStatusBits), 'the status of a pin on one peer')
} satisfies Record<string, Schema>

const pinProperties = {
  replication_factor_min: integer('-1 = everywhere'),
  replication_factor_max: integer('-1 = everywhere'),
  name: text(),
  mode: choice(['recursive', 'direct']),
  shard_size: int64(),
  user_allocations: orNull(listOf(peerId)),
  expire_at: time,
  metadata: orNull(mapOf(text())),
  pin_update: orNull(cid),
  origins: orNull(listOf(address)),
  cid,
  type: choice(pinTypes),
  allocations: orNull(listOf(peerId)),
  max_depth: integer('-1 recursive, 0 direct, 1 or 2 for shards'),
  reference: orNull(cid),
  timestamp: time
}

const pins = {
  Pin: object(pinProperties),
  EditResult: object({
    cid,
    outcome: choice(editOutcomes, '`unchanged`: the pin already had the values'),
    pin: to('Pin'),
    error: text()
  }, ['pin', 'error']),
  RemovedPin: object({ ...pinProperties, removed_at: time }),
  RestoreResult: object({
    cid,
    outcome: choice(restoreOutcomes, '`exists` and `expired`: the pin was skipped'),
    pin: to('Pin'),
    content: choice(contentStates, 'whether a former holder still stores all blocks'),
    expiry_cleared: boolean('the expiry had passed, and was removed'),
    error: text()
  }, ['pin', 'content', 'expiry_cleared', 'error']),
  EraseResult: object({
    cid,
    outcome: choice(eraseOutcomes, '`absent`: no peer had the content. `incomplete`: it may remain on some peers'),
    remaining: listOf(
      object({
        peer: peerId,
        name: text(),
        reason: choice(remainingReasons),
        message: text('the cause and the remedy')
      })
    ),
    error: text()
  }, ['error']),
  Orphan: object({ cid }),
  PinInfoShort: object({
    peername: text(),
    ipfs_peer_id: peerId,
    ipfs_peer_addresses: listOf(address),
    status: to('TrackerStatus'),
    timestamp: time,
    error: text('empty if there is no error'),
    attempt_count: integer(),
    priority_pin: boolean()
  }, ['ipfs_peer_id', 'ipfs_peer_addresses']),
  GlobalPinInfo: object({
    ...summary,
    peer_map: mapOf(to('PinInfoShort'), 'the pin status on each peer, keyed by peer ID')
  }),
  Added: object({
    name: text(),
    cid: orNull(cid),
    bytes: int64('bytes read so far, in a progress update'),
    size: int64('cumulative DAG size in bytes'),
    allocations: listOf(peerId)
  }, ['bytes', 'size', 'allocations']),
  DirectoryEntry: object({
    name: text('the entry name. Each byte that is not valid UTF-8 is encoded as a lone surrogate (U+DC80 to U+DCFF)'),
    cid,
    size: int64('length of the file or of the link target; 0 for a directory'),
    type: choice(['file', 'directory', 'symlink', 'raw'])
  })
} satisfies Record<string, Schema>

const repoStat = {
  repo_size: int64(),
  storage_max: int64(),
  reclaimable: int64('the part of `repo_size` that the store deletes when it needs the space'),
  bin_size: int64('the part of `reclaimable` that belongs to removed pins')
}

const peers = {
  IpfsId: object({
    id: peerId,
    addresses: orNull(listOf(address)),
    error: text('the error from contacting the IPFS node; empty if the node responded')
  }, [
    'id'
  ]),
  Peer: object({
    id: peerId,
    addresses: orNull(listOf(address)),
    cluster_peers: orNull(listOf(peerId)),
    cluster_peers_addresses: orNull(listOf(address)),
    version: text(),
    commit: text(),
    rpc_protocol_version: text(),
    error: text('why the peer did not respond; if set, `id` is the only other valid field'),
    ipfs: to('IpfsId'),
    peername: text(),
    light: boolean('true if the peer runs in a browser tab'),
    draining: boolean('true if the peer is being drained; only in the list of peers')
  }, ['light', 'draining']),
  DrainStatus: object({
    peer: peerId,
    draining: boolean(),
    complete: boolean('true if the peer is draining, and can be removed without losing a replica'),
    online: boolean('true if the peer responds to requests'),
    reconciler: orNull(peerId),
    allocated: integer('number of pins allocated to the peer'),
    unprotected: integer('number of those pins that only Go or pinswarm 0.2.0 peers hold, which have no retention'),
    unconfirmed: orNull(
      integer(
        'number of pins with factor -1 and retained copies that no other server confirms; null until `allocated` is 0'
      )
    ),
    blocked: integer('number of pins that cannot leave the peer at present'),
    blocked_pins: listOf(object({ cid, reason: text('why the pin is blocked; the list has at most 100 pins') })),
    verification: object({
      pins: integer('number of pins that other servers have to check'),
      checked: integer(),
      bytes: integer('bytes that the running checks have read')
    }),
    status_only: integer('number of pins that only Go peers or earlier releases confirm, which check no blocks'),
    removed: boolean('true if the peer was removed'),
    history_gap: boolean('true if changes of the pinset are missing, so that the drain cannot complete')
  }, ['verification', 'status_only', 'removed', 'history_gap']),
  GivenUp: object({ changes: integer('number of missing changes that were given up') }),
  Member: object({
    id: peerId,
    name: text('the peer name; empty if unknown'),
    kind: choice(['server', 'tab']),
    state: choice(['present', 'awaited', 'silent', 'gone']),
    last_seen: int64('when the peer was last seen, as Unix time in ms; omitted if it has never been seen'),
    host: text('the hashed ID of its machine; omitted if the peer announces none')
  }, ['last_seen', 'host']),
  Version: object({ version: text() }),
  ConnectGraph: object({
    cluster_id: peerId,
    id_to_peername: mapOf(text()),
    ipfs_links: mapOf(listOf(peerId)),
    cluster_links: mapOf(listOf(peerId)),
    cluster_trust_links: mapOf(boolean()),
    cluster_to_ipfs: mapOf(peerId)
  }),
  RepoGc: object({
    peer_map: mapOf(
      object({
        peer: peerId,
        peername: text(),
        keys: listOf(object({ key: orNull(cid), error: text() }, ['error'])),
        error: text()
      }, ['error'])
    )
  }),
  ReplicationReport: object({
    scanned_at: time,
    reconciler: orNull(object({ id: peerId, peername: text() })),
    basis: choice(
      ['statuses', 'pings'],
      'statuses: the holders were asked. pings: they refuse this peer, and a replica counts if its holder is online'
    ),
    pins: integer('number of pins, without expired pins and the roots of intact sharded content'),
    counts: object({
      under_replicated: integer('number of pins with fewer healthy replicas than their minimum'),
      unavailable: integer('number of pins without a healthy replica'),
      blocked: integer('number of pins that need a replica that the reconciler cannot add'),
      unverified: integer('number of pins with a holder that refuses status requests'),
      reappeared: integer('number of pins that were probably removed while a reconciler changed them')
    }),
    states: object(Object.fromEntries(fileStates.map((state) => [state, integer('number of pins in this state')]))),
    missing_changes: integer('number of pinset changes that no peer has supplied for the grace period'),
    blocked: object(Object.fromEntries(blockedReasons.map((reason) => [reason, integer('number of blocked pins')]))),
    overdue: integer('number of pins that have been under-replicated for the grace period'),
    grace_period_seconds: { type: 'number' },
    repair: choice(['on', 'off', 'follower'], 'whether repair is enabled on the peer that made the report'),
    caveats: listOf(choice(replicationCaveats, 'a condition of the reporting peer that may make the report wrong')),
    offline: listOf(
      object({
        id: peerId,
        peername: text(),
        last_seen: orNull(time),
        pins: integer('number of pins allocated to it'),
        storage_failed: boolean('true if it is online, but its storage does not work')
      }, ['storage_failed'])
    ),
    transfers: listOf(
      object({ id: peerId, peername: text(), pins: integer('number of added replicas that it is fetching') })
    ),
    queued: integer('number of pins whose allocations the reconciler is about to change'),
    draining: listOf(object({ id: peerId, peername: text(), pins: integer('number of pins still allocated to it') }))
  }, ['states', 'missing_changes']),
  PinReplication: object({
    cid,
    name: text(),
    healthy: integer('number of healthy replicas'),
    minimum: integer(),
    allocations: listOf(peerId),
    offline: listOf(peerId),
    reason: choice(blockedReasons, 'why the pin is blocked')
  }, ['reason']),
  Inventory: object({
    source: peerId,
    version: int64('increases when an entry changes; valid only for this source'),
    scanned_at: time,
    caveats: listOf(choice(replicationCaveats, 'a condition of the source that may make the inventory wrong')),
    ...fileTotal,
    unsized: integer('number of files whose size is unknown'),
    measuring: boolean('true while sizes are being read'),
    states: object(Object.fromEntries(fileStates.map((state) => [state, object(fileTotal)]))),
    single_copy: integer('number of safe files that have only one copy'),
    peers: listOf(object({
      id: peerId,
      peername: text(),
      problem: orNull(choice(['offline', 'unresponsive', 'unverified'], 'why none of its copies count')),
      last_seen: orNull(time),
      ...fileTotal,
      only_copy: object(fileTotal),
      unavailable: object(fileTotal),
      at_risk: object(fileTotal),
      fetching: integer('number of files that it is fetching'),
      failed: integer('number of files that it failed to pin'),
      full: integer('number of the failed files that do not fit on it'),
      held: object(fileTotal)
    }, ['full', 'held']))
  }),
  InventoryFile: object({
    cid,
    kind: orNull(choice(fileKinds)),
    size: orNull(int64('bytes, as declared by the root block')),
    state: choice(fileStates),
    copies: integer('number of reachable copies'),
    minimum: integer(),
    missing: mapOf(choice(missingReasons), 'the holders whose copies do not count')
  }),
  RetainedCopy: object({
    cid,
    reason: text('why the copy is kept: the confirmed replicas, and the state of each holder')
  }),
  PinCheck: object({
    cid,
    name: text(),
    status: to('TrackerStatus'),
    missing: integer('number of missing blocks; their descendants may be missing too'),
    corrupt: integer('number of blocks whose stored bytes do not match their CID; omitted if zero'),
    mended: boolean('whether the repair succeeded; omitted if no repair was attempted'),
    error: text(),
    progress: object({
      pins: integer(),
      checked: integer(),
      damaged: integer(),
      mended: integer(),
      bytes: int64('bytes read so far')
    })
  }, ['cid', 'name', 'status', 'missing', 'corrupt', 'mended', 'error', 'progress']),
  Bandwidth: object({
    total_in: int64(),
    total_out: int64(),
    rate_in: { type: 'number' },
    rate_out: { type: 'number' }
  }),
  Metric: object(metric),
  Alert: object({ ...metric, triggered_at: time }),
  SyncState: object({
    heads: integer(),
    height: integer(),
    synced: integer(),
    known: integer(),
    queue: integer(),
    wanted: integer(),
    dirty: boolean(),
    pins: integer(),
    pin_queued: integer(),
    pinning: integer(),
    pin_error: integer()
  }),
  Readiness: object({ ready: boolean(), missing: listOf(choice(['consensus', 'ipfs', 'sync'])) }),
  StorageState: object({
    kind: choice(['helia', 'kubo', 'tab']),
    ...repoStat,
    persisted: boolean(),
    peers: listOf(object({ peer: peerId, ...repoStat }, ['reclaimable', 'bin_size']))
  }, ['reclaimable', 'bin_size', 'persisted', 'peers']),
  Invite: object({
    fragment: text('the URL fragment of the join link, after the #'),
    has_secret: boolean(),
    role: choice(['member', 'reader']),
    cluster_name: text(),
    addresses: listOf(address)
  }),
  Token: object({ token: text('a JSON Web Token') })
} satisfies Record<string, Schema>

/** All schemas by name, as listed under `components.schemas`. */
export const values = { ...plain, ...pins, ...peers }
export type ValueName = keyof typeof values

export const ref = (name: ValueName): Schema => to(name)
