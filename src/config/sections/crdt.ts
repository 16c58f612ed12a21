/** The `consensus.crdt` section. */
import { amount, count, duration, field, hour, minute, optionalDuration, text } from '../schema/fields.ts'
import { schema } from '../schema/schema.ts'
import type { TrustedPeers } from '../schema/value-types.ts'
import { trustedPeersKind } from '../schema/value-types.ts'

/** CRDT consensus, which `init` selects by default. Exactly one of `crdt` and `raft` must be present. */
export const crdtSchema = schema({
  /** The name from which the pubsub topic for pinset changes is derived. It must be the same on all peers. */
  clusterName: text('ipfs-cluster', { zeroIsDefault: true }),
  /**
   * The peers whose pinset changes and privileged RPC calls this peer accepts. `["*"]` trusts every peer that has the
   * secret. A running peer reloads this key.
   */
  trustedPeers: field<TrustedPeers>(trustedPeersKind, '*', {
    whenMissing: [],
    whenEmptied: 'this machine trusts only itself'
  }),
  batching: schema({
    /**
     * The number of pins and unpins at which a batch is committed. Batching is enabled only if this key and
     * `max_batch_age` are both above zero.
     */
    maxBatchSize: amount(0),
    /**
     * How long a batch that is not full waits before it is committed. With batching, a successful response means only
     * that the change is queued.
     */
    maxBatchAge: optionalDuration(0),
    /** The number of changes that can wait in addition to one full batch. Further changes are rejected. */
    maxQueueSize: count(50_000, { hide: 'at default', zeroIsDefault: true })
  }),
  /**
   * The interval at which the peer fetches missing CRDT blocks, if its state may be incomplete. With `0s`, it does so
   * only at startup.
   */
  repairInterval: optionalDuration(hour),
  /** The interval, ± 30 %, at which the peer announces its CRDT heads again, unless another peer has announced them. */
  rebroadcastInterval: duration(minute, { hide: 'at default', zeroIsDefault: true }),
  /** The metric that defines the peerset: a peer is a member while it has a valid metric of this name. */
  peersetMetric: text('ping', { hide: 'at default', zeroIsDefault: true }),
  /** The key prefix of the CRDT state in the datastore. */
  datastoreNamespace: text('/c', { hide: 'at default', zeroIsDefault: true })
})
