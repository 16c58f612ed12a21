/** The cluster peer: manages the lifecycle of its components and implements the API, in Node.js and in the browser. */
import type { PeerId } from '@libp2p/interface'
import type { Multiaddr } from '@multiformats/multiaddr'
import type { CID } from 'multiformats/cid'
import type { AbortOptions, Startable } from '../base/component.ts'
import { startAll, stopAll } from '../base/component.ts'
import { FollowerModeError, PinNotFoundError } from '../base/errors.ts'
import { traced, tracedEach } from '../base/observations/tracer.ts'
import { version } from '../base/version.ts'
import type { Added, AddEntry, AddOptions, PinCallOptions } from '../content/adder/adder.ts'
import type { ContentNode } from '../content/ipfs/dag/content-reader.ts'
import { readContent } from '../content/ipfs/dag/content-reader.ts'
import { parsePath } from '../content/ipfs/dag/resolve.ts'
import type { ResolveOptions } from '../model/blocks/connector.ts'
import type { RepoStat } from '../model/blocks/connector.ts'
import type { GlobalPinInfo } from '../model/pin/pin-info.ts'
import { encodePinLine } from '../model/pin/pin-json.ts'
import type { Pin, PinOptions } from '../model/pin/pin.ts'
import type { PinSelection } from '../model/pin/selection.ts'
import type { StatusFilter } from '../model/pin/status.ts'
import type { Alert, Metric } from '../network/monitor/metric.ts'
import type { PeerInfo, RepoGc } from '../network/rpc/methods.ts'
import type { Bandwidth } from '../network/transport/transport.ts'
import type { Consensus } from '../pinset/consensus/consensus.ts'
import type { PinsFilter } from '../pinset/reader/pinset.ts'
import { assemblePeer, type PeerServices } from './assembly/assembly.ts'
import type { ReplicationFactory, ReplicationService } from './assembly/replication-service.ts'
import type { Cluster, ClusterEvents } from './cluster.ts'
import type { PeerComponents, PeerContext, PeerOptions, PinEditor } from './components.ts'
import { repoGc, repoGcParts } from './ipfs/repo-gc.ts'
import { peerStorage, repoStat } from './ipfs/repo-stat.ts'
import type { VerifyOptions, VerifyStep } from './ipfs/verify.ts'
import { verifyPins } from './ipfs/verify.ts'
import { connectGraph } from './members/graph.ts'
import { removePeer } from './members/remove-peer.ts'
import { syncState } from './status/sync-state.ts'
import type { AnnounceOptions } from './tasks/background.ts'
import type { RetainedCopy } from './tracker/tracker.ts'
import type { ConnectionState, RemoveOptions } from './types.ts'
import type {
  ConnectGraph,
  Lacking,
  LocalOptions,
  Member,
  RepoGcOptions,
  StatusOptions,
  StorageState,
  SyncState
} from './types.ts'
import { partialStatusLines } from './used/partial-statuses.ts'

/** A peer that can be started once and stopped. */
export interface Peer extends Cluster, Startable {
  /** The consensus component, which holds the trust settings and the shared state. */
  readonly consensus: Consensus
  /** True once the peer's IPFS has responded. */
  readonly isReady: boolean
  /** Resolves once the peer's IPFS has responded; the API is usable earlier. Rejects if the peer stops first. */
  ready: () => Promise<void>
  /**
   * Publishes the peer's metrics immediately. With `isLeaving`, tells the other peers that it is shutting down instead.
   * Does nothing until the peer is ready.
   */
  announce: (options?: AnnounceOptions) => Promise<void>
}

/** The implementation of `Peer`. It is not part of the public API. */
export class ClusterPeer<Replication extends ReplicationService = ReplicationService> implements Peer {
  readonly #parts: PeerServices<Replication>
  readonly #components: Pick<PeerComponents, 'bootstrap' | 'contentStore' | 'tracing'>
  #state: 'new' | 'started' | 'stopped' = 'new'
  #starting: Promise<void> = Promise.resolve()

  constructor (components: PeerComponents, options: PeerOptions, replicate?: ReplicationFactory<Replication>) {
    this.#components = components
    this.#parts = assemblePeer(components, options, replicate)
  }

