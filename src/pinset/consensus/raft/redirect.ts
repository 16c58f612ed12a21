/** Routes changes and reads to the leader, which may be this peer, another pinswarm peer or a Go peer. */
import type { PeerId } from '@libp2p/interface'
import { raceSignal, TimeoutError, withTimeout } from '../../../base/async/signals.ts'
import type { AbortOptions } from '../../../base/component.ts'
import { errorText } from '../../../base/component.ts'
import { peerIdOfText } from '../../../base/encoding/parse-address.ts'
import type { RpcClient } from '../../../network/rpc/rpc.ts'
import type { Position } from './core/messages.ts'
import { NoLeaderError, NotAcceptedError, OutcomeUnknownError } from './errors.ts'
import type { NodeComponents, RaftNode } from './node.ts'
import { stillWanted } from './proposer.ts'
import type { Running, Voter } from './voter.ts'
import { isUnsupported } from './wire/client.ts'
import { type Change, isConditional, maxForwarded } from './wire/forward-frames.ts'

/**
 * Size limit in bytes for a batch of changes that is forwarded to the leader. Once a batch reaches it, further changes
 * go into the next batch.
 */
const maxGroupBytes = 1 << 20

export interface RedirectComponents extends NodeComponents {
  readonly voter: Voter
  readonly rpc: RpcClient
  /** Fires when the peer stops. */
  readonly stopped: AbortSignal
}

interface Target extends Running {
  readonly leader: string
  readonly term: number
}

interface Group {
  readonly term: number
  readonly changes: Change[]
  readonly done: Promise<boolean>
  bytes: number
}

export class Redirect {
  readonly #components: RedirectComponents
  /** The most recent Raft term in which the leader was found to be a Go peer. */
  #goTerm = -1
  #group: Group | undefined

  constructor (components: RedirectComponents) {
    this.#components = components
  }

  /** True if the leader is a Go peer. Only known after the first request to that leader. */
  get isLedByGo (): boolean {
    return this.#components.voter.running?.node.raft.term === this.#goTerm
  }

