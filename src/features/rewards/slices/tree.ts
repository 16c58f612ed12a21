/** An RFC 6962 Merkle tree over the pieces of a pin. Pieces are up to 1 KiB and never span blocks. */
import { sha256 } from '@noble/hashes/sha2.js'
import { toHex } from 'multiformats/bytes'

export const pieceSize = 1024

/** Returns the number of pieces in a block. An empty block has one empty piece. */
export const pieceCount = (block: Uint8Array): number => Math.max(1, Math.ceil(block.length / pieceSize))
export const pieceOf = (block: Uint8Array, index: number): Uint8Array =>
  block.subarray(index * pieceSize, (index + 1) * pieceSize)

const [leafMark, nodeMark] = [Uint8Array.of(0), Uint8Array.of(1)]
export const leafHash = (piece: Uint8Array): Uint8Array => sha256.create().update(leafMark).update(piece).digest()
export const nodeHash = (left: Uint8Array, right: Uint8Array): Uint8Array =>
  sha256.create().update(nodeMark).update(left).update(right).digest()

/** A range of piece indexes, from `from` (inclusive) to `to` (exclusive). */
export type Span = readonly [from: number, to: number]

/** Splits a span. The left part's length is the largest power of two below the span's length. */
export function halves ([from, to]: Span): readonly [Span, Span] {
  let left = 1
  while (2 * left < to - from) left *= 2
  return [[from, from + left], [from + left, to]]
}

/** Returns the sibling nodes in a piece's inclusion proof, lowest first. */
export function siblingsOf (index: number, pieces: number): readonly Span[] {
  const siblings: Span[] = []
  for (let span: Span = [0, pieces]; span[1] - span[0] > 1;) {
    const [left, right] = halves(span)
    siblings.unshift(index < left[1] ? right : left)
    span = index < left[1] ? left : right
  }
  return siblings
}

export interface Tree {
  readonly root: string
  readonly pieces: number
  readonly bytes: number
}

export interface PieceProof {
  readonly piece: Uint8Array
  readonly path: Uint8Array[]
}

export function isInTree ({ root, pieces }: Tree, index: number, { piece, path }: PieceProof): boolean {
  const siblings = siblingsOf(index, pieces)
  if (index >= pieces || path.length !== siblings.length) return false
  const top = path.reduce(
    (hash, other, level) => (siblings[level] as Span)[0] > index ? nodeHash(hash, other) : nodeHash(other, hash),
    leafHash(piece)
  )
  return toHex(top) === root
}
