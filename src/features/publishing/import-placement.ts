/** Allocates the versions that a backup restores, so that all versions of a name go to the same peers. */
import type { PeerId } from '@libp2p/interface'
import { LruMap } from '../../base/collections/bounded-map.ts'
import type { AbortOptions } from '../../base/component.ts'
import type { EditorContext } from '../../cluster/components.ts'
import { VersionHolders } from '../../content/versions/version-holders.ts'
import { fit, type FitOf } from '../../model/pin/fit.ts'
import { isEverywhere, type Pin } from '../../model/pin/pin.ts'
import { belongsToName } from '../../model/pin/versions.ts'

export type AllocatePin = (pin: Pin, fitOf?: FitOf) => readonly PeerId[] | Promise<readonly PeerId[]>

export class ImportPlacement {
  readonly #components: EditorContext
  /**
   * The peers that were last chosen for each pin name. They are remembered here, because a recently imported version
   * may not be in the pinset yet.
   */
  readonly #lastChoice = new LruMap<string, readonly PeerId[]>(1000)

  constructor (components: EditorContext) {
    this.#components = components
  }

  /** Returns the function that allocates a version, or undefined for a pin that needs no special placement. */
  async allocatorFor (version: Pin, options: AbortOptions): Promise<AllocatePin | undefined> {
    if (!belongsToName(version) || isEverywhere(version)) return undefined
    const holders = new VersionHolders()
    await holders.load(this.#components.consensus.log.pinset, [version], options)
    return (pin, fitOf) => {
      holders.set(pin, this.#lastChoice.get(pin.name) ?? [])
      const affinity = holders.affinityOf(pin)
      // Space that a peer has reserved for other versions of the name counts as free, because the versions share most
      // of their blocks.
      const sharedFit: FitOf = (peer) => {
        const rank = fitOf?.(peer) ?? fit.free
        return rank === fit.reserved && (affinity?.(peer) ?? 0) > 0 ? fit.free : rank
      }
      const chosen = this.#components.place(pin, [], [], { affinity, fitOf: sharedFit })
      this.#lastChoice.set(pin.name, chosen)
      return chosen
    }
  }
}
