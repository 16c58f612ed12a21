/** Enforces the member list: decides which peers are trusted and which may connect. Runs in servers and in tabs. */
import type { PeerId } from '@libp2p/interface'
import { onAbort, within } from '../../base/async/signals.ts'
import { TaskGroup } from '../../base/async/task-group.ts'
import { type AbortOptions, type Startable, startAll, stopAll } from '../../base/component.ts'
import { peerIdFromText } from '../../base/encoding/peer-ids.ts'
import { PinRefusedError } from '../../base/errors.ts'
import { peersetMonitor } from '../../cluster/assembly/peerset-monitor.ts'
import type { PeerContext } from '../../cluster/components.ts'
import type { Monitor } from '../../network/monitor/monitor.ts'
import type { TrustPolicy } from '../../pinset/consensus/consensus.ts'
import { ChangeHold } from './change-hold.ts'
import { ListSync } from './list-sync.ts'
import type { MemberList } from './member-list.ts'

/** How long a manager tries to tell a peer that it is refused, in ms. */
const noticeTime = 2000
const holdPollInterval = 100

/**
 * Returns a monitor that hides refused peers immediately. Otherwise they would be allocated new pins until their last
 * metrics expire.
 */
export const withoutRefused = (monitor: Monitor, list: MemberList, self: PeerId): Monitor =>
  peersetMonitor(monitor, { has: (peer) => !list.refuses(peer.toString()) || peer.equals(self) })

/** Enforces the member list. Register it among the peer's `services`, so that it applies from the first connection. */
export class ListEnforcer implements Startable, TrustPolicy {
  readonly sync: ListSync
  readonly #context: PeerContext
  readonly #list: MemberList
  readonly #hold: ChangeHold
  readonly #tasks: TaskGroup
  #closing: Promise<void> = Promise.resolve()

  constructor (context: PeerContext, list: MemberList, isTab: (id: string) => boolean = () => false) {
    this.#context = context
    this.#list = list
    this.#tasks = new TaskGroup(context, 'debug')
    this.sync = new ListSync(context, list, (peer) => this.#hold.exchanged(peer))
    this.#hold = new ChangeHold(context, list, {
      isTab,
      onWaiting: () => this.sync.search(),
      onReleased: () => context.consensus.trust.setPolicy?.(this, true)
    })
    context.consensus.trust.setPolicy?.(this)
    context.transport.refuse?.(this.refuses)
  }

  async start (): Promise<void> {
    onAbort(this.#tasks.signal, this.#list.onChange(() => this.#apply()))
    await startAll([this.#hold, this.sync])
    this.#apply()
  }

  async stop (): Promise<void> {
    await stopAll([this.#hold, this.sync])
    await this.#tasks.stop()
  }

  get version (): string | undefined {
    return this.#list.version
  }

  get announcesAllHeads (): boolean {
    return this.#list.mode !== 'open' && this.isManager(this.#context.self)
  }

  isMember (peer: PeerId): boolean | undefined {
    return this.#list.mode === 'open' ? undefined : this.#list.isMember(peer.toString())
  }

  isListed (peer: PeerId): boolean {
    return (this.#list.roleOf(peer.toString()) ?? 'revoked') !== 'revoked'
  }

  isManager (peer: PeerId): boolean {
    return this.#list.roleOf(peer.toString()) === 'manager'
  }

  readonly refuses = (peer: PeerId): boolean => this.#list.refuses(peer.toString()) && !peer.equals(this.#context.self)

  get refusesSelf (): boolean {
    return this.#list.refuses(this.#context.self.toString())
  }

  onChange (listener: () => void): () => void {
    return this.#list.onChange(listener)
  }

  holds (peer: PeerId): boolean {
    return this.#hold.holds(peer)
  }

  async released (peer: PeerId, options: AbortOptions): Promise<void> {
    while (this.holds(peer)) await this.#context.clock.sleep(holdPollInterval, options)
  }

  requireMember (): void {
    const { self } = this.#context
    if (this.isMember(self) !== false) return
    const [state, role, next] = this.refusesSelf
      ? ['has lost its access to the cluster', 'reader', ', and then make it a member']
      : ['is a reader', 'member', '']
    throw new PinRefusedError(
      `this machine ${state}, so it cannot make changes. To allow them, run \`pinswarm peers set ${self.toString()} --role ${role}\` on a manager${next}`,
      { errorCode: 'untrusted_peer' }
    )
  }

  /** Resolves when the connections to the refused peers are closed. */
  async closed (): Promise<void> {
    await this.#closing
  }

  #apply (): void {
    const { self, consensus, transport, monitor, connector, log } = this.#context
    consensus.trust.setPolicy?.(this)
    this.#hold.exchanged(self)
    if (this.#list.mode === 'open') return
    if (this.refusesSelf) log.warn('this peer has lost its access to the cluster')
    for (const { id } of this.#list.managers()) transport.protect(peerIdFromText(id))
    this.#closing = this.#tasks.track(this.#close())
    for (const { name, peer } of monitor.newest()) {
      const node = name === 'ping' && this.refuses(peer) ? monitor.latestPing(peer)?.ipfsId : undefined
      if (node === undefined) continue
      this.#tasks.spawn('disconnecting an IPFS node', async (abort) => await connector.swarmDisconnect(node, abort))
    }
  }

  /**
   * Closes the connections to refused peers. A manager first sends them the member list. They then know that they are
   * refused, and stop accepting pinset changes that would never reach the cluster.
   */
  async #close (): Promise<void> {
    const { self, transport, clock } = this.#context
    if (this.isManager(self)) {
      const notices = transport.connectedPeers().filter(this.refuses).map(async (peer) => await this.sync.with(peer))
      await Promise.allSettled([within(clock, noticeTime, this.#tasks, async () => await Promise.all(notices))])
    }
    transport.refuse?.(this.refuses)
  }
}
