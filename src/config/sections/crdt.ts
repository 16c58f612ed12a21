/** The `consensus.crdt` section. */
import { amount, count, duration, field, hour, minute, optionalDuration, text } from '../schema/fields.ts'
import type { SchemaValues } from '../schema/schema.ts'
import { schema } from '../schema/schema.ts'
import type { TrustedPeers } from '../schema/value-types.ts'
import { trustedPeersKind } from '../schema/value-types.ts'

export const crdtSchema = schema({
  clusterName: text('ipfs-cluster', { zeroIsDefault: true }),
  trustedPeers: field<TrustedPeers>(trustedPeersKind, '*', {
    whenMissing: [],
    whenEmptied: 'this peer trusts nobody but itself'
  }),
  batching: schema({
    maxBatchSize: amount(0),
    maxBatchAge: optionalDuration(0),
    maxQueueSize: count(50_000, { hide: 'at default', zeroIsDefault: true })
  }),
  repairInterval: optionalDuration(hour),
  rebroadcastInterval: duration(minute, { hide: 'at default', zeroIsDefault: true }),
  peersetMetric: text('ping', { hide: 'at default', zeroIsDefault: true }),
  datastoreNamespace: text('/c', { hide: 'at default', zeroIsDefault: true })
})

export type CrdtConfig = SchemaValues<typeof crdtSchema>
