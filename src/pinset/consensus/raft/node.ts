/** Runs the Raft algorithm with a real clock, disk and network, until it is stopped or the disk fails. */
import { abortWith, onAbort } from '../../../base/async/signals.ts'
import { TaskGroup } from '../../../base/async/task-group.ts'
import type { AbortOptions, Clock, Logger } from '../../../base/component.ts'
import { errorText } from '../../../base/component.ts'
import { StoreError } from '../../../base/store/errors.ts'
import type { Conditions } from './conditions.ts'
import type { Call, DurableState, Request, Response, SnapshotRequest } from './core/messages.ts'
import { isImport } from './core/messages.ts'
import { type Output, Raft } from './core/raft.ts'
import { tickInterval } from './core/settings.ts'
import { MembershipError, moveAdvice } from './errors.ts'
import type { RaftOptions } from './options.ts'
import type { RaftReplay } from './replay.ts'
import type { StateMachine } from './state-machine.ts'
import type { SnapshotFiles } from './storage.ts'
import type { StoredRaft } from './stored-raft.ts'
import type { RaftClient } from './wire/client.ts'
import { decodeSnapshot, encodeSnapshot } from './wire/commands.ts'

/**
 * A snapshot is taken early once this many entries have been added since the last one, because the whole log is held in
 * memory.
 */
const maxNewEntries = 250_000

export interface NodeComponents {
  readonly self: string
  readonly options: RaftOptions
  readonly client: RaftClient
  readonly snapshots: SnapshotFiles
  readonly replay: RaftReplay
  /** The conditions that callers are waiting for. The node re-evaluates them after every step. */
  readonly conditions: Conditions
  readonly clock: Clock
  readonly random: () => number
  readonly log: Logger
  /** Rate-limited logger for messages that other members can trigger repeatedly. */
  readonly limitedLog: Logger
}

type Caller = PromiseWithResolvers<Response | undefined>

export class RaftNode {
  readonly raft: Raft<Caller>
  readonly machine: StateMachine
  readonly #components: NodeComponents
  readonly #stored: StoredRaft
  readonly #tasks = new TaskGroup()
  readonly #callers = new Set<Caller>()
  #isWoken = false
  #keptSnapshot = 0
  /** The time and the log index of the last check for whether to take a snapshot. */
  #lastCheck: { readonly at: number, readonly index: number }
  #isSnapshotDamaged = false
  #isCheckWanted = false

  constructor (components: NodeComponents, stored: StoredRaft, state: DurableState) {
    this.#components = components
    this.#stored = stored
    this.machine = stored.machine
    this.#lastCheck = { at: 0, index: state.snapshot.index }
    this.raft = new Raft({ ...components, state, applied: stored.machine.applied, settings: components.options })
  }

  get hasEnded (): boolean {
    return this.#tasks.signal.aborted
  }

