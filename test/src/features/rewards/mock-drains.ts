import type { PeerId } from '@libp2p/interface'
import type { DrainStatus } from '../../../../src/features/repair/drains/status.ts'

/** Records drains without moving any pin. A test completes them by setting `allocated` to 0. */
export class MockDrains {
  readonly peers = new Set<string>()
  allocated = 1
  refusal: Error | undefined

  draining (): ReadonlySet<string> {
    return this.peers
  }

  async drain (peer: PeerId): Promise<void> {
    if (this.refusal !== undefined) throw this.refusal
    this.peers.add(peer.toString())
  }

  async cancel (peer: PeerId): Promise<void> {
    this.peers.delete(peer.toString())
  }

  async status (id: PeerId): Promise<DrainStatus> {
    const [peer, { allocated }] = [id.toString(), this]
    const draining = this.peers.has(peer)
    const complete = draining && allocated === 0
    const unblocked = { unprotected: 0, unconfirmed: undefined, blocked: 0, blockedPins: [] }
    return { peer, draining, complete, online: true, reconciler: undefined, allocated, ...unblocked }
  }
}
