/**
 * Asks the trusted peers for their CRDT heads after a start or a reconnection, and reports the result to `Freshness`.
 */
import type { PeerId } from '@libp2p/interface'
import type { CID } from 'multiformats/cid'
import { startTimer } from '../../base/async/signals.ts'
import { TaskGroup } from '../../base/async/task-group.ts'
import { type AbortOptions, errorText, type Startable } from '../../base/component.ts'
import { isOwnVersion } from '../../base/version.ts'
import { timedCall } from '../../network/rpc/timed-call.ts'
import type { CrdtConsensus } from '../../pinset/consensus/crdt/crdt-consensus.ts'
import { decodeBroadcast } from '../../pinset/crdt/broadcast.ts'
import type { PeerContext } from '../components.ts'
import { isAuthorizationError, isRefusal } from '../errors.ts'
import type { Members } from './members.ts'
import { isConnected, isOnline, isTab, profileOf } from './peer-profile.ts'

interface Components
  extends Pick<PeerContext, 'options' | 'transport' | 'freshness' | 'monitor' | 'withdrawals' | 'rpc' | 'clock' | 'log'>
{
  readonly consensus: CrdtConsensus
  readonly members: Pick<Members, 'otherServers' | 'all'>
}

/** The longest time in ms after the start for which the first connections are awaited. */
const dialTime = 5000
/**
 * The times in ms within which a server that does not report its heads announces them, unless it has none. A pinswarm
 * server does so after each connection, and a Go peer when `HeadsRequester` has prompted it.
 */
const announcementTime = { pinswarm: 3000, go: 20_000 }
const retryDelay = 5000
/** The time in ms after a server has reported its heads within which its ping arrives. */
const pingTime = 30_000

interface Query {
  readonly peer: PeerId
  /**
   * `held` means that the member list does not permit the peer's changes yet. `ignored` means that the peer is a tab,
   * whose pinset does not speak for the cluster.
   */
  state: 'open' | 'held' | 'done' | 'failed' | 'ignored'
  isServer: boolean
}

export class HeadsQuery implements Startable {
  readonly #components: Components
  readonly #tasks: TaskGroup
  readonly #undo: Array<(() => void) | undefined> = []
  /** The queries to the connected peers, by peer ID. */
  readonly #queries = new Map<string, Query>()
  #isDialing = true
  #hasHeard = false
  /** The Unix time in ms at which a server reported its heads. Undefined once no server is connected. */
  #serverHeardAt: number | undefined

  constructor (components: Components) {
    this.#components = components
    this.#tasks = new TaskGroup(components)
    this.#report()
  }

  /** Must be called after the consensus has started. */
  async start (): Promise<void> {
    const { transport, consensus, clock } = this.#components
    const askAll = (): void => transport.connectedPeers().forEach((peer) => this.#ask(peer))
    this.#undo.push(
      startTimer(clock, dialTime, () => this.dialed()),
      transport.onConnect((peer) => this.#ask(peer)),
      transport.onDisconnect((peer) => this.#disconnected(peer)),
      consensus.trust.policy?.onChange?.(askAll)
    )
    if (!this.#components.freshness.is('partial')) this.#subscribe()
    askAll()
  }

  /** Asks again, because a partial tab has started its consensus, which has ignored the heads so far. */
  restart (): void {
    this.#queries.clear()
    this.#hasHeard = false
    this.#serverHeardAt = undefined
    this.#subscribe()
    for (const peer of this.#components.transport.connectedPeers()) this.#ask(peer)
    this.#report()
  }

  /** The running consensus validates the announcements, so only those of trusted peers arrive. */
  #subscribe (): void {
    const { transport, consensus, monitor } = this.#components
    this.#undo.push(transport.pubsub.subscribe(consensus.topic, ({ from, data }) => {
      const isServer = ['go', 'server'].includes(profileOf(monitor, from).kind)
      if (isServer ? this.#serverHeardAt !== undefined : this.#hasHeard) return
      this.#tasks.spawn(
        'reading announced heads',
        async () => await this.#received(decodeBroadcast(data), from, isServer)
      )
    }))
  }

