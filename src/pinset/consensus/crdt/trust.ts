/**
 * Tracks which peers are trusted. Only trusted peers can change the pinset, by announcing CRDT heads or by calling
 * restricted RPC methods.
 */
import type { PeerId } from '@libp2p/interface'
import type { Trust, TrustedPeers, TrustPolicy } from '../consensus.ts'

export interface TrustListeners {
  /** Called for each explicitly trusted peer, so that connections to it are kept. */
  readonly onTrusted?: ((peer: PeerId) => void) | undefined
  /** Called when the set of trusted peers may have grown. */
  readonly onMore: (hasReleased?: boolean) => void
}

export function createTrust (
  self: PeerId,
  configured: TrustedPeers,
  { onTrusted = () => {}, onMore }: TrustListeners
): Trust {
  let policy: TrustPolicy | undefined
  let trustsAll = false
  let named = new Set<string>()
  /** Peers trusted at runtime. They stay trusted until the process exits, regardless of the configuration. */
  const added = new Set<string>()
  const configure = (peers: TrustedPeers): void => {
    trustsAll = peers === '*'
    named = new Set(peers === '*' ? [] : peers.map(String))
    if (peers !== '*') peers.forEach(onTrusted)
  }
  configure(configured)
  return {
    isTrusted: (peer) =>
      (policy?.isMember(peer) ?? (trustsAll || named.has(peer.toString()) || added.has(peer.toString())))
      || peer.equals(self),
    includesSelf: () => policy?.isMember(self) ?? (named.size === 0 || named.has(self.toString())),
    isNamed: (peer) =>
      policy?.isManager?.(peer) === true || (named.has(peer.toString()) && policy?.isMember(peer) !== false),
    get policy () {
      return policy
    },
    setPolicy: (next, hasReleased) => {
      policy = next
      onMore(hasReleased)
    },
    configure: (peers) => {
      configure(peers)
      onMore()
    },
    trust: (peer) => {
      added.add(peer.toString())
      onTrusted(peer)
      onMore()
    },
    distrust: (peer) => {
      added.delete(peer.toString())
      named.delete(peer.toString())
    }
  }
}
