/**
 * Lists the pins that have a tracker operation, in key order. If there are few operations, their pins are looked up
 * individually. If there are many, the pinset is scanned.
 */
import type { AbortOptions } from '../../base/component.ts'
import { cidKey, keyToCid, textKey } from '../../model/pin/keys.ts'
import { pinToJson } from '../../model/pin/pin-json.ts'
import { pinWith } from '../../model/pin/pin.ts'
import type { PinRange } from '../../model/pin/selection.ts'
import { meets } from '../../model/pin/selection.ts'
import type { StatusFilter } from '../../model/pin/status.ts'
import { matchesFilter } from '../../model/pin/status.ts'
import type { PinsetReader } from '../../pinset/reader/pinset.ts'
import type { Listed } from './listed.ts'
import type { OperationState } from './operation.ts'
import { statusOf } from './operation.ts'
import type { Operations } from './operations.ts'

export interface OperationListingComponents {
  readonly pinset: Pick<PinsetReader, 'get' | 'listed'>
  readonly operations: Operations
}

/** Maximum number of operations whose pins are looked up individually. */
const maxLookups = 5000
const chunkSize = 256
const pinStatuses = ['pin_queued', 'pinning', 'pin_error'] as const

/**
 * Yields the operations that match the filter, in chunks. When the pinset is scanned, queued pins that are no longer in
 * the pinset are omitted.
 */
export async function* listOperations (
  { pinset, operations }: OperationListingComponents,
  filter: StatusFilter,
  options: PinRange & AbortOptions
): AsyncGenerator<readonly Listed[]> {
  const matches = (state: OperationState): boolean => matchesFilter(statusOf(state), filter)
  const lookUp = async (key: string): Promise<readonly Listed[]> => {
    const cid = keyToCid(key)
    const pin = operations.pinOf(cid) ?? await pinset.get(cid, options) ?? pinWith(cid)
    const state = operations.get(cid)
    return state !== undefined && matches(state) && meets(options, pin) ? [{ pin: pinToJson(pin), key, state }] : []
  }
  const isMany = operations.size > maxLookups
  const from = options.after === undefined ? '' : cidKey(options.after)
  const keys = operations.keys((state) => matches(state) && !(isMany && state.type === 'pin')).filter((key) =>
    key > from
  )
  let next = 0
  /** Returns the next chunk of entries whose keys sort before `end`. */
  const before = async (end?: string): Promise<readonly Listed[]> => {
    const from = next
    while (next < keys.length && next - from < chunkSize && (end === undefined || (keys[next] ?? '') < end)) next++
    options.signal?.throwIfAborted()
    return (await Promise.all(keys.slice(from, next).map(lookUp))).flat()
  }
  if (isMany && pinStatuses.some((status) => matchesFilter(status, filter) && operations.count(status) > 0)) {
    for await (const chunk of pinset.listed(options)) {
      const listed: Listed[] = []
      for (const pin of chunk) {
        const key = textKey(pin.cid)
        while (next < keys.length && (keys[next] ?? '') < key) listed.push(...await before(key))
        if (keys[next] === key) next++
        const state = operations.byText(pin.cid)
        if (state !== undefined && matches(state)) listed.push({ pin, key, state })
      }
      if (listed.length > 0) yield listed
    }
  }
  while (next < keys.length) {
    const listed = await before()
    if (listed.length > 0) yield listed
  }
}
