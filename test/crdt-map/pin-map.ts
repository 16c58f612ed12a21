/** A CRDT map that is kept in a store and exposes its contents as a pinset. */
import type { Logger } from '../../src/component.ts'
import { silentLogger } from '../../src/component.ts'
import { pinRules } from '../../src/consensus/crdt/pin-rules.ts'
import type { Operation } from '../../src/crdt-map/store/operations.ts'
import { StoredMap, type StoredMapOptions } from '../../src/crdt-map/store/stored-map.ts'
import type { Pin } from '../../src/pin/pin.ts'
import { pinView } from '../../src/pinset/pin-view.ts'
import { StoredPinset } from '../../src/pinset/stored-pinset.ts'
import { MemoryStore } from '../../src/store/memory.ts'
import type { Store } from '../../src/store/store.ts'

export type PinOperation = Operation<Pin>
export type PinMapOptions = Partial<StoredMapOptions<Pin>>

export class PinMap extends StoredMap<Pin> {
  readonly pinset = new StoredPinset(this.records)

  constructor (components: { readonly store: Store, readonly logger: Logger }, options: PinMapOptions = {}) {
    super(components, { namespace: '/c', view: pinView, rules: pinRules, ...options })
  }
}

export async function openMap (store: Store = new MemoryStore(), options?: PinMapOptions): Promise<PinMap> {
  const map = new PinMap({ store, logger: silentLogger.forComponent('crdt') }, options)
  await map.open()
  return map
}