  /** Runs the node. Resolves with the reason that it ended, after all disk access has finished. */
  async run (signal: AbortSignal): Promise<unknown> {
    const unlink = abortWith(this.#tasks, signal)
    this.#spawn(this.#tick())
    this.#spawn(this.#apply())
    const reason = await new Promise((resolve) => onAbort(this.#tasks.signal, resolve))
    unlink()
    for (const { reject } of this.#callers) reject(reason)
    this.#components.conditions.check()
    await this.#tasks.idle()
    return reason
  }

  /** Waits for a condition. Rejects if the node ends first. */
  async until (holds: () => boolean, options?: AbortOptions): Promise<void> {
    await this.#components.conditions.until(() => {
      if (holds()) return true
      this.#tasks.signal.throwIfAborted()
      return false
    }, options)
  }

  /** Schedules the processing of `raft`'s outputs. Call this after every input to `raft`. */
  wake (): void {
    if (this.#isWoken) return
    this.#isWoken = true
    queueMicrotask(() => {
      this.#isWoken = false
      for (const output of this.raft.drain()) if (!this.hasEnded) this.#perform(output)
      this.#components.conditions.check()
    })
  }

  async receive (from: string, request: Request): Promise<Response> {
    this.#tasks.signal.throwIfAborted()
    const caller = Promise.withResolvers<Response | undefined>()
    this.#callers.add(caller)
    this.raft.receive(from, request, caller)
    this.wake()
    const response = await caller.promise
    if (response !== undefined) return response
    this.#components.limitedLog.warn(
      `${from} claims to be the leader, but is not a voter in this peer's cluster. To move this peer to that cluster, discard its Raft log. ${
        moveAdvice(this.machine.count())
      }`
    )
    throw new MembershipError('this server belongs to another Raft cluster')
  }

  /**
   * Stores a snapshot sent by the current leader, and rejects one from any other peer. The snapshot is decoded while it
   * is stored, so that malformed data is rejected too.
   */
  async storeSnapshot (
    from: string,
    { term, snapshot }: SnapshotRequest,
    chunks: AsyncIterable<Uint8Array>
  ): Promise<void> {
    if (from !== this.raft.leader || term !== this.raft.term) {
      throw new MembershipError('rejected a snapshot that is not from the current leader')
    }
    if (isImport(snapshot) && isImport(this.raft.log.last)) {
      await this.until(() => this.machine.applied >= snapshot.index)
      if (!await this.machine.hasSameKeys(chunks)) this.#endInConflict(from, snapshot.index)
    } else if (snapshot.index <= this.raft.log.commit) { for await (const _ of chunks); }
    else await this.#components.snapshots.write(snapshot, encodeSnapshot(decodeSnapshot(chunks)))
  }

  /**
   * Takes a snapshot now instead of at the next snapshot interval, provided that the log has enough new entries to meet
   * the snapshot threshold.
   */
  async shortenLog (options: AbortOptions): Promise<void> {
    this.#isCheckWanted = true
    this.wake()
    await this.until(() => !this.#isCheckWanted, options)
  }

  #perform (output: Output<Caller>): void {
    switch (output.kind) {
      case 'call':
        void this.#call(output.call)
        break
      case 'reply':
        this.#callers.delete(output.token)
        output.token.resolve(output.response)
        break
      case 'write':
        this.#spawn(this.#write(output.state))
        break
      case 'warning':
        this.#components.log.warn(output.message)
        break
      case 'conflict':
        this.#endInConflict(output.leader, output.index)
    }
  }

  #endInConflict (leader: string, index: number): void {
    const cause = isImport(this.raft.log.base)
      ? '`state import` was run only on this server, or with a different file than on the other voters'
      : 'The servers were initialized with different init_peerset values, or `state import` was not run on all voters'
    this.#tasks.abort(new MembershipError(
      `entry ${index} of the local Raft log conflicts with the log of the leader ${leader}. ${cause}. To rejoin, discard this server's Raft log. ${
        moveAdvice(this.machine.count())
      }`
    ))
  }

  async #call (call: Call): Promise<void> {
    const { client, snapshots, limitedLog } = this.#components
    const { to, request } = call
    const leader = this.raft.leading
    const onProgress = (): void => {
      if (this.raft.leading === leader) leader?.sending(to)
      // Abort a snapshot transfer after losing leadership. The follower would reject the snapshot, and the transfer
      // would take bandwidth from the next leader.
      else if (request.kind === 'snapshot') throw new Error('leadership lost while sending a snapshot')
    }
    let response: Response | undefined
    try {
      response = request.kind === 'snapshot'
        ? await snapshots.read(
          request.snapshot,
          async (data) => await client.install(to, request, data, this.#tasks, onProgress)
        )
        : await client.call(to, request, onProgress)
    } catch (error) {
      if (error instanceof StoreError && error.reason === 'damaged') this.#isSnapshotDamaged = true
      if (!this.hasEnded && this.raft.leading === leader) {
        limitedLog.warn(`Raft request to ${to} failed:`, errorText(error))
      }
    }
    this.raft.onResponse(call, response)
    this.wake()
  }

  async #write (state: DurableState): Promise<void> {
    await this.#stored.logStore.write(state)
    this.raft.written()
    this.wake()
    if (state.snapshot.index === this.#keptSnapshot) return
    this.#keptSnapshot = state.snapshot.index
    await this.#components.snapshots.removeBefore(state.snapshot.index)
  }

  async #tick (): Promise<never> {
    const { clock, options } = this.#components
    for (;;) {
      this.raft.tick(clock.now())
      this.wake()
      await clock.sleep(tickInterval(options), this.#tasks)
    }
  }

  async #apply (): Promise<void> {
    const { machine, raft, raft: { log } } = this
    const { replay, conditions, options } = this.#components
    const canApply = (): boolean => machine.applied < log.applicable && log.snapshot.index <= log.applicable
    const isCheckDue = (): boolean =>
      this.#isSnapshotDamaged || this.#isCheckWanted || raft.now - this.#lastCheck.at >= options.snapshotInterval
      || machine.applied - this.#lastCheck.index >= maxNewEntries
    while (!this.hasEnded) {
      await this.until(() => canApply() || isCheckDue() || replay.isComplete(raft, machine.applied))
      if (canApply()) await machine.advance(log, log.applicable, replay.hooksAt(raft, machine.applied), this.#tasks)
      if (replay.isComplete(raft, machine.applied)) await replay.end(this.#tasks)
      conditions.check()
      if (isCheckDue()) await this.#snapshotIfDue()
    }
  }

  async #snapshotIfDue (): Promise<void> {
    const { machine, raft } = this
    const { options, log } = this.#components
    const least = this.#isSnapshotDamaged ? 0 : options.snapshotThreshold
    this.#lastCheck = { at: raft.now, index: machine.applied }
    try {
      if (machine.applied - raft.log.snapshot.index < least) return
      const snapshot = raft.log.snapshotAt(machine.applied) ?? raft.log.snapshot
      await machine.saveSnapshot(snapshot, this.#tasks)
      raft.compact(snapshot)
      log.info(`saved a snapshot at log entry ${snapshot.index}: ${machine.count()} pins`)
    } catch (error) {
      if (!this.hasEnded) {
        log.error('failed to write a snapshot, so the Raft log was not compacted:', errorText(error))
      }
    } finally {
      this.#isSnapshotDamaged = this.#isCheckWanted = false
      this.wake()
    }
  }

  #spawn (work: Promise<void>): void {
    void this.#tasks.track(work.catch((error: unknown) => this.#tasks.abort(error)))
  }
}
