/**
 * Tracks which peers hold the versions of each name. Versions can share blocks only if they are stored on the same
 * peer.
 */
import type { AbortOptions } from '../../base/component.ts'
import type { Identifier } from '../../model/pin/pin.ts'
import { belongsToName } from '../../model/pin/versions.ts'
import type { PinsetReader } from '../../pinset/reader/pinset.ts'

interface NamedPin {
  readonly cid: Identifier
  readonly name: string
}

/** Returns the number of versions of one name that are allocated to a peer. */
export type Affinity = (peer: Identifier) => number

export class VersionHolders {
  /** The CIDs of the versions, by pin name and peer. */
  readonly #names = new Map<string, Map<string, Set<string>>>()
  readonly #loads = new Map<string, Promise<void>>()

  /** Reads all versions of the names that these pins belong to. Each name is read only once. */
  async load (
    pinset: Pick<PinsetReader, 'listed'>,
    pins: readonly NamedPin[],
    { signal }: AbortOptions
  ): Promise<void> {
    const read = async (name: string): Promise<void> => {
      for await (const versions of pinset.listed({ name, signal })) {
        for (const version of versions) this.set(version, version.allocations ?? [])
      }
    }
    for (const { name } of pins.filter(belongsToName)) {
      if (!this.#loads.has(name)) this.#loads.set(name, read(name))
      await this.#loads.get(name)
    }
  }

  /** Replaces the holders of a version. Ignores other pins. */
  set (pin: NamedPin, peers: readonly Identifier[]): void {
    if (!belongsToName(pin)) return
    const cid = pin.cid.toString()
    const holders = this.#names.get(pin.name) ?? new Map<string, Set<string>>()
    for (const [peer, cids] of holders) if (cids.delete(cid) && cids.size === 0) holders.delete(peer)
    for (const peer of peers.map(String)) holders.set(peer, (holders.get(peer) ?? new Set<string>()).add(cid))
    this.#names.set(pin.name, holders)
  }

  /** Returns the peers to which at least one version with this pin name is allocated. */
  of (pinName: string): readonly string[] {
    return [...this.#names.get(pinName)?.keys() ?? []]
  }

  /**
   * Returns a function that counts how many versions of this pin's name are allocated to a peer. Returns undefined if
   * the pin is not a version of a name.
   */
  affinityOf (pin: NamedPin): Affinity | undefined {
    return belongsToName(pin) ? (peer) => this.#names.get(pin.name)?.get(peer.toString())?.size ?? 0 : undefined
  }
}
