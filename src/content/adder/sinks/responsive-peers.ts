/** Replaces the chosen peers of an upload that do not respond, before any block is sent. */
import { fit, type FitOf } from '../../../model/pin/fit.ts'
import type { AdderComponents, ChoosePeers } from '../components.ts'

const maxRounds = 8

/**
 * Wraps `choose`, so that it is called again while it returns a peer that has just failed a probe. Such a peer remains
 * only if the user has named it, or if the minimum number of copies needs it.
 */
export function choosingResponsive ({ probe }: Pick<AdderComponents, 'probe'>, choose: ChoosePeers): ChoosePeers {
  const responds = probe?.()
  if (responds === undefined) return choose
  return async (fitOf) => {
    const results = new Map<string, boolean>()
    // Rank the peers that have responded first, so that only the others are replaced.
    const rankOf: FitOf = (peer) => {
      const [rank, result] = [fitOf?.(peer) ?? fit.free, results.get(peer.toString())]
      return result === false ? fit.tooSmall : result === undefined && rank === fit.free ? fit.reserved : rank
    }
    let chosen = await choose(fitOf)
    for (let round = 0; round < maxRounds; round++) {
      const untested = chosen.filter((peer) => !results.has(peer.toString()))
      await Promise.all(untested.map(async (peer) => results.set(peer.toString(), await responds(peer))))
      if (untested.every((peer) => results.get(peer.toString()))) break
      chosen = await choose(rankOf)
    }
    return chosen
  }
}
