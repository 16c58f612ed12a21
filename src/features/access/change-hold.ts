/**
 * Delays the pinset changes of other peers while this peer may have missed a revocation. Such a delay, called a hold,
 * begins when this peer starts, wakes from sleep, or loses its last connection to a server. Without it, one accepted
 * change from a revoked peer would spread to the whole cluster.
 */
import type { PeerId } from '@libp2p/interface'
import { onAbort } from '../../base/async/signals.ts'
import { TaskGroup } from '../../base/async/task-group.ts'
import type { Startable } from '../../base/component.ts'
import { peerIdFromText } from '../../base/encoding/peer-ids.ts'
import type { PeerContext } from '../../cluster/components.ts'
import { isTab } from '../../cluster/members/peer-profile.ts'
import type { MemberList } from './member-list.ts'

/** The interval in ms at which a hold is reviewed. A hold ends after at most `maxSteps` intervals. */
const step = 5000
const maxSteps = 6
/**
 * If at least this many ms pass between two runs of a timer, the process is assumed to have been suspended. The value
 * exceeds a minute, because browsers slow the timers of a hidden tab down to one run per minute.
 */
const sleepTime = 90_000

export interface HoldComponents {
  /** Returns true if a listed peer is known to be a browser tab. */
  readonly isTab: (id: string) => boolean
  /** Called while a hold is in effect. The callback must try to get a current member list. */
  readonly onWaiting: () => void
  readonly onReleased: () => void
}

interface Hold {
  /** The IDs of the tabs that were already connected when the hold began. Their changes are not delayed. */
  readonly exempt: ReadonlySet<string>
  /** The IDs of the listed peers that have sent their copy of the member list during this hold. */
  readonly heard: Set<string>
  isTimed?: boolean
}

export class ChangeHold implements Startable {
  readonly #context: PeerContext
  readonly #list: MemberList
  readonly #components: HoldComponents
  readonly #tasks: TaskGroup
  #hold: Hold | undefined
  #awakeAt: number

  constructor (context: PeerContext, list: MemberList, components: HoldComponents) {
    this.#context = context
    this.#list = list
    this.#components = components
    this.#tasks = new TaskGroup(context)
    this.#awakeAt = context.clock.now()
  }

  async start (): Promise<void> {
    const { transport } = this.#context
    this.#begin([], true)
    onAbort(this.#tasks.signal, transport.onConnect((peer) => void this.holds(peer)))
    onAbort(this.#tasks.signal, transport.onDisconnect(() => this.#beginIfCutOff()))
    this.#tasks.repeat('watching for sleep', sleepTime / 3, () => this.#beginIfSlept())
  }

  async stop (): Promise<void> {
    await this.#tasks.stop()
  }

  /** Returns true if the peer's changes must wait. The time limit of a hold starts when it first holds back a peer. */
  holds (peer: PeerId): boolean {
    this.#beginIfSlept()
    const hold = this.#hold
    if (hold === undefined || peer.equals(this.#context.self) || hold.exempt.has(peer.toString())) return false
    if (hold.isTimed !== true) this.#tasks.spawn('waiting for the member list', async () => await this.#limit(hold))
    return true
  }

  /**
   * Called once the local member list has all the records of `peer`'s list. This may end the hold. `peer` may also be
   * the local peer, to check the hold again after the local list has changed.
   */
  exchanged (peer: PeerId): void {
    const role = this.#list.roleOf(peer.toString())
    if (this.#hold === undefined || role === undefined || role === 'revoked') return
    const isSelf = peer.equals(this.#context.self)
    if (!isSelf) this.#hold.heard.add(peer.toString())
    if (this.#isOnlyManager() ? this.#hasHeardAll(this.#hold) : role === 'manager' && !isSelf) this.#release()
  }

  /**
   * Ends the hold when enough peers have sent their member lists, or after `maxSteps` intervals. Two listed peers are
   * normally enough, but both could have an outdated list. The first check therefore waits for one interval, which
   * gives an up-to-date peer time to respond.
   */
  async #limit (hold: Hold): Promise<void> {
    hold.isTimed = true
    for (let steps = 1;; steps++) {
      await this.#context.clock.sleep(step, this.#tasks)
      this.#beginIfSlept()
      if (this.#hold !== hold) return
      const hasHeardEnough = this.#isOnlyManager() ? this.#hasHeardAll(hold) : hold.heard.size >= 2
      if (hasHeardEnough || steps === maxSteps) return this.#release()
      this.#components.onWaiting()
    }
  }

  #release (): void {
    this.#hold = undefined
    this.#components.onReleased()
    this.#beginIfCutOff()
  }

  /** Returns true if every other server that may have the list has sent it. */
  #hasHeardAll ({ heard }: Hold): boolean {
    return this.#list.peers().every(({ id, value }) => {
      if (value === 'manager' || value === 'revoked' || heard.has(id) || this.#components.isTab(id)) return true
      const ping = this.#context.monitor.latestPing(peerIdFromText(id))
      return ping !== undefined && !this.#list.sharesKeyWith(ping.memberList)
    })
  }

  /**
   * Returns true if this peer is the only manager, for which holds work differently:
   *
   * - A hold begins only at startup. A sole manager has signed every record itself, so it can lack one only if its
   *   folder was restored from a backup.
   * - The hold waits for the lists of all servers, because the first server to respond may be the revoked one.
   */
  #isOnlyManager (): boolean {
    const managers = this.#list.managers()
    return managers.length === 1 && managers[0]?.id === this.#context.self.toString()
  }

  #begin (exempt: readonly PeerId[], isStart = false): void {
    if (this.#list.key === undefined || (this.#isOnlyManager() && !isStart)) return
    this.#hold = { exempt: new Set(exempt.map(String)), heard: new Set() }
  }

  #beginIfCutOff (): void {
    const { transport, monitor } = this.#context
    const connected = transport.connectedPeers()
    if (this.#hold !== undefined && connected.length > 0) return
    if (connected.every((peer) => isTab(monitor, peer))) this.#begin(connected)
  }

  /** Begins a hold if the process has slept. After a sleep, dead connections still look open for a while. */
  #beginIfSlept (): void {
    const before = this.#awakeAt
    this.#awakeAt = this.#context.clock.now()
    if (this.#awakeAt - before < sleepTime) return
    this.#begin([])
    this.#components.onWaiting()
  }
}