  /** The peer's components, for services that are built on top of the peer, such as rewards. */
  get context (): PeerContext {
    return this.#parts.context
  }
  /** Undefined if the peer was created without this service, as a browser tab is. */
  get replication (): Replication | undefined {
    return this.#parts.replication
  }
  /**
   * The text of the `untrusted` alert, which is active while no trusted peer accepts the changes that this peer made
   * while offline. Undefined at other times.
   */
  get ignoredChanges (): string | undefined {
    return this.#parts.acceptance.problem
  }
  /** Undefined unless the peer was created with `isLeaf`. @internal */
  get leaf (): PeerServices<Replication>['leaf'] {
    return this.#parts.leaf
  }
  /** The adds that wait until the pinset is current. @internal */
  get deferred (): PeerServices<Replication>['deferred'] {
    return this.#parts.deferred
  }
  get peerId (): PeerId {
    return this.context.self
  }
  get consensus (): Consensus {
    return this.context.consensus
  }
  get isReady (): boolean {
    return this.#parts.background.isReady
  }

  async start (options?: AbortOptions): Promise<void> {
    if (this.#state !== 'new') throw new Error('a peer can only be started once')
    this.#state = 'started'
    this.#starting = startAll(this.#parts.startables, options)
    await this.#starting
  }

  async stop (): Promise<void> {
    if (this.#state !== 'started') return
    this.#state = 'stopped'
    // Wait for `start()` to finish, so that no component is started after the stop. Its errors are ignored here,
    // because `start()` reports them.
    await this.#starting.catch(() => {})
    await stopAll(this.#parts.startables)
  }

  async ready (): Promise<void> {
    await this.#parts.background.ready()
  }
  async announce (options: AnnounceOptions = {}): Promise<void> {
    await this.#parts.background.announce(options)
  }

  version (): string {
    return version
  }

  async id (options?: AbortOptions): Promise<PeerInfo> {
    return await this.#parts.peers.id(options)
  }
  peers (options?: AbortOptions): AsyncIterable<PeerInfo> {
    return this.#parts.peers.all(options)
  }
  members (): readonly Member[] {
    return this.#parts.members.all()
  }
  /** @internal */
  async lookUpMembers (options: AbortOptions): Promise<void> {
    await this.#parts.members.lookUp(options)
  }
  draining (): ReadonlySet<string> {
    return this.#parts.drains?.draining() ?? new Set()
  }
  async peerAdd (peer: PeerId, options?: AbortOptions): Promise<PeerInfo> {
    return await this.#parts.peers.add(peer, options)
  }

  async peerRemove (peer: PeerId, options?: RemoveOptions): Promise<void> {
    await removePeer(this.#parts, peer, options)
  }

  async join (address: Multiaddr, options: AbortOptions = {}): Promise<void> {
    const member = await this.#parts.peers.join(address, options)
    if (member === undefined) return
    await this.#components.bootstrap?.add([address], options)
    this.#parts.metrics.logFakePing(member)
    await this.#parts.background.joined(options)
    this.context.log.info('joined the cluster of', member.toString())
  }

  async pin (cid: CID, options?: Partial<PinOptions>, abort?: PinCallOptions): Promise<Pin> {
    await this.#writable(abort)
    return await this.#traced('cluster/Pin', cid, async () => await this.#parts.pipeline.pin(cid, options, abort))
  }
  async pinPath (path: string, options?: Partial<PinOptions>, abort?: PinCallOptions): Promise<Pin> {
    await this.#writable(abort)
    return await this.#traced(
      'cluster/PinPath',
      path,
      async () => await this.#parts.pipeline.pinPath(path, options, abort)
    )
  }
  async unpin (cid: CID, options?: AbortOptions): Promise<Pin> {
    await this.#accepted(options)
    return await this.#traced('cluster/Unpin', cid, async () => await this.#parts.pipeline.unpin(cid, options))
  }
  async unpinPath (path: string, options?: AbortOptions): Promise<Pin> {
    await this.#accepted(options)
    return await this.#traced(
      'cluster/UnpinPath',
      path,
      async () => await this.#parts.pipeline.unpinPath(path, options)
    )
  }

  get backup (): Cluster['backup'] {
    return this.#parts.editor?.backup
  }
  get names (): Cluster['names'] {
    return this.#parts.editor?.names
  }
  get pinSet (): Cluster['pinSet'] {
    return this.#parts.editor?.pinSet
  }
  get removedPins (): Cluster['removedPins'] {
    return this.#parts.editor?.removedPins
  }
  get pinRestore (): Cluster['pinRestore'] {
    return this.#parts.editor?.pinRestore
  }
  get pinErase (): Cluster['pinErase'] {
    return this.#parts.editor?.pinErase
  }
  /** @internal */
  get openErasures (): PinEditor['openErasures'] {
    return this.#parts.editor?.openErasures
  }
  /** @internal */
  get recovery (): Cluster['recovery'] {
    return this.#parts.editor?.recovery
  }
  get orphanedPins (): Cluster['orphanedPins'] {
    return this.#parts.editor?.orphanedPins
  }

  /**
   * Rejects if the consensus has no leader. Peers publish no metrics while there is no leader, so without this check,
   * allocating a pin would fail with a misleading error.
   */
  async #writable (options?: AbortOptions): Promise<void> {
    await this.context.consensus.log.writable?.(options)
    await this.#accepted(options)
  }

  /**
   * Rejects if no other peer trusts this peer. Skips the check in follower mode, where changes are refused with a
   * different error.
   */
  async #accepted (options?: AbortOptions): Promise<void> {
    if (!this.context.options.followerMode) await this.#parts.acceptance.require(options)
  }

