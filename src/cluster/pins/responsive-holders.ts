/** Replaces the chosen holders of an upload that do not respond, before any block is sent. */
import type { PeerId } from '@libp2p/interface'
import type { AbortOptions } from '../../base/component.ts'
import type { ChoosePeers } from '../../content/adder/components.ts'
import { fit, type FitOf } from '../../model/pin/fit.ts'
import { isEverywhere, type Pin } from '../../model/pin/pin.ts'
import type { Reachability } from '../members/reachability.ts'
import type { ClusterScale } from '../scale.ts'
import { union } from './repeated-add.ts'

interface Components {
  readonly reachability: Pick<Reachability, 'knownReachability' | 'contact'>
  readonly scale: Pick<ClusterScale, 'isLarge'>
}

const maxRounds = 8

/**
 * Wraps `choose`, so that it is called again while it returns a peer that turns out to be silent. Such a peer remains
 * only if the user has named it, or if no other peer can take its place.
 */
export function choosingResponsive (
  { reachability, scale: { isLarge } }: Components,
  pin: Pin,
  choose: ChoosePeers,
  abort: AbortOptions
): ChoosePeers {
  // Such an upload goes to all servers, so none can be replaced. Sending the blocks contacts them.
  if (isEverywhere(pin) && !isLarge) return choose
  return (fitOf, onContact) => {
    const results = new Map<string, boolean>()
    const resultOf = (peer: PeerId): boolean | undefined =>
      results.get(peer.toString()) ?? reachability.knownReachability(peer)
    // Rank the peers that have responded first, so that only the others are replaced.
    const rankOf: FitOf = (peer) => {
      const [rank, result] = [fitOf?.(peer) ?? fit.free, resultOf(peer)]
      return result === false ? fit.tooSmall : result === undefined && rank === fit.free ? fit.reserved : rank
    }
    const replaceSilent = async (choice: ReturnType<ChoosePeers>): Promise<readonly PeerId[]> => {
      const first = await choice
      let chosen = first
      for (let round = 0; round < maxRounds; round++) {
        const untested = chosen.filter((peer) => !results.has(peer.toString()))
        await Promise.all(
          untested.map(async (peer) => results.set(peer.toString(), await reachability.contact(peer, abort)))
        )
        if (untested.every((peer) => results.get(peer.toString()))) break
        chosen = await choose(rankOf)
      }
      // A small cluster may need a silent peer for the maximum number of copies. It fetches its copy when it returns.
      const silent = isLarge ? [] : first.filter((peer) => resultOf(peer) === false)
      return union(chosen, silent).slice(0, Math.max(chosen.length, pin.replicationFactorMax))
    }
    // Report the choice synchronously, so that the space is reserved before a concurrent upload is allocated.
    const choice = choose(fitOf)
    if ('then' in choice) return replaceSilent(choice)
    if (choice.every((peer) => resultOf(peer) === true)) return choice
    onContact?.(choice)
    return replaceSilent(choice)
  }
}
