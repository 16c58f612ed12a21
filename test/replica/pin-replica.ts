/** A CRDT replica that is kept in a store and exposes its contents as a pinset. */
import type { Logger } from '../../src/component.ts'
import { silentLogger } from '../../src/component.ts'
import { pinRules } from '../../src/consensus/crdt/pin-rules.ts'
import type { Pin } from '../../src/pin/pin.ts'
import { pinView } from '../../src/pinset/pin-view.ts'
import { StoredPinset } from '../../src/pinset/stored-pinset.ts'
import type { Operation } from '../../src/replica/store/operations.ts'
import { StoredReplica, type StoredReplicaOptions } from '../../src/replica/store/stored-replica.ts'
import { MemoryStore } from '../../src/store/memory.ts'
import type { Store } from '../../src/store/store.ts'

export type PinOperation = Operation<Pin>
export type PinReplicaOptions = Partial<StoredReplicaOptions<Pin>>

export class PinReplica extends StoredReplica<Pin> {
  readonly pinset = new StoredPinset(this.records)

  constructor (components: { readonly store: Store, readonly logger: Logger }, options: PinReplicaOptions = {}) {
    super(components, { namespace: '/c', view: pinView, rules: pinRules, ...options })
  }
}

export async function openReplica (store: Store = new MemoryStore(), options?: PinReplicaOptions): Promise<PinReplica> {
  const replica = new PinReplica({ store, logger: silentLogger.forComponent('crdt') }, options)
  await replica.open()
  return replica
}
