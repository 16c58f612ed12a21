/**
 * Decides which Merkle roots audits can rely on. A Merkle root cannot be verified against its pin's CID, so it is
 * trusted only because of the peers that signed it. Auditors also spot-check that the tree includes the pin's real
 * blocks.
 */
import { equals } from 'multiformats/bytes'
import { within } from '../../../base/async/signals.ts'
import type { AbortOptions } from '../../../base/component.ts'
import { peerIdOfText } from '../../../base/encoding/parse-address.ts'
import type { Block } from '../../../model/blocks/connector.ts'
import { callTimeout, type RewardsContext } from '../context.ts'
import { isInTree, pieceCount, pieceOf, pieceSize, type Tree } from './tree.ts'

/**
 * Returns true if a Merkle tree's byte and piece counts are plausible for a pin of `size` bytes. The number of pieces
 * is limited, because fake pieces would make challenges easier to pass. A pin with very small blocks can exceed the
 * limit honestly, and is then audited by whole blocks instead.
 */
export const isPlausible = ({ pieces, bytes }: Tree, size: number): boolean =>
  bytes <= size && pieces <= 1.1 * size / pieceSize + 1

export interface SignedTree extends Tree {
  readonly signers: readonly string[]
}

/**
 * Returns the pin's Merkle tree if trusted peers of at least two operators have signed it. A signer that is not
 * admitted for rewards counts as a separate operator.
 */
export async function signedTree (
  { ledger, consensus: { trust } }: RewardsContext,
  pin: string,
  size: number
): Promise<SignedTree | undefined> {
  const { everAdmitted } = await ledger.roster()
  const records = (await ledger.list('slice', pin)).filter(({ signer, body }) =>
    trust.isTrusted(peerIdOfText(signer)) && isPlausible(body, size)
  )
  for (const same of Map.groupBy(records, ({ body }) => `${body.root} ${body.pieces} ${body.bytes}`).values()) {
    const signers = same.map(({ signer }) => signer)
    const operators = new Set(signers.map((signer) => everAdmitted.get(signer)?.body.operator ?? signer))
    if (operators.size > 1 && same[0] !== undefined) return { ...same[0].body, signers }
  }
  return undefined
}

/** Returns true if one of `peers` proves that a random piece of the block is in the tree. */
export async function isProvenInTree (
  { client, clock, random }: RewardsContext,
  { pin, tree, block }: { readonly pin: string, readonly tree: Tree, readonly block: Block },
  peers: readonly string[],
  options: AbortOptions
): Promise<boolean> {
  const offset = Math.floor(random() * pieceCount(block.bytes))
  for (const peer of peers) {
    const isShown = await within(clock, callTimeout, options, async (limited) => {
      const first = await client.call(peer, 'Locate', { cid: pin, block: block.cid.toString() }, limited)
      if (first === null) return false
      const proof = await client.call(peer, 'Piece', { cid: pin, index: first + offset }, limited)
      return equals(proof.piece, pieceOf(block.bytes, offset)) && isInTree(tree, first + offset, proof)
    }).catch(() => false)
    options.signal?.throwIfAborted()
    if (isShown) return true
  }
  return false
}
