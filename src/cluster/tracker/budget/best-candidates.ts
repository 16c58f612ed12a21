import type { CID } from 'multiformats/cid'
import type { Pin } from '../../../model/pin/pin.ts'

interface Candidate {
  readonly cid: CID
  readonly rank: number
}

/** Returns the `count` pins with the lowest finite rank, in order. Holds at most twice as many in memory. */
export async function bestCandidates (
  pins: AsyncIterable<Pin>,
  count: number,
  rankOf: (pin: Pin) => number
): Promise<readonly Candidate[]> {
  let best: Candidate[] = []
  let limit = Infinity
  const cut = (): void => {
    best = best.sort((a, b) => a.rank - b.rank).slice(0, count)
    if (best.length === count) limit = best.at(-1)?.rank ?? Infinity
  }
  for await (const pin of pins) {
    const rank = rankOf(pin)
    if (rank >= limit) continue
    best.push({ cid: pin.cid, rank })
    if (best.length >= 2 * count) cut()
  }
  cut()
  return best
}