  async #traced (name: string, what: CID | string, work: () => Promise<Pin>): Promise<Pin> {
    const tracer = this.#components.tracing?.tracer
    return tracer === undefined
      ? await work()
      : await traced(tracer, name, {
        attributes: { [typeof what === 'string' ? 'ipfs.path' : 'ipfs.cid']: what.toString() }
      }, work)
  }

  async pinGet (cid: CID, options?: AbortOptions): Promise<Pin> {
    const pin = await this.#find(cid, options)
    if (pin === undefined) throw new PinNotFoundError()
    return pin
  }

  async #find (cid: CID, options?: AbortOptions): Promise<Pin | undefined> {
    const { lookup, consensus } = this.context
    const isLocal = !lookup.isNeeded || this.#parts.deferred?.has(cid) === true
    return await (isLocal ? consensus.log.pinset : lookup).get(cid, options)
  }

  async pinLine (cid: CID, options?: AbortOptions): Promise<Uint8Array> {
    if (this.context.lookup.isNeeded) return encodePinLine(await this.pinGet(cid, options), { fromState: true })
    const line = await this.context.consensus.log.pinset.line(cid, options)
    if (line === undefined) throw new PinNotFoundError()
    return line
  }

  pins (filter?: PinsFilter): AsyncIterable<Pin> {
    return this.context.consensus.log.pinset.pins(filter)
  }
  pinLines (filter?: PinsFilter): AsyncIterable<readonly Uint8Array[]> {
    return this.context.consensus.log.pinset.lines(filter)
  }
  pinCount (): number {
    return this.context.consensus.log.pinset.count()
  }
  /** @internal */
  get watchPins (): Cluster['watchPins'] {
    const { used } = this.#parts
    return used?.isPartial === true ? used.watch.bind(used) : undefined
  }
  /** Makes a partial tab fetch and keep the whole pinset. Resolves when that sync has begun. @internal */
  async startFullSync (): Promise<void> {
    await this.#parts.used?.startFullSync()
  }
  async settled (): Promise<void> {
    await this.context.consensus.log.settled()
  }

  async status (cid: CID, options?: StatusOptions): Promise<GlobalPinInfo> {
    return await this.#parts.status.status(cid, options)
  }
  statusAll (filter: StatusFilter, options?: LocalOptions): AsyncIterable<GlobalPinInfo> {
    return this.#parts.status.statusAll(filter, options)
  }
  statusLines (filter: StatusFilter, options?: PinSelection & LocalOptions): AsyncIterable<readonly string[]> {
    const { used, status } = this.#parts
    return used?.isFull === false
      ? partialStatusLines({ ...this.context, used, status }, filter, options)
      : status.statusLines(filter, options)
  }
  async recover (cid: CID, options?: LocalOptions): Promise<GlobalPinInfo> {
    return await this.#parts.status.recover(cid, options)
  }
  recoverAll (options?: LocalOptions): AsyncIterable<GlobalPinInfo> {
    return this.#parts.status.recoverAll(options)
  }
  retained (): Iterable<RetainedCopy> {
    return this.context.tracker.retained()
  }
  async release (cid: CID, options?: AbortOptions): Promise<boolean> {
    return await this.context.tracker.release(cid, options)
  }

  async *add (entries: AsyncIterable<AddEntry>, options: AddOptions): AsyncGenerator<Added> {
    if (this.context.options.followerMode) throw new FollowerModeError()
    if (options.noPin !== true) await this.#writable(options)
    else if (!this.isReady) await this.context.consensus.log.writable?.(options)
    yield* tracedEach(this.#components.tracing?.tracer, 'adder/Add', {}, () => this.#parts.adder.add(entries, options))
    // The added content has reduced the free space. Publish new metrics, so that the next allocation takes this into
    // account.
    if (this.context.options.informerTriggerInterval > 0) {
      this.#parts.background.tasks.spawn('metrics', async (abort) => {
        await this.#parts.background.publishInformers(abort)
      })
    }
  }

  async content (
    path: string,
    options?: Pick<ResolveOptions, 'signal' | 'onBytes' | 'failsOffline'>
  ): Promise<ContentNode> {
    const { root } = parsePath(path)
    const reading = { ...options, root, isServed: true }
    return await readContent(path, async (cid, abort) => await this.block(cid, { ...reading, ...abort }), options)
  }

  async block (cid: CID, options: Omit<ResolveOptions, 'external'> = {}): Promise<Uint8Array> {
    const { signal, onBytes, failsOffline, isServed, root = cid } = options
    const { connector, isExternal } = this.context
    if (isExternal === undefined) {
      return await connector.blockGet(cid, { signal, onBytes, failsOffline, isServed, root })
    }
    return await connector.blockGetLocal(cid, { signal, isServed })
      ?? await connector.blockGet(cid, { signal, onBytes, root, external: await isExternal(root, 'read', { signal }) })
  }

  async graph (options?: AbortOptions): Promise<ConnectGraph> {
    return await connectGraph({ ...this.context, peers: this.#parts.peers }, options)
  }
  /** Returns recent alerts. In follower mode, it returns only those about this peer's failed audits. */
  alerts (): readonly Alert[] {
    return this.context.monitor.alerts().filter(({ name }) => !this.context.options.followerMode || name === 'audit')
  }
  sync (): SyncState {
    return syncState(this.context)
  }

  connection (): ConnectionState {
    return this.#parts.connection.state
  }

  /** Tells whether this peer is connected to a server. @internal */
  get serverWatch (): { readonly hasServer: boolean, readonly onServerChange: (listener: () => void) => void } {
    return this.#parts.connection
  }

  /** The cause and the remedy if old versions could not be removed for a day. @internal */
  get retentionProblem (): string | undefined {
    return this.#parts.editor?.retentionProblem?.()
  }

  /** Returns the cause and the remedy if an encrypted name has plaintext from a server that was apart. @internal */
  async plaintextProblem (options: AbortOptions): Promise<string | undefined> {
    return await this.#parts.editor?.plaintextProblem?.(options)
  }

  /** True if a limit has recently kept this peer from listing a member. @internal */
  get isOverMemberLimit (): boolean {
    return this.context.monitor.isOverLimit?.() === true || this.#parts.members.isOverLimit
  }

  lacking (): readonly Lacking[] {
    const { consensus, freshness } = this.context
    const { background, metrics } = this.#parts
    const lacks: Readonly<Record<Lacking, boolean>> = {
      // With Raft, the consensus sets `dirty` while the cluster has no leader.
      consensus: !background.isConsensusReady || (consensus.name === 'raft' && consensus.progress().dirty),
      ipfs: !metrics.isIpfsUp || (background.isConsensusReady && !background.isReady),
      sync: !freshness.permits('publish')
    }
    return (['consensus', 'ipfs', 'sync'] as const).filter((part) => lacks[part])
  }

  async storage (options?: AbortOptions): Promise<StorageState> {
    const { kind, persisted } = this.#components.contentStore ?? { kind: 'helia' as const, persisted: undefined }
    const [stat, kept] = await Promise.all([this.context.connector.repoStat(options), persisted?.()])
    return { ...stat, kind, persisted: kept }
  }

  async repoStat (options?: AbortOptions): Promise<RepoStat> {
    return await repoStat(this.context, options)
  }
  async peerStorage (options?: AbortOptions): Promise<ReadonlyMap<string, RepoStat>> {
    return await peerStorage(this.context, options)
  }

  bandwidth (): ReadonlyMap<string, Bandwidth> {
    return this.context.transport.bandwidth()
  }
  metricNames (): readonly string[] {
    return this.context.monitor.metricNames()
  }
  metrics (name: string): readonly Metric[] {
    return this.context.monitor.latestValid(name)
  }
  async repoGc (options?: RepoGcOptions): Promise<ReadonlyMap<string, RepoGc>> {
    return await repoGc(this.context, options)
  }
  verify (options?: VerifyOptions): AsyncIterable<VerifyStep> {
    return verifyPins(this.context, options)
  }
  repoGcParts (options?: RepoGcOptions): AsyncIterable<RepoGc> {
    return repoGcParts(this.context, options)
  }

  addEventListener<K extends keyof ClusterEvents> (type: K, listener: (event: ClusterEvents[K]) => void): void {
    this.#parts.events.addEventListener(type, listener)
  }
  removeEventListener<K extends keyof ClusterEvents> (type: K, listener: (event: ClusterEvents[K]) => void): void {
    this.#parts.events.removeEventListener(type, listener)
  }
}
