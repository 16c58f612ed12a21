/** A CRDT map that is kept in a store and exposes its contents as a pinset. */
import type { Logger } from '../../../../src/base/component.ts'
import { silentLogger } from '../../../../src/base/component.ts'
import { MemoryStore } from '../../../../src/base/store/memory.ts'
import type { Store } from '../../../../src/base/store/store.ts'
import type { Pin } from '../../../../src/model/pin/pin.ts'
import { pinRules } from '../../../../src/pinset/consensus/crdt/pin-rules.ts'
import type { Operation } from '../../../../src/pinset/crdt-map/store/operations.ts'
import { StoredMap, type StoredMapOptions } from '../../../../src/pinset/crdt-map/store/stored-map.ts'
import { pinView } from '../../../../src/pinset/reader/pin-view.ts'
import { StoredPinset } from '../../../../src/pinset/reader/stored-pinset.ts'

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
