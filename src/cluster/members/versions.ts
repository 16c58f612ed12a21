/**
 * Detects which peers run pinswarm rather than the Go implementation. This matters because only pinswarm peers return
 * sorted status lists and accept several pins in one call.
 */
import type { PeerId } from '@libp2p/interface'
import { LruMap } from '../../base/collections/bounded-map.ts'
import type { AbortOptions } from '../../base/component.ts'
import { isOwnVersion } from '../../base/version.ts'
import { timedCall } from '../../network/rpc/timed-call.ts'
import type { PeerContext } from '../components.ts'

/** Maximum number of cached peer versions. */
const maxVersions = 4096

export class MemberVersions {
  readonly #components: Pick<PeerContext, 'rpc' | 'clock'>
  readonly #versions = new LruMap<string, string>(maxVersions)

  constructor (components: Pick<PeerContext, 'rpc' | 'clock'>) {
    this.#components = components
  }

  /** Returns true if the peer runs pinswarm. The version is requested once and cached. */
  async isPinswarm (peer: PeerId, options: AbortOptions): Promise<boolean> {
    const key = peer.toString()
    let version = this.#versions.get(key)
    if (version === undefined) {
      version = await timedCall(this.#components, peer, 'Cluster.Version', {}, options)
      this.#versions.set(key, version)
    }
    return isOwnVersion(version)
  }

  /**
   * Drops a peer's cached version after a call to it has failed, because the peer may restart with a different
   * implementation.
   */
  forget (peer: PeerId): void {
    this.#versions.delete(peer.toString())
  }
}