  /**
   * Submits a change to the leader, and resolves when it is committed. By then the change is also in the local pinset,
   * unless the leader is a Go peer.
   */
  async change (change: Change, options: AbortOptions): Promise<void> {
    await this.#withLeader(options, async (target) => {
      if (target.leader === this.#components.self) {
        const { index } = await target.proposer.commit([change])
        // Wait for the change to be applied locally. A failure to do so is ignored, because the change is already
        // committed.
        await target.node.until(() => target.node.machine.applied >= index).catch(() => {})
      } else if (target.term === this.#goTerm || !await this.#forwardInGroup(target, change)) {
        await this.#sendToGo(target, change)
      }
    })
  }

  /**
   * Waits until the local pinset has caught up with the leader. Returns false under a Go leader, which cannot confirm
   * reads.
   */
  async confirm (options: AbortOptions = {}): Promise<boolean> {
    return await this.#withLeader(options, async (target) => {
      const position = target.leader === this.#components.self
        ? await target.proposer.read()
        : await this.#forward(target, []).catch((cause: unknown) => {
          throw new NotAcceptedError(errorText(cause), { cause })
        })
      if (position !== undefined) await this.#applied(target.node, position)
      return position !== undefined
    })
  }

  async waitForLeader (options: AbortOptions = {}): Promise<void> {
    await this.#withLeader(options, async () => {})
  }

  async setVoter (peer: PeerId, isVoter: boolean, options: AbortOptions = {}): Promise<void> {
    const { self, rpc } = this.#components
    await this.#withLeader(options, async ({ leader, proposer }) => {
      if (leader === self) return await proposer.setVoter(peer.toString(), isVoter)
      const method = isVoter ? 'Consensus.AddPeer' : 'Consensus.RmPeer'
      await this.#byRpc(async (limited) => await rpc.call(peerIdOfText(leader), method, peer, limited))
    })
  }

  /**
   * Calls `attempt` with the current leader. A failed attempt is retried only if its change certainly did not reach any
   * member's log.
   */
  async #withLeader<T> (options: AbortOptions, attempt: (target: Target) => Promise<T>): Promise<T> {
    const { clock, options: { commitRetries, commitRetryDelay, heartbeatTimeout, waitForLeaderTimeout } } =
      this.#components
    for (let retries = 0;; retries++) {
      options.signal?.throwIfAborted()
      const target = this.#target() ?? await this.#waitForTarget(waitForLeaderTimeout, -1, options)
      if (target === undefined) throw new NoLeaderError()
      try {
        return await raceSignal(attempt(target), options.signal)
      } catch (error) {
        if (!(error instanceof NotAcceptedError)) throw error
        if (retries >= commitRetries) throw new NoLeaderError(error.message)
      }
      await clock.sleep(commitRetryDelay, options)
      await this.#waitForTarget(2 * heartbeatTimeout, target.term, options)
    }
  }

  #target (): Target | undefined {
    const { voter: { running, failure }, stopped } = this.#components
    stopped.throwIfAborted()
    if (failure !== undefined) throw failure
    const leader = running?.node.raft.leader
    return running === undefined || leader === undefined
      ? undefined
      : { ...running, leader, term: running.node.raft.term }
  }

  async #waitForTarget (ms: number, afterTerm: number, options: AbortOptions): Promise<Target | undefined> {
    const { clock, conditions } = this.#components
    try {
      await withTimeout(clock, ms, options, async (limited) => {
        await conditions.until(() => (this.#target()?.term ?? -1) > afterTerm, limited)
      })
    } catch (error) {
      options.signal?.throwIfAborted()
      if (!(error instanceof TimeoutError)) throw error
    }
    return this.#target()
  }

  /** Forwards the change in a batch with concurrent changes. Returns false if the leader is a Go peer. */
  async #forwardInGroup (target: Target, change: Change): Promise<boolean> {
    let group = this.#group
    if (group?.term !== target.term || group.changes.length >= maxForwarded || group.bytes >= maxGroupBytes) {
      const changes: Change[] = []
      group = this.#group = { term: target.term, changes, bytes: 0, done: this.#sendGroup(target, changes) }
    }
    group.changes.push(change)
    group.bytes += change.command.data.length + (change.ifStill?.length ?? 0)
    return await group.done
  }

  async #sendGroup (target: Target, changes: readonly Change[]): Promise<boolean> {
    await this.#components.clock.sleep(0)
    if (this.#group?.changes === changes) this.#group = undefined
    const position = await this.#forward(target, changes).catch(asUnknown)
    // Wait for the changes to be applied locally. A timeout or other failure is ignored, because the changes are
    // already committed.
    if (position !== undefined) await this.#applied(target.node, position).catch(() => {})
    return position !== undefined
  }

  /** Forwards changes to the leader. Returns undefined if the leader is a Go peer. */
  async #forward ({ leader, term }: Target, changes: readonly Change[]): Promise<Position | undefined> {
    if (term === this.#goTerm) return undefined
    try {
      const position = await this.#components.client.forward(leader, changes)
      if (position === undefined) throw new NotAcceptedError('node is not the leader')
      return position
    } catch (error) {
      if (!isUnsupported(error)) throw error
      this.#goTerm = term
      return undefined
    }
  }

  /**
   * Sends a change to a Go leader. Go's RPC has no conditional writes, so the condition is checked against the local
   * pinset, which may be stale.
   */
  async #sendToGo ({ leader, node }: Target, change: Change): Promise<void> {
    if (isConditional(change) && (await stillWanted(node.machine, [change])).length === 0) return
    const { pin, value } = change.command
    const method = value === undefined ? 'Consensus.LogUnpin' : 'Consensus.LogPin'
    await this.#byRpc(async (limited) => await this.#components.rpc.call(peerIdOfText(leader), method, pin, limited))
      .catch(asUnknown)
  }

  async #byRpc (call: (options: AbortOptions) => Promise<unknown>): Promise<void> {
    const { clock, options: { networkTimeout, waitForLeaderTimeout } } = this.#components
    try {
      await withTimeout(clock, networkTimeout + waitForLeaderTimeout, {}, call)
    } catch (cause) {
      throw cause instanceof Error && cause.name === 'DialError'
        ? new NotAcceptedError(cause.message, { cause })
        : cause
    }
  }

  async #applied (node: RaftNode, position: Position): Promise<void> {
    node.raft.learnCommit(position)
    node.wake()
    await withTimeout(this.#components.clock, this.#components.options.networkTimeout, {}, async (limited) => {
      await node.until(() => node.machine.applied >= position.index, limited)
    })
  }
}

function asUnknown (error: unknown): never {
  throw error instanceof NotAcceptedError ? error : new OutcomeUnknownError(error)
}
