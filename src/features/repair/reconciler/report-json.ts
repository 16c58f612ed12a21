/** JSON schemas of the replication report, for the REST API and for RPC. */
import { asNumber } from '../../../base/encoding/go/json.ts'
import type { Codec } from '../../../base/encoding/json-codec.ts'
import {
  boolean,
  choice,
  cid,
  codec,
  fieldsOf,
  integer,
  listOf,
  mark,
  maybe,
  object,
  optional,
  peerId,
  struct,
  text,
  time
} from '../../../base/encoding/json-codec.ts'
import { lagCauses } from '../../../model/log-progress.ts'
import { fileStates } from './assessment.ts'
import type { PinReplication, ReplicationReport } from './report.ts'
import { blockedReasons, replicationCaveats } from './report.ts'

const peer = { id: peerId, name: text }
const names = { name: 'peername' }
const seconds = codec((value, at) => asNumber(value, at) * 1000, (ms) => ms / 1000).about({ type: 'number' })

export const replicationJson: Codec<ReplicationReport> = struct(
  {
    scannedAt: time,
    reconciler: maybe(struct(peer, names)),
    basis: choice(['statuses', 'pings'])
      .about(
        'statuses: the holders were asked. pings: they refuse this peer, and a replica counts if its holder is online'
      ),
    pins: integer.about('number of pins, without expired pins and the roots of intact sharded content'),
    counts: struct({
      under_replicated: integer.about('number of pins with fewer healthy replicas than their minimum'),
      unavailable: integer.about('number of pins without a healthy replica'),
      blocked: integer.about('number of pins that need a replica that the reconciler cannot add'),
      unverified: integer.about('number of pins with a holder that refuses status requests'),
      reappeared: integer.about('number of pins that were probably removed while a reconciler changed them')
    }),
    states: optional(struct(fieldsOf(fileStates, integer.about('number of pins in this state')))),
    items: optional(struct({
      total: integer,
      states: struct(fieldsOf(fileStates, integer.about('number of items in this state'))),
      withoutCopy: integer.about('number of items without a reachable copy, including new ones'),
      singleHost: integer.about('number of safe items whose copies are all on one computer'),
      withoutSteadyHolder: optional(integer).about('number of items of which no holder is nearly always online'),
      waiting: optional(integer).about('number of items at risk that only wait for a portable server'),
      unreached: optional(integer).about(
        'on a portable server, the number of items without a copy that have a holder out of its reach'
      ),
      ...fieldsOf(['overdue', 'blocked', 'unverified'], integer.about('number of items with such a pin'))
    })).about('counts a name with all its versions, or sharded content with all its parts, as one item'),
    blocked: struct(fieldsOf(blockedReasons, integer.about('number of blocked pins'))),
    overdue: integer.about('number of pins that have been under-replicated for the grace period'),
    gracePeriod: seconds,
    repair: choice(['on', 'off', 'follower']).about('whether repair is enabled on the peer that made the report'),
    caveats: listOf(
      choice(replicationCaveats).about('a condition of the reporting peer that may make the report wrong')
    ),
    missingChanges: optional(integer).about('number of pinset changes that no peer has supplied for the grace period'),
    outOfSpace: optional(integer).about('number of under-replicated pins for which a holder has no space'),
    removalsPaused: optional(boolean).about('true if the reconciler is new, and removes no replicas yet'),
    offline: listOf(struct({
      ...peer,
      pins: integer.about('number of pins allocated to it'),
      lastSeen: maybe(time),
      downtime: optional(seconds).about(
        'the seconds that count toward its grace period; only a reconciler reports them'
      ),
      storageFailed: mark.about('true if it is online, but its storage does not work'),
      away: mark.about('true if it is portable, and had all its files less than a week ago')
    }, names)),
    behind: optional(listOf(struct({
      ...peer,
      cause: optional(choice(lagCauses)).about('set if it cannot write its pinset')
    }, names))).about('the servers that have applied none of the changes of other servers for a minute'),
    transfers: listOf(struct({ ...peer, pins: integer.about('number of added replicas that it is fetching') }, names)),
    queued: integer.about('number of pins whose allocations the reconciler is about to change'),
    repaired: optional(integer).about('number of lost replicas that the reconciler has replaced since it started'),
    draining: listOf(struct({ ...peer, pins: integer.about('number of pins still allocated to it') }, names))
  },
  { gracePeriod: 'grace_period_seconds' }
).about({ title: 'ReplicationReport' })

export const pinReplicationJson: Codec<PinReplication> = object({
  cid,
  name: text,
  healthy: integer.about('number of healthy replicas'),
  minimum: integer,
  allocations: listOf(peerId),
  offline: listOf(peerId),
  reason: optional(choice(blockedReasons)).about('why the pin is blocked')
}).about({ title: 'PinReplication' })
