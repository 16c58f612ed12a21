/** The reconciler's access to the CRDT. Its writes are marked, so that conflicts with users' changes can be found. */
import { equals } from 'multiformats/bytes'
import { CID } from 'multiformats/cid'
import type { AbortOptions } from '../../../base/component.ts'
import { cidKey, keyToCid } from '../../../model/pin/keys.ts'
import { asStored, type PinJson, pinToJson } from '../../../model/pin/pin-json.ts'
import { encodePin } from '../../../model/pin/pin-proto.ts'
import type { Pin } from '../../../model/pin/pin.ts'
import { isMarked, withMark } from '../../../model/pin/reconciled.ts'
import { type CrdtMap, maxValueBytes } from '../../crdt-map/crdt-map.ts'
import { pinOf } from '../../reader/pin-view.ts'
import type { PinsetReader } from '../../reader/pinset.ts'
import type { PinElement } from '../consensus.ts'
import type { Reconciliation } from '../consensus.ts'
import { replacementOf } from '../replacement.ts'
import { ContestedKeys } from './contested-keys.ts'

/** Returns a condition that holds while the stored pin equals `pin`. */
export const ifUnchanged = (pin: Pin) => (now: Pin | undefined): boolean =>
  now !== undefined && equals(encodePin(now), encodePin(pin))

export function crdtReconciliation (map: CrdtMap<Pin>, pinset: PinsetReader): Reconciliation {
  const contested = new ContestedKeys(map)
  const listeners = new Set<() => void>()
  map.observe({
    merged: (blocks, keys, isLocal) => {
      for (const [key, { after: { winner } }] of keys) if (winner !== undefined) contested.changed(key, winner.value)
      if (isLocal || listeners.size === 0) return
      if (!blocks.some(({ delta }) => delta.elements.some(({ value }) => isMarked(value)))) return
      for (const listener of listeners) listener()
    },
    reloaded: () => contested.reset()
  })
  return {
    async elements (cid: string, { signal }: AbortOptions = {}): Promise<readonly PinElement[]> {
      signal?.throwIfAborted()
      const key = cidKey(CID.parse(cid))
      const elements = (await map.liveValues(key)).map((value) => {
        const pin = pinOf(key, value)
        return pin && { pin: pinToJson(asStored(pin)), marked: isMarked(value) }
      })
      // A key whose winner cannot be decoded is not in the pinset.
      return elements[0] === undefined ? [] : elements.filter((element) => element !== undefined)
    },
    async *contested (options: AbortOptions = {}): AsyncGenerator<string> {
      for (const key of await contested.list(options)) {
        // The key of an undecodable pin need not be a CID.
        const [winner] = await map.liveValues(key)
        if (winner !== undefined && pinOf(key, winner) !== undefined) yield keyToCid(key).toString()
      }
    },
    async write (pin: PinJson, expected: PinJson, options: AbortOptions = {}): Promise<boolean> {
      const change = await replacementOf(pinset, pin, expected, options)
      if (change === undefined) return false
      const value = withMark(encodePin(change.after))
      if (value.length > maxValueBytes) return false
      return await map.writeNow({ key: cidKey(change.after.cid), value, when: ifUnchanged(change.before) }, options)
    },
    onForeignWrite (listener) {
      listeners.add(listener)
      return () => listeners.delete(listener)
    }
  }
}
