/** Which members are of this implementation: they list in the order of keys, and answer for several pins in one call. */
import type { PeerId } from '@libp2p/interface'
import { within } from '../../async/signals.ts'
import { LruMap } from '../../collections/bounded-map.ts'
import type { AbortOptions } from '../../component.ts'
import { answerTimeout } from '../../rpc/rpc.ts'
import { isOwnVersion } from '../../version.ts'
import type { PeerContext } from '../components.ts'

/** Members that are remembered. */
const maxVersions = 4096

export class MemberVersions {
  readonly #components: Pick<PeerContext, 'rpc' | 'clock'>
  readonly #versions = new LruMap<string, string>(maxVersions)

  constructor (components: Pick<PeerContext, 'rpc' | 'clock'>) {
    this.#components = components
  }

  /** Asks the member once. */
  async isOurs (peer: PeerId, options: AbortOptions): Promise<boolean> {
    const { rpc, clock } = this.#components
    const key = peer.toString()
    let version = this.#versions.get(key)
    if (version === undefined) {
      version = await within(
        clock,
        answerTimeout,
        options,
        async (limited) => await rpc.call(peer, 'Cluster.Version', {}, limited)
      )
      this.#versions.set(key, version)
    }
    return isOwnVersion(version)
  }

  /** It failed: another program may be there when it is back. */
  forget (peer: PeerId): void {
    this.#versions.delete(peer.toString())
  }
}
