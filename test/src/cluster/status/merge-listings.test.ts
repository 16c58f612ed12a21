import type { PeerId } from '@libp2p/interface'
import * as fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { RpcError } from '../../../../src/base/errors.ts'
import type { Listing } from '../../../../src/cluster/status/merge-listings.ts'
import { mergeListings } from '../../../../src/cluster/status/merge-listings.ts'
import { cidKey } from '../../../../src/model/pin/keys.ts'
import { collect, testCid, testPeer } from '../../../contract/values.ts'

interface Item {
  readonly key: string
  readonly number: number
}
const item = (number: number): Item => ({ key: cidKey(testCid(number)), number })
const inOrder = (numbers: readonly number[]): readonly number[] =>
  [...numbers].sort((a, b) => item(a).key < item(b).key ? -1 : 1)

/** Yields the numbers in chunks of up to three, then throws `error` if it is given. */
async function* itemsOf (numbers: readonly number[], error?: Error): AsyncGenerator<readonly Item[]> {
  for (let at = 0; at < numbers.length; at += 1 + at % 3) yield numbers.slice(at, at + 1 + at % 3).map(item)
  yield []
  if (error !== undefined) throw error
}
const listing = (peer: number, items: AsyncIterable<readonly Item[]>, sorted = true): Listing<Item> => ({
  peer: testPeer(peer),
  items,
  sorted,
  limit: 100
})
const numberOf = (peer: PeerId): number => [1, 2, 3].find((number) => testPeer(number).equals(peer)) ?? 0

async function merged (listings: ReadonlyArray<Listing<Item>>) {
  const failed: number[] = []
  const chunks = await collect(mergeListings<Item, string>(listings, {
    join: (responses, failures) =>
      `pin ${responses[0]?.[1].number}: ${
        [
          ...responses.map(([peer, { number }]) => `${numberOf(peer)} has ${number}`),
          ...[...failures.keys()].map((peer) => `${numberOf(peer)} failed`)
        ].toSorted().join(', ')
      }`,
    onFailure: (peer) => {
      failed.push(numberOf(peer))
    }
  }))
  return { failed, lines: chunks.flat() }
}

describe('mergeListings', () => {
  it('yields each CID once, along with all peers that listed it, for sorted and unsorted listings', async () => {
    const numbers = fc.uniqueArray(fc.nat(60), { maxLength: 30 })
    const peers = fc.array(fc.record({ numbers, sorted: fc.boolean() }), { minLength: 1, maxLength: 3 })
    await fc.assert(fc.property(peers, async (list) => {
      const expected = new Map<number, string[]>()
      for (const [index, peer] of list.entries()) {
        for (const number of peer.numbers) {
          expected.set(number, [...expected.get(number) ?? [], `${index + 1} has ${number}`])
        }
      }
      const { lines, failed } = await merged(
        list.map((peer, index) =>
          listing(index + 1, itemsOf(peer.sorted ? inOrder(peer.numbers) : peer.numbers), peer.sorted)
        )
      )
      expect(failed).toEqual([])
      expect(lines.toSorted()).toEqual(
        [...expected].map(([number, peerLines]) => `pin ${number}: ${peerLines.join(', ')}`).toSorted()
      )
    }))
  })

  it('reports a peer as failed in every result that follows its failure', async () => {
    const [first, second, third] = inOrder([1, 2, 3])
    const { lines, failed } = await merged([
      listing(1, itemsOf(inOrder([1, 2, 3]))),
      listing(2, itemsOf([first ?? 0], new Error('gone'))),
      listing(3, itemsOf([], new Error('gone')))
    ])
    expect(failed).toHaveLength(2)
    expect(lines).toEqual([
      `pin ${first}: 1 has ${first}, 2 has ${first}, 3 failed`,
      `pin ${second}: 1 has ${second}, 2 failed, 3 failed`,
      `pin ${third}: 1 has ${third}, 2 failed, 3 failed`
    ])
  })

  it('rejects a listing that falsely claims to be sorted, or exceeds the limit', async () => {
    const backwards = inOrder([1, 2, 3]).toReversed()
    const { lines, failed } = await merged([
      listing(1, itemsOf(inOrder([1, 2, 3]))),
      listing(2, itemsOf(backwards)),
      listing(3, itemsOf(Array.from({ length: 200 }, (_, number) => number)), false)
    ])
    expect(new Set(failed)).toEqual(new Set([2, 3]))
    expect(lines).toHaveLength(3)
  })

  it('stops reading an endless sorted listing at the limit', async () => {
    async function* endless (): AsyncGenerator<readonly Item[]> {
      for (let number = 0;; number++) yield [{ key: String(number).padStart(9, '0'), number }]
    }
    const { lines, failed } = await merged([listing(1, itemsOf(inOrder([1, 2, 3]))), listing(2, endless())])
    expect(failed).toEqual([2])
    expect(lines.length).toBeLessThanOrEqual(103)
  })

  it('omits a peer that denies authorization, and throws if all listings fail', async () => {
    const denied = new RpcError('no', 'authorization')
    expect((await merged([listing(1, itemsOf([1])), listing(2, itemsOf([], denied))])).lines).toEqual([
      'pin 1: 1 has 1'
    ])
    await expect(merged([listing(1, itemsOf([], new Error('one'))), listing(2, itemsOf([], new Error('two')))])).rejects
      .toThrow(/one|two/)
  })

  it('closes every listing when the consumer stops', async () => {
    const closed: number[] = []
    async function* endless (peer: number): AsyncGenerator<readonly Item[]> {
      try {
        for (const number of inOrder([1, 2, 3, 4])) yield [item(number)]
      } finally {
        closed.push(peer)
      }
    }
    for await (
      const _ of mergeListings([listing(1, endless(1)), listing(2, endless(2))], { join: () => 0, onFailure: () => {} })
    ) break
    expect(new Set(closed)).toEqual(new Set([1, 2]))
  })
})
