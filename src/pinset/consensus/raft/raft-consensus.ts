/** Raft consensus: the pinset is stored in one log, written by a leader and replicated to a majority of the voters. */
import { equals } from 'multiformats/bytes'
import { CID } from 'multiformats/cid'
import { Mutex } from '../../../base/async/mutex.ts'
import { raceSignal, within } from '../../../base/async/signals.ts'
import { TaskGroup } from '../../../base/async/task-group.ts'
import type { AbortOptions, Clock, ComponentLogger, Startable } from '../../../base/component.ts'
import { asError, errorText } from '../../../base/component.ts'
import { peerIdOfText } from '../../../base/encoding/parse-address.ts'
import { limitedLog } from '../../../base/observations/rate-limited-log.ts'
import { traced, type Tracer } from '../../../base/observations/tracer.ts'
import type { LogProgress } from '../../../model/log-progress.ts'
import { asStored, type PinJson, pinToJson } from '../../../model/pin/pin-json.ts'
import { encodePin } from '../../../model/pin/pin-proto.ts'
import { type Pin, pinWith } from '../../../model/pin/pin.ts'
import { createRpcClient } from '../../../network/rpc/client.ts'
import type { AddressBook, Transport } from '../../../network/transport/transport.ts'
import { HeldPinset } from '../../reader/held-pinset.ts'
import type { ChangeOptions, Consensus, Peerset, PinLog, PinsetHooks, RaftStatus, Trust } from '../consensus.ts'
import { replacementOf } from '../replacement.ts'
import { type BootstrapComponents, RaftBootstrap } from './bootstrap.ts'
import { Conditions } from './conditions.ts'
import { LostLogError, RemovedError } from './errors.ts'
import { raftHandlers } from './handlers.ts'
import type { RaftOptions } from './options.ts'
import { connectToVoters, watchPeers } from './peer-watch.ts'
import { Redirect } from './redirect.ts'
import { RaftReplay } from './replay.ts'
import { raftLayout } from './state-machine.ts'
import { progressOf, requireMajorityWithout, statusOf } from './status.ts'
import type { RaftStorage } from './storage.ts'
import { checkNewcomer } from './survey.ts'
import { Voter } from './voter.ts'
import { RaftClient } from './wire/client.ts'
import { makeCommand } from './wire/commands.ts'
import { raftServer } from './wire/server.ts'

export interface RaftConsensusComponents {
  readonly transport: Transport
  /** Optional address book that stores the addresses of voters that cannot be dialed at the moment. */
  readonly addressBook?: Pick<AddressBook, 'remember'> | undefined
  readonly storage: RaftStorage
  readonly hooks: PinsetHooks
  readonly clock: Clock
  readonly logger: ComponentLogger
  /** Optional tracer. Without it, tracing is disabled. */
  readonly tracer?: Tracer | undefined
  /** Returns a random number in [0, 1). @default Math.random */
  readonly random?: (() => number) | undefined
}

/** Any peer with the cluster secret may become a voter, so all peers are trusted. */
const trustAll: Trust = { isTrusted: () => true, configure: () => {}, trust: () => {}, distrust: () => {} }

/**
 * How long `stop` waits for a final snapshot, in ms. Giving up is harmless, because it only means that the next start
 * reads a longer log.
 */
const lastSnapshotTime = 3000

export class RaftConsensus implements Consensus {
  readonly name = 'raft'
  readonly trust = trustAll
  readonly log: PinLog
  readonly peerset: Peerset
  /** @internal */
  readonly replay: NonNullable<Consensus['replay']>
  readonly #components: BootstrapComponents
  readonly #tracer: Tracer | undefined
  readonly #redirect: Redirect
  readonly #server: Startable
  readonly #tasks = new TaskGroup()
  readonly #ready = Promise.withResolvers<void>()
  readonly #end = Promise.withResolvers<Error>()
  readonly ended = this.#end.promise
  readonly #listeners = new Set<() => void>()
  readonly #writesToGo = new Mutex()
  #isRemoved = false
  #heardAt = -Infinity
  #stopping: Promise<void> | undefined
  #leaveGuard = async (leave: () => Promise<void>): Promise<void> => await leave()