  async stop (): Promise<void> {
    for (const undo of this.#undo.splice(0)) undo?.()
    await this.#tasks.stop()
    this.#components.freshness.reportContact({
      stage: 'alone',
      servers: [],
      isCutOff: this.#isCutOff,
      isOlderServerAway: this.#isOlderServerAway
    })
  }

  /** Called when the first attempt to dial the known peers has ended. */
  dialed (): void {
    this.#isDialing = false
    this.#report()
  }

  #disconnected (peer: PeerId): void {
    const { transport } = this.#components
    this.#queries.delete(peer.toString())
    const connected = transport.connectedPeers()
    if (connected.length === 0) this.#hasHeard = false
    if (connected.length === 0 || (this.#mayBeServer(peer) && !connected.some(this.#mayBeServer))) {
      this.#serverHeardAt = undefined
    }
    this.#report()
  }

  readonly #mayBeServer = (peer: PeerId): boolean =>
    this.#components.consensus.trust.isTrusted(peer) && !isTab(this.#components.monitor, peer)

  /**
   * A connection can outlive a suspension of the computer, but pings cannot, because they expire by the system time. So
   * they must show that another server is still there.
   */
  readonly #isCutOff = (): boolean => {
    const { members, monitor, consensus: { trust }, clock } = this.#components
    const others = members.otherServers()
    if (others?.length === 0) return false
    if (this.#serverHeardAt === undefined) return true
    return Math.abs(clock.now() - this.#serverHeardAt) > pingTime
      && others?.some(({ id }) => isOnline(monitor, id) && trust.policy?.holds(id) !== true) !== true
  }

  /** A server that has just connected counts before its ping has arrived, unless the connection may be dead. */
  readonly #isOlderServerAway = (): boolean => {
    const { members, monitor, transport } = this.#components
    const older = members.otherServers()?.filter(({ traits }) => traits?.includes('withdraws') !== true)
    if (older?.length === 0) return false
    return this.#isCutOff() || older?.some(({ id }) => !isOnline(monitor, id) && !isConnected(transport, id)) === true
  }

  readonly #isOnlyServer = (): boolean => {
    const { options, members } = this.#components
    // A peer that knows no members may be joining.
    return options.lightPeer === undefined && members.otherServers()?.length === 0 && members.all().length > 1
  }

  #ask (peer: PeerId): void {
    const { consensus, clock, log } = this.#components
    const id = peer.toString()
    const isWanted = this.#serverHeardAt === undefined || (consensus.replay?.state ?? 'idle') !== 'idle'
    if (!isWanted || this.#queries.has(id) || !this.#mayBeServer(peer)) return
    const query: Query = { peer, state: 'open', isServer: false }
    this.#queries.set(id, query)
    this.#report()
    this.#tasks.spawn('asking for heads', async (abort) => {
      do {
        query.state = await this.#run(query, abort).catch((error: unknown) => {
          abort.signal.throwIfAborted()
          log.debug('failed to ask %s for its heads: %s', peer, errorText(error))
          return 'failed' as const
        })
        this.#report()
        if (query.state !== 'failed') return
        await clock.sleep(retryDelay, abort)
      } while (this.#serverHeardAt === undefined && this.#queries.get(id) === query)
    })
  }

  /** Resolves when the peer has reported its heads, or has had the time to announce them. */
  async #run (query: Query, abort: AbortOptions): Promise<'done' | 'ignored'> {
    const { clock } = this.#components
    const { peer } = query
    await this.#released(query, abort)
    try {
      const heads = await timedCall(this.#components, peer, 'Replication.Heads', {}, abort)
      query.isServer = true
      await this.#components.withdrawals.pull(peer, abort)
      await this.#received(heads, peer, true)
    } catch (error) {
      if (!isRefusal(error)) throw error
      const isGo = query.isServer = !isOwnVersion(await timedCall(this.#components, peer, 'Cluster.Version', {}, abort))
      // A server of an earlier release reports its heads only to the peers that it trusts.
      if (!isGo && !isAuthorizationError(error)) return 'ignored'
      this.#report()
      await clock.sleep(isGo ? announcementTime.go : announcementTime.pinswarm, abort)
    }
    return 'done'
  }

  /**
   * Waits until the member list permits the peer's changes. That takes half a minute if a member is offline, so a
   * returning peer reads and adds with its saved pinset meanwhile.
   */
  async #released (query: Query, abort: AbortOptions): Promise<void> {
    const { consensus: { trust, log }, clock } = this.#components
    const cancel = startTimer(clock, announcementTime.pinswarm, () => {
      if (log.pinset.count() > 0) query.state = 'held'
      this.#report()
    })
    try {
      await trust.policy?.released(query.peer, abort)
    } finally {
      cancel()
    }
  }

  async #received (heads: readonly CID[], from: PeerId, isServer: boolean): Promise<void> {
    const { consensus, transport, freshness } = this.#components
    const wasPartial = freshness.is('partial')
    await consensus.catchUp(heads, from)
    if (wasPartial !== freshness.is('partial')) return
    // A peer without heads may be new itself, so the other peers are still awaited.
    if (heads.length > 0 && transport.connectedPeers().length > 0) this.#heard(isServer)
    this.#report()
  }

  #heard (isServer: boolean): void {
    this.#hasHeard = true
    if (isServer) this.#serverHeardAt ??= this.#components.clock.now()
  }

  #report (): void {
    const queries = [...this.#queries.values()]
    const has = (state: Query['state']): boolean => queries.some((query) => query.state === state)
    if (has('done') && !has('open')) this.#heard(true)
    const unheard = has('open') ? 'asking' : has('held') ? 'listWait' : this.#isDialing ? 'starting' : 'alone'
    this.#components.freshness.reportContact({
      stage: this.#hasHeard ? 'heard' : unheard,
      servers: queries.filter(({ isServer }) => isServer).map(({ peer }) => peer),
      isCutOff: this.#isCutOff,
      isOlderServerAway: this.#isOlderServerAway,
      isOnlyServer: this.#isOnlyServer
    })
  }
}
