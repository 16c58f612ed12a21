/** Generates random DAG histories with several honest or misbehaving authors. */
import { cidKey } from '../../../../src/model/pin/keys.ts'
import { encodePin } from '../../../../src/model/pin/pin-proto.ts'
import type { DeltaBlock } from '../../../../src/pinset/crdt/block.ts'
import { encodeBlock } from '../../../../src/pinset/crdt/block.ts'
import { multihashKey } from '../../../../src/pinset/crdt/names.ts'
import { testPin } from '../../../contract/consensus.ts'
import { testCid } from '../../../contract/values.ts'
import { Model } from './model.ts'

export const below = (random: () => number, end: number): number => Math.floor(random() * end)
export const pick = <T>(random: () => number, items: readonly T[]): T => items[below(random, items.length)] as T
export function shuffled<T> (random: () => number, items: readonly T[]): T[] {
  const order = [...items]
  for (let at = order.length - 1; at > 0; at--) {
    const other = below(random, at + 1)
    ;[order[at], order[other]] = [order[other] as T, order[at] as T]
  }
  return order
}

export const keyOf = (number: number): string => cidKey(testCid(number))
export const valueOf = (number: number, name: string): Uint8Array => encodePin(testPin(number, { name }))

/** Returns a history written by correct peers that sync with each other occasionally. Blocks are in write order. */
export function honestHistory (random: () => number, { authors = 3, steps = 40, keys = 5 } = {}): DeltaBlock[] {
  const replicas = Array.from({ length: authors }, () => new Model())
  const written: DeltaBlock[] = []
  const all = new Map<string, DeltaBlock>()
  for (let step = 0; step < steps; step++) {
    const replica = pick(random, replicas)
    if (random() < 0.4 && written.length > 0) {
      replica.receive(pick(random, written).cid, all)
      continue
    }
    const operations = Array.from({ length: 1 + below(random, 3) }, () => {
      const key = below(random, keys)
      return random() < 0.35 ? [keyOf(key)] as const : [keyOf(key), valueOf(key, `name ${below(random, 4)}`)] as const
    })
    const block = replica.commit(operations)
    if (block === undefined || all.has(block.id)) continue // skip duplicates, because two authors may write identical blocks
    written.push(block)
    all.set(block.id, block)
  }
  return written
}

/**
 * Returns blocks that no honest author writes: duplicate keys in a delta, tombstones for absent elements, wrong
 * priorities.
 */
export function wildHistory (random: () => number, { blocks = 25, keys = 3 } = {}): DeltaBlock[] {
  const written: DeltaBlock[] = []
  for (let count = 0; count < blocks; count++) {
    const links = shuffled(random, written).slice(0, below(random, 3)).map(({ cid }) => cid)
    const elements = Array.from({ length: below(random, 4) }, () => {
      const key = below(random, keys)
      return { key: keyOf(key), value: valueOf(key, `name ${below(random, 5)}`) }
    })
    const tombstones = Array.from({ length: below(random, 3) }, () => ({
      key: keyOf(below(random, keys)),
      id: written.length > 0 && random() < 0.9
        ? pick(random, written).id
        : multihashKey(testCid(1000 + below(random, 3)))
    }))
    const block = encodeBlock({ elements, tombstones, priority: 1 + below(random, 4) }, links)
    if (!written.some(({ id }) => id === block.id)) written.push(block)
  }
  return written
}

/** Returns a linear history in which each block adds one pin. The pins are numbered from `first`. */
export function chain (length: number, first = 1): readonly [DeltaBlock, ...DeltaBlock[]] {
  const author = new Model()
  return Array.from(
    { length },
    (_, index) => author.commit([[keyOf(first + index), valueOf(first + index, `n${first + index}`)]])
  ) as [DeltaBlock, ...DeltaBlock[]]
}
