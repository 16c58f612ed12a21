/**
 * Lets a peer that holds no paid pin prove that it holds an unpaid one. The audit's verdict stays `empty`, so the
 * ledger ignores the proof. Only the reconciler uses the proof, before it removes another holder of a pin.
 */
import type { CID } from 'multiformats/cid'
import { linksOf, mayHaveLinks } from '../../../model/blocks/block.ts'
import { isRequestable } from '../../../network/exchange/content-frames.ts'
import type { Fetch } from './provers.ts'

/** The prefix of an audit's `question` when an unpaid pin was challenged. The pin's CID follows it. */
export const unpaidQuestion = 'a block of '
/** An audit's `reason` when the peer has proven an unpaid pin. Never reword this string, because ledgers store it. */
export const provenReason = 'the peer holds no paid pin, and has proven an unpaid one'
const maxSteps = 32

/**
 * Returns true if a challenge can prove that a peer holds this CID. Identity CIDs contain their data, so anyone can
 * answer a challenge for them.
 */
export const isProvable = (cid: CID): boolean => cid.multihash.code !== 0 && isRequestable(cid)

/** Fetches the blocks on a random path from the root, down to a leaf or to `maxDepth`. Rejects if one is missing. */
export async function walkAtRandom (root: CID, maxDepth: number, random: () => number, fetch: Fetch): Promise<void> {
  let cid: CID | undefined = root
  for (let depth = 0; cid !== undefined && depth <= (maxDepth < 0 ? maxSteps : Math.min(maxDepth, maxSteps)); depth++) {
    const bytes = await fetch(cid)
    const links: readonly CID[] = mayHaveLinks(cid) ? linksOf(cid, bytes).filter(isProvable) : []
    cid = links[Math.floor(random() * links.length)]
  }
}
