import { describe, expect, it } from 'vitest'
import type { DeltaBlock } from '../../../../src/pinset/crdt/block.ts'
import { unknownKey } from '../../../../src/pinset/crdt/set.ts'
import { seededRandom } from '../../../doubles/random.ts'
import { GoRules } from './go-rules.ts'
import { hex, Model } from './model.ts'
import { below, honestHistory, keyOf, pick, shuffled, valueOf, wildHistory } from './random-dag.ts'

const seeds = Array.from({ length: 40 }, (_, index) => index + 1)

/** Returns the values with their priorities, in the format of `GoRules.state`. */
function fullState (model: Model): Record<string, string> {
  const entries = [...model.keys].flatMap(([key, { winner }]) =>
    winner === undefined ? [] : [[key, `${winner.priority} ${hex(winner.value)}`] as const]
  )
  return Object.fromEntries(entries.sort(([one], [other]) => one < other ? -1 : 1))
}

/** Merges the blocks in groups of random size. */
function mergeInGroups (random: () => number, model: Model, blocks: readonly DeltaBlock[]): void {
  for (let at = 0; at < blocks.length;) {
    const size = 1 + below(random, 6)
    model.merge(blocks.slice(at, at + size))
    at += size
  }
}

describe('CRDT merge rules', () => {
  it('give the same state as Go after every block, even for blocks that no honest peer would write', () => {
    for (const seed of seeds) {
      const random = seededRandom(seed)
      const go = new GoRules()
      const model = new Model()
      for (const [step, block] of shuffled(random, wildHistory(random)).entries()) {
        go.merge(block)
        model.merge([block])
        expect(fullState(model), `seed ${seed}, step ${step}`).toEqual(go.state())
      }
    }
  })

  it('give the same state however the blocks are reordered, grouped or duplicated', () => {
    for (const seed of seeds) {
      const random = seededRandom(seed)
      const blocks = honestHistory(random)
      const expected = new Model()
      for (const block of blocks) expected.merge([block])
      const go = new GoRules()
      for (const block of shuffled(random, blocks)) go.merge(block)
      expect(fullState(expected), `seed ${seed}`).toEqual(go.state())
      for (let replica = 0; replica < 4; replica++) {
        const model = new Model()
        mergeInGroups(random, model, shuffled(random, [...blocks, ...blocks.filter(() => random() < 0.3)]))
        expect(fullState(model), `seed ${seed}`).toEqual(fullState(expected))
        expect(model.headCids(), `seed ${seed}`).toEqual(expected.headCids())
        for (const { early } of model.keys.values()) expect(early.size, `seed ${seed}`).toBe(0)
      }
    }
  })

  it('converge when heads arrive in any order, some of them late', () => {
    for (const seed of seeds) {
      const random = seededRandom(seed)
      const blocks = honestHistory(random, { authors: 4, steps: 60, keys: 4 })
      const all = new Map(blocks.map((block) => [block.id, block]))
      const states = Array.from({ length: 4 }, () => {
        const model = new Model()
        const received = shuffled(random, blocks).filter(() => random() > 0.4)
        for (const { cid } of received) model.receive(cid, all, pick(random, ['parents first', 'top down']))
        // Simulates rebroadcast: every final head is eventually announced again.
        const links = new Set(blocks.flatMap((block) => block.links.map(String)))
        for (const { cid } of shuffled(random, blocks)) if (!links.has(cid.toString())) model.receive(cid, all)
        return [fullState(model), model.headCids()]
      })
      for (const state of states) expect(state, `seed ${seed}`).toEqual(states[0])
    }
  })
})

describe('CRDT commits', () => {
  it('write a tombstone for every value of a deleted key, and nothing if the key does not exist', () => {
    const [one, other] = [new Model(), new Model()]
    const first = one.commit([[keyOf(1), valueOf(1, 'one')]])
    const second = other.commit([[keyOf(1), valueOf(1, 'other')]])
    if (first === undefined || second === undefined) throw new Error('nothing written')
    one.merge([second])
    const removed = one.commit([[keyOf(1)]])
    expect(removed?.delta.tombstones.map(({ id }) => id).sort()).toEqual([first.id, second.id].sort())
    expect([removed?.delta.priority, removed?.links.length, one.state()]).toEqual([2, 2, {}])
    expect(one.commit([[keyOf(1)]])).toBeUndefined()
    expect(one.commit([[keyOf(2)]])).toBeUndefined()
  })

  it('keep only the last change to a key within one commit', () => {
    const model = new Model()
    model.commit([[keyOf(1), valueOf(1, 'old')]])
    expect(model.commit([[keyOf(2), valueOf(2, 'never')], [keyOf(2)]])).toBeUndefined()
    const block = model.commit([
      [keyOf(1), valueOf(1, 'a')],
      [keyOf(1)],
      [keyOf(1), valueOf(1, 'b')],
      [keyOf(1), valueOf(1, 'c')]
    ])
    expect([block?.delta.elements.length, block?.delta.tombstones.length]).toEqual([1, 1])
    expect(model.state()).toEqual({ [keyOf(1)]: hex(valueOf(1, 'c')) })
  })

  it('throw if tombstones are merged into a key whose current values are only partly loaded', async () => {
    const { mergeKey } = await import('../../../../src/pinset/crdt/set.ts')
    expect(() =>
      mergeKey({ ...unknownKey, unread: 1 }, { id: '/A', priority: 1, tombstones: ['/B'], values: [] }, () => true)
    ).toThrow(RangeError)
  })
})
