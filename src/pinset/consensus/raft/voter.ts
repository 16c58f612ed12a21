/** Manages this peer's role as a Raft voter: it holds the stored Raft data and runs the Raft node. */
import { backoffTime } from '../../../base/async/backoff.ts'
import { pauseFor } from '../../../base/async/signals.ts'
import { TaskGroup } from '../../../base/async/task-group.ts'
import { errorText } from '../../../base/component.ts'
import { StoreError } from '../../../base/store/errors.ts'
import type { DurableState } from './core/messages.ts'
import { exportFirst, MembershipError, recoveryGuide, rejoinAdvice } from './errors.ts'
import type { LoadedLog } from './log-store.ts'
import { type NodeComponents, RaftNode } from './node.ts'
import { Proposer } from './proposer.ts'
import type { StateMachine } from './state-machine.ts'
import type { RaftStorage } from './storage.ts'
import { openStoredRaft, type StoredRaft } from './stored-raft.ts'

export interface VoterComponents extends NodeComponents {
  readonly storage: RaftStorage
  /** Called on a fatal error, after which the voter cannot continue. */
  readonly onEnd: (reason: Error) => void
}

export interface Running {
  readonly node: RaftNode
  readonly proposer: Proposer
}

export class Voter {
  readonly #components: VoterComponents
  #stored: StoredRaft | undefined
  #last: Running | undefined
  #failure: unknown
  #tasks = new TaskGroup()

  constructor (components: VoterComponents) {
    this.#components = components
  }

  /** The running node. Undefined before the voter starts, and while its disk is failing. */
  get running (): Running | undefined {
    return this.#last?.node.hasEnded === false ? this.#last : undefined
  }
  /** The error that stopped the node, if any. */
  get failure (): unknown {
    return this.#failure
  }
  get isOpen (): boolean {
    return this.#stored !== undefined
  }
  get machine (): StateMachine {
    return this.#open.machine
  }
  /** The current voters. Empty until this peer has joined. */
  get voters (): readonly string[] {
    const raft = this.#last?.node.raft
    return raft === undefined || raft.isJoining ? [] : raft.log.configuration.voters
  }

  damagedLog (damage: string): MembershipError {
    return new MembershipError(
      `the Raft log of this server is damaged: ${damage}. This server must not vote, because other voters may rely on the lost entries. ${
        exportFirst(this.machine.count())
      }. Then ${rejoinAdvice}. If the other members are not a majority, ${recoveryGuide}`
    )
  }

  async open (): Promise<LoadedLog> {
    const [stored, loaded] = await openStoredRaft(this.#components.storage, this.#components.log)
    this.#stored = stored
    return loaded
  }

  /** Starts the node with an already stored state. */
  run (state: DurableState): void {
    this.#tasks = new TaskGroup()
    void this.#tasks.track(this.#live(state, this.#tasks.signal))
  }

  /** Stores a new state and starts the node. The stores must be empty. */
  async begin (state: DurableState): Promise<void> {
    await this.#open.logStore.write(state)
    this.run(state)
  }

  async halt (): Promise<void> {
    await this.#tasks.stop()
    this.#last = this.#failure = undefined
  }

  async close (): Promise<void> {
    await this.halt()
    const stored = this.#stored
    this.#stored = undefined
    await stored?.close()
  }

  get #open (): StoredRaft {
    if (this.#stored === undefined) throw new StoreError('closed', 'the Raft data is not open')
    return this.#stored
  }

  /**
   * Runs the node. After a failed write the contents of the disk are unknown, so the node is restarted from the stored
   * state, as after a crash.
   */
  async #live (first: DurableState | undefined, signal: AbortSignal): Promise<void> {
    const { clock, limitedLog: log, conditions, onEnd, options: { heartbeatTimeout } } = this.#components
    for (let failures = 1; !signal.aborted; failures++) {
      try {
        const node = new RaftNode(this.#components, this.#open, first ?? await this.#reload())
        first = this.#failure = undefined
        this.#last = { node, proposer: new Proposer(node) }
        this.#failure = await node.run(signal)
      } catch (error) {
        this.#failure = error
      }
      conditions.check()
      const failure = this.#failure
      if (failure instanceof MembershipError) return onEnd(failure)
      if (failure instanceof StoreError && failure.reason === 'damaged') return onEnd(this.damagedLog(failure.message))
      if (!signal.aborted) {
        log.error('Raft is paused on this peer until it can write to disk again:', errorText(failure))
      }
      await pauseFor(clock, backoffTime(failures, heartbeatTimeout, 4 * heartbeatTimeout), signal)
    }
  }

  async #reload (): Promise<DurableState> {
    await this.#open.machine.load()
    const { state, damage } = await this.#open.logStore.load()
    if (state === undefined || damage !== undefined) throw this.damagedLog(damage ?? 'it is missing')
    return state
  }
}
