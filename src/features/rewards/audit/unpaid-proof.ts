/**
 * Lets a peer without a paid pin prove the replicas that it does hold. The verdict stays `empty`, so the ledger ignores
 * the proof. Only the reconciler uses it, before it removes another holder.
 */
import type { CID } from 'multiformats/cid'
import { linksOf, mayHaveLinks } from '../../../model/blocks/block.ts'
import { isRequestable } from '../../../network/exchange/content-frames.ts'
import type { Fetch } from './provers.ts'

/** The start of the `question` of an `empty` audit that had a challenge. */
export const unpaidQuestion = 'a block of '
/** The `reason` of an `empty` audit whose challenge was answered correctly. Ledgers store it: never reword it. */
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
