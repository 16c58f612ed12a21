/** Finds out which changes of the pinset this peer and the other servers have applied. */
import type { PeerId } from '@libp2p/interface'
import type { CID } from 'multiformats/cid'
import { LruMap } from '../../../base/collections/bounded-map.ts'
import { type AbortOptions, monotonicTime } from '../../../base/component.ts'
import type { PeerContext } from '../../../cluster/components.ts'
import { hasHeads, isCrdt, positionOf } from '../../../cluster/members/known-changes.ts'
import { isTab } from '../../../cluster/members/peer-profile.ts'
import type { LogPosition, PingValue } from '../../../network/monitor/metric.ts'
import { maxPositionHeads } from '../../../network/monitor/ping-value.ts'
import { decodeBroadcast } from '../../../pinset/crdt/broadcast.ts'

export type PositionComponents = Pick<PeerContext, 'self' | 'transport' | 'consensus' | 'monitor' | 'scale' | 'clock'>

export interface ServerPosition extends LogPosition {
  readonly peer: PeerId
}

interface Announcement {
  readonly heads: readonly CID[]
  readonly at: number
  /** The sender's latest ping at the time of the announcement. */
  readonly ping: PingValue | undefined
}

/** How long announced heads stay valid, in ms. Every head is announced again by some peer in about half this time. */
const announcementLifetime = 300_000
const maxAnnouncers = 4096

export class Positions {
  readonly #components: PositionComponents
  readonly #announcements = new LruMap<string, Announcement>(maxAnnouncers)

  constructor (components: PositionComponents) {
    this.#components = components
  }

  /**
   * Starts to record the CRDT heads that peers announce, which is the only way to learn the position of a Go peer.
   * Returns a function that stops the recording.
   */
  listen (): () => void {
    const { transport, consensus, monitor, clock } = this.#components
    if (!isCrdt(consensus)) return () => {}
    // Messages need no checks here: the consensus's pubsub validator passes only valid announcements of trusted peers.
    return transport.pubsub.subscribe(consensus.topic, ({ from, data }) => {
      const heads = decodeBroadcast(data).slice(0, maxPositionHeads)
      this.#announcements.set(from.toString(), { heads, at: monotonicTime(clock), ping: monitor.latestPing(from) })
    })
  }

  /** Returns a value that changes whenever this peer applies a change from another peer. */
  progress (): string {
    const { consensus } = this.#components
    // With Raft, include the number of pins, because nothing else changes while a snapshot is being restored.
    return isCrdt(consensus)
      ? String(consensus.received())
      : `${consensus.progress().synced} ${consensus.log.pinset.count()}`
  }

  /** Returns the positions of the online, trusted servers. `cannotWrite` is true if this peer's last write failed. */
  ofServers (cannotWrite: boolean): readonly ServerPosition[] {
    const { self, transport, consensus, consensus: { trust }, monitor, scale: { isLarge } } = this.#components
    const { log } = positionOf(consensus)
    const { synced, known } = consensus.progress()
    // Go peers report no Raft position, so assume that they have every entry that this peer knows of. After a failed
    // write, assume instead that they are one entry ahead of this peer: the failure pauses Raft here, so this peer no
    // longer learns of new entries from the leader.
    const assumed = isCrdt(consensus) ? undefined : { log, applied: cannotWrite ? synced + 1 : known, heads: [] }
    const pinging = new Map(monitor.latestValid('ping').map(({ peer }) => [peer.toString(), peer]))
    // Include the connected peers, because a wrong clock can make their pings look expired.
    const online = new Map([...pinging, ...transport.connectedPeers().map((peer) => [peer.toString(), peer] as const)])
    return [...online].flatMap(([id, peer]) => {
      const ping = monitor.latestPing(peer)
      const isTrusted = trust.isTrusted(peer) && trust.policy?.holds(peer) !== true
      if (peer.equals(self) || !isTrusted || isTab(monitor, peer) || consensus.peerset.has?.(peer) === false) return []
      const reported = pinging.has(id) && ping?.position?.log === log ? ping.position : assumed
      const announced = this.#announced(id, ping)
      // A member of a large cluster pings so rarely that a hub's position includes the changes in its own.
      const isOld = isLarge && ping?.life !== undefined
      if ((reported === undefined || isOld) && announced.length === 0) return []
      return { peer, log, applied: reported?.applied ?? 0, heads: [...reported?.heads ?? [], ...announced] }
    })
  }

  /** Returns true if this peer has applied all changes of a position. */
  async hasReached ({ applied, heads }: LogPosition, options: AbortOptions): Promise<boolean> {
    const { consensus } = this.#components
    const { synced, wanted } = consensus.progress()
    if (!isCrdt(consensus)) return synced >= applied
    // Compare the numbers of applied changes first. Comparing only the heads would wrongly succeed in two cases: this
    // peer has the heads but lacks earlier changes, or the server has more heads than fit in a position.
    if (synced < applied && (wanted > 0 || heads.length >= maxPositionHeads)) return false
    const own = consensus.stats().heads
    return await hasHeads(consensus, heads.filter((head) => !own.some(({ cid }) => cid.equals(head))), options)
  }

  /** Fetches the changes of a server now, because their next announcement may be minutes away. */
  fetch ({ peer, heads }: ServerPosition): void {
    const { consensus } = this.#components
    if (isCrdt(consensus)) consensus.fetchHeads(heads, peer)
  }

  /** Returns the heads that a peer has announced, unless a later ping of that peer includes its position. */
  #announced (id: string, ping: PingValue | undefined): readonly CID[] {
    const last = this.#announcements.get(id)
    if (last === undefined || (ping !== last.ping && ping?.position !== undefined)) return []
    return monotonicTime(this.#components.clock) - last.at < announcementLifetime ? last.heads : []
  }
}