  constructor ({ logger, tracer, random = Math.random, ...components }: RaftConsensusComponents, options: RaftOptions) {
    const { transport, storage, clock } = components
    const log = logger.forComponent('raft')
    const rpc = createRpcClient({ transport, clock, local: {} })
    // Look up the store on each access, because it is opened at startup and reopened by a join.
    const pinset: HeldPinset = new HeldPinset({
      layout: raftLayout,
      get store () {
        return voter.machine.store
      },
      count: () => voter.isOpen ? voter.machine.count() : 0,
      onDamage: () => voter.machine.onDamage()
    }, components.hooks)
    const replay = new RaftReplay(pinset)
    const shared = {
      ...components,
      replay,
      self: transport.peerId.toString(),
      options,
      random,
      log,
      // Rate-limit this logger, because Raft can hit the same error ten times a second.
      limitedLog: limitedLog(log, clock.now, { perSecond: 1 / 60, burst: 1, perMessage: true }),
      snapshots: storage.snapshots,
      conditions: new Conditions(),
      client: new RaftClient(transport, rpc, clock, options.networkTimeout),
      rpc,
      onEnd: this.#end.resolve
    }
    const voter = new Voter(shared)
    this.#components = { ...shared, voter }
    this.replay = {
      get state () {
        return replay.stateOf(voter.running?.node.raft)
      },
      hasHeads: true,
      pinset
    }
    this.#tracer = tracer
    this.#redirect = new Redirect({ ...this.#components, stopped: this.#tasks.signal })
    this.#server = raftServer(transport, raftHandlers(voter, () => this.#heardAt = clock.now()))
    // Prevent an unhandled rejection if the peer stops while no caller is waiting for readiness.
    this.#ready.promise.catch(() => {})
    this.log = {
      put: async (pin, change) => await this.#change('pin', pin, change),
      delete: async (cid, change) => await this.#change('unpin', pinWith(cid), change),
      settled: async () => await this.#settled(),
      confirm: async (abort) => await this.#confirm(abort),
      writable: async (abort) => await this.#redirect.waitForLeader(abort),
      pinset,
      reconciliation: {
        elements: async (cid, abort) => {
          const pin = await this.log.pinset.get(CID.parse(cid), abort)
          return pin === undefined ? [] : [{ pin: pinToJson(asStored(pin)), marked: false }]
        },
        async *contested () {},
        write: async (pin, expected, abort) => {
          const replace = async (): Promise<boolean> => await this.#replace(pin, expected, abort)
          // Go peers can confuse the allocations of entries that a Go leader commits together (see `wholePin`).
          return this.isInCharge() === undefined ? await this.#writesToGo.run(replace) : await replace()
        },
        onForeignWrite: () => () => {}
      }
    }
    this.peerset = {
      peers: async () => voter.voters.toSorted().map(peerIdOfText),
      has: (peer) => voter.voters.includes(peer.toString()),
      add: async (peer, abort = {}) => {
        if (!voter.voters.includes(peer.toString())) await checkNewcomer(this.#components, peer, abort)
        await this.#redirect.setVoter(peer, true, abort)
      },
      remove: async (peer, abort) => await this.#redirect.setVoter(peer, false, abort),
      checkRemoval: async (peer, abort = {}) => {
        // Catch up with the leader before checking the removal. This brings the list of voters up to date, and ensures
        // that a missing leader is the first error reported.
        await this.#confirm(abort)
        await requireMajorityWithout(this.#components, peer.toString(), abort)
      }
    }
  }

  guardLeave (guard: (leave: () => Promise<void>) => Promise<void>): void {
    this.#leaveGuard = guard
  }

  async start (): Promise<void> {
    const bootstrap = new RaftBootstrap(this.#components, await this.#components.voter.open())
    await this.replay.pinset.load()
    await this.#server.start()
    this.#spawn(this.#followProgress())
    this.#spawn(this.#followVoters())
    this.#spawn(this.#followLeaders())
    this.#spawn(this.#beMember(bootstrap))
    this.#spawn(this.#becomeReady())
  }

  async stop (): Promise<void> {
    await (this.#stopping ??= this.#stop())
  }

  async ready ({ signal }: AbortOptions = {}): Promise<void> {
    signal?.throwIfAborted()
    await raceSignal(this.#ready.promise, signal)
  }

  async clean (): Promise<void> {
    const { voter, storage } = this.#components
    if (voter.isOpen) throw new Error('the state can only be cleaned while consensus is stopped')
    await storage.backUp()
    await storage.setMembership('new')
  }

  /**
   * Returns true if this peer is the leader, and therefore expires all pins. Returns undefined if the
   * leader is a Go peer. A Go leader handles only the CIDs closest to it, so every other peer must handle its own
   * share.
   */
  isInCharge (): boolean | undefined {
    return this.#redirect.isLedByGo ? undefined : this.#components.voter.running?.node.raft.role === 'leader'
  }

  progress (): LogProgress {
    return progressOf(this.#components.voter)
  }

  async writeFailure (): Promise<Error | undefined> {
    const { failure } = this.#components.voter
    return failure === undefined ? undefined : asError(failure)
  }

  async raftStatus (options: AbortOptions = {}): Promise<RaftStatus> {
    return await statusOf(this.#components, options)
  }

  heardAt (): number {
    return this.#heardAt
  }

  onProgress (listener: () => void): () => void {
    this.#listeners.add(listener)
    return () => this.#listeners.delete(listener)
  }

  async #change (action: 'pin' | 'unpin', pin: Pin, options: ChangeOptions = {}): Promise<void> {
    const { unlessChanged, unlessExists: ifAbsent, signal } = options
    const change = { command: makeCommand(pin, action), ifStill: unlessChanged && encodePin(unlessChanged), ifAbsent }
    const commit = async (): Promise<void> => {
      await this.#redirect.change(change, { signal })
      await this.#replayed({ signal })
    }
    if (this.#tracer === undefined) return await commit()
    const name = action === 'pin' ? 'consensus/LogPin' : 'consensus/LogUnpin'
    await traced(this.#tracer, name, { attributes: { 'ipfs.cid': pin.cid.toString() } }, commit)
  }

  async #replace (pin: PinJson, expected: PinJson, options: AbortOptions = {}): Promise<boolean> {
    // Under a Go leader the condition is only checked locally, so catch up first.
    await this.#settled()
    const change = await replacementOf(this.log.pinset, pin, expected, options)
    if (change === undefined) return false
    await this.#change('pin', change.after, { ...options, unlessChanged: change.before })
    // The leader does not report whether the condition held.
    await this.#settled()
    const stored = await this.log.pinset.get(change.after.cid, options)
    return stored !== undefined && equals(encodePin(stored), encodePin(change.after))
  }

  async #confirm (options?: AbortOptions): Promise<boolean> {
    const isConfirmed = await this.#redirect.confirm(options)
    if (!isConfirmed) await this.#settled()
    await this.#replayed(options)
    return isConfirmed
  }

  /** Waits until the applied changes are visible, or until the replay that holds them has lost its leader. */
  async #replayed (options?: AbortOptions): Promise<void> {
    if (this.replay.state !== 'running') return
    await this.#components.conditions.until(() => this.replay.state !== 'running', options)
  }

  /**
   * If the leader is a Go peer, waits until this peer has applied the leader's whole log. This is needed because a Go
   * leader may acknowledge a change before this peer has received it.
   */
  async #settled (): Promise<void> {
    const { voter: { running }, client, clock, options } = this.#components
    const leader = running?.node.raft.leader
    if (running === undefined || leader === undefined || !this.#redirect.isLedByGo) return
    await within(clock, options.networkTimeout, {}, async (limited) => {
      const { lastIndex } = await client.probe(leader)
      await running.node.until(() => running.node.machine.applied >= lastIndex, limited)
    })
  }

  async #beMember (bootstrap: RaftBootstrap): Promise<void> {
    await bootstrap.enter(this.#tasks)
    const reason = await watchPeers(this.#components, this.#tasks)
    // Record that this peer was a voter, so that the next start looks for its cluster instead of founding a new one.
    if (reason instanceof LostLogError) await this.#components.storage.setMembership('voter')
    this.#isRemoved = reason instanceof RemovedError || reason instanceof LostLogError
    this.#end.resolve(reason)
  }

  /**
   * Marks the consensus as ready once the pinset has caught up. If it were ready earlier, the tracker could act on an
   * old unpin and remove content that has since been pinned again.
   */
  async #becomeReady (): Promise<void> {
    const { self, voter, conditions, clock, options } = this.#components
    for (;; await clock.sleep(options.commitRetryDelay, this.#tasks)) {
      await conditions.until(() => voter.voters.includes(self), this.#tasks)
      if (await this.#confirm(this.#tasks).then(() => true, () => false)) break
    }
    await connectToVoters(this.#components, this.#tasks)
    this.#ready.resolve()
  }

  async #followProgress (): Promise<void> {
    await this.#follow(() => `${this.#components.voter.running?.node.machine.applied} ${this.replay.state}`, () => {
      for (const listener of this.#listeners) listener()
    })
  }

  async #followVoters (): Promise<void> {
    const { self, voter, transport, storage, log } = this.#components
    await this.#follow(() => voter.voters.length > 0 ? voter.voters : undefined, async (voters = []) => {
      const others = voters.filter((each) => each !== self)
      for (const other of others) transport.protect(peerIdOfText(other))
      if (others.length > 0) log.info(`the Raft voters are ${voters.join(', ')}`)
      await storage.setMembership('voter').catch((error: unknown) =>
        log.warn('failed to save the membership state:', errorText(error))
      )
    })
  }

  async #followLeaders (): Promise<void> {
    const { self, voter, log } = this.#components
    await this.#follow(() => voter.running?.node.raft.leader, (leader) => {
      if (leader === undefined) return log.info('there is no leader')
      log.info(`${leader === self ? 'this peer' : leader} is the leader for term ${voter.running?.node.raft.term}`)
      // Send a read request now to find out whether the new leader is a Go peer. A failure is harmless, because the
      // next request to the leader reveals the same.
      this.#redirect.confirm(this.#tasks).catch((error: unknown) =>
        log.debug('failed to reach the leader:', errorText(error))
      )
    })
  }

