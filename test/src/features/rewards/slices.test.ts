import { sha256 } from '@noble/hashes/sha2.js'
import * as fc from 'fast-check'
import { toHex } from 'multiformats/bytes'
import { expect, it } from 'vitest'
import { concat } from '../../../../src/base/encoding/bytes.ts'
import { MemoryStore } from '../../../../src/base/store/memory.ts'
import { TreeStore } from '../../../../src/features/rewards/slices/tree-store.ts'
import { isInTree } from '../../../../src/features/rewards/slices/tree.ts'
import { contentOf, leavesOf } from './values.ts'

/** Computes the Merkle tree hash as defined in RFC 6962, section 2.1. */
function treeHash (pieces: readonly Uint8Array[]): Uint8Array {
  if (pieces.length === 1) return sha256(concat([Uint8Array.of(0), ...pieces]))
  const left = 2 ** Math.ceil(Math.log2(pieces.length) - 1)
  return sha256(concat([Uint8Array.of(1), treeHash(pieces.slice(0, left)), treeHash(pieces.slice(left))]))
}

it('builds an RFC 6962 Merkle tree, and reads only one block to create the proof for a piece', async () => {
  await fc.assert(
    fc.property(fc.array(fc.integer({ min: 8, max: 9000 }), { minLength: 1, maxLength: 12 }), async (sizes) => {
      const leaves = sizes.flatMap((size, position) => leavesOf(String(position), 1, size))
      const { root, size } = contentOf([...leaves, ...leaves])
      const [pin, blocks] = [root.cid.toString(), [root, ...leaves]]
      const pieces = blocks.flatMap(({ bytes }) =>
        Array.from(
          { length: Math.ceil(bytes.length / 1024) },
          (_, position) => bytes.slice(position * 1024, (position + 1) * 1024)
        )
      )
      let reads = 0
      const trees = new TreeStore(new MemoryStore(), {
        get: async (wanted) => {
          reads++
          return blocks.find(({ cid }) => cid.equals(wanted))?.bytes
        }
      })
      const tree = await trees.build(pin)
      expect(tree).toEqual({ root: toHex(treeHash(pieces)), pieces: pieces.length, bytes: size })
      for (const index of pieces.keys()) {
        const proof = await trees.prove(pin, index)
        expect(isInTree(tree, index, proof)).toBe(true)
        expect(isInTree(tree, index, { ...proof, piece: proof.piece.subarray(1) })).toBe(false)
      }
      expect(reads).toBe(blocks.length + pieces.length)
    }),
    { seed: 18, numRuns: 25 }
  )
})
