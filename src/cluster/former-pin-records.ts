/**
 * Stores the pins of a cluster that this peer has left, and whether the user chose to keep or drop them. See
 * former-pins.ts.
 */
import type { CID } from 'multiformats/cid'
import type { AbortOptions } from '../base/component.ts'
import { prefixRange, type Store, type StoreOperation } from '../base/store/store.ts'
import { cidKey } from '../model/pin/keys.ts'
import { decodePin, encodePin } from '../model/pin/pin-proto.ts'
import type { Pin } from '../model/pin/pin.ts'

/** `keep` adds the former pins to the new cluster. `drop` unpins them locally. */
export type FormerChoice = 'keep' | 'drop'

const prefix = '/former/pin'
const choiceKey = '/former/choice'
const keyOf = (cid: CID): string => `${prefix}${cidKey(cid)}`
/** The number of records per write batch. */
const batchSize = 1000

/** Stores the pins as former pins, and returns their count. */
export async function addFormerPins (store: Store, pins: AsyncIterable<Pin>): Promise<number> {
  let count = 0
  let batch: StoreOperation[] = []
  const write = async (): Promise<void> => {
    await store.batch(batch, { sync: true })
    batch = []
  }
  for await (const pin of pins) {
    count++
    batch.push({ type: 'put', key: keyOf(pin.cid), value: encodePin(pin) })
    if (batch.length >= batchSize) await write()
  }
  await write()
  return count
}

export async function* formerPins (store: Store, options: AbortOptions = {}): AsyncGenerator<Pin> {
  for await (const values of store.values({ ...prefixRange(prefix), ...options })) {
    for (const value of values) yield decodePin(value)
  }
}

/** Stores whether to keep or drop the former pins. The choice is applied at the next start. */
export async function chooseForFormer (store: Store, choice: FormerChoice): Promise<void> {
  await store.batch([{ type: 'put', key: choiceKey, value: new TextEncoder().encode(choice) }], { sync: true })
}

export const isFormerPin = async (store: Store, cid: CID, options?: AbortOptions): Promise<boolean> =>
  await store.has(keyOf(cid), options)

export const hasFormerPins = async (store: Store): Promise<boolean> => {
  for await (const keys of store.keys({ ...prefixRange(prefix), limit: 1 })) return keys.length > 0
  return false
}

export async function formerChoice (store: Store): Promise<FormerChoice | undefined> {
  const text = new TextDecoder().decode(await store.get(choiceKey))
  return text === 'keep' || text === 'drop' ? text : undefined
}

export async function deleteFormerPin (store: Store, cid: CID): Promise<void> {
  await store.batch([{ type: 'del', key: keyOf(cid) }])
}