  /** Watches the value that `read` returns, and calls `act` whenever it changes. Runs until the peer stops. */
  async #follow<T> (read: () => T | undefined, act: (value: T | undefined) => void | Promise<void>): Promise<never> {
    for (let seen: T | undefined;;) {
      await this.#components.conditions.until(() => read() !== seen, this.#tasks)
      await act(seen = read())
    }
  }

  #spawn (work: Promise<void>): void {
    void this.#tasks.track(work.catch((error: unknown) => {
      if (!this.#tasks.signal.aborted) this.#end.resolve(error instanceof Error ? error : new Error(errorText(error)))
    }))
  }

  async #stop (): Promise<void> {
    const { voter, client, storage, conditions, clock, log } = this.#components
    await this.#handOverAndLeave().catch((error: unknown) =>
      log.warn('failed to leave the cluster, so this peer remains a voter:', errorText(error))
    )
    await within(clock, lastSnapshotTime, {}, async (limited) => await voter.running?.node.shortenLog(limited))
      .catch((error: unknown) => log.debug('skipped the final snapshot:', errorText(error)))
    this.#tasks.abort()
    this.#ready.reject(this.#tasks.signal.reason)
    conditions.check()
    await this.#server.stop()
    await voter.halt()
    client.reset()
    await this.#tasks.idle()
    await voter.close()
    if (this.#isRemoved) await storage.backUp()
  }

  /**
   * Prepares for shutdown. Hands leadership to another voter, so that the cluster need not wait for an election
   * timeout. Also leaves the cluster if the configuration says so.
   */
  async #handOverAndLeave (): Promise<void> {
    const { self, voter, transport, clock, options, log } = this.#components
    const node = voter.running?.node
    if (node === undefined || voter.voters.length < 2 || !voter.voters.includes(self)) return
    const leader = node.raft.leading
    if (leader !== undefined) {
      leader.transfer()
      node.wake()
      // Keep running until another peer leads, because in a cluster of two voters the successor needs this peer's vote.
      // If no successor is elected in time, continue shutting down anyway.
      await within(clock, options.electionTimeout, {}, async (limited) => {
        await node.until(() => (node.raft.leader ?? self) !== self, limited)
      }).catch((error: unknown) => log.debug('failed to transfer the leadership:', errorText(error)))
    }
    if (!options.leaveOnShutdown) return
    await this.#leaveGuard(async () => {
      await requireMajorityWithout(this.#components, self, {})
      await this.peerset.remove(transport.peerId)
    })
    this.#isRemoved = true
    log.info('this peer has left the cluster')
  }
}
