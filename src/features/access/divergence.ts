/**
 * Detects divergence: this peer has the role `reader`, but its pinset has changes that no member has. For example, it
 * may have made them before it lost write access.
 */
import { onAbort } from '../../base/async/signals.ts'
import { TaskGroup } from '../../base/async/task-group.ts'
import type { Startable } from '../../base/component.ts'
import type { PeerContext } from '../../cluster/components.ts'
import { isCrdt } from '../../cluster/members/known-changes.ts'
import type { CrdtConsensus } from '../../pinset/consensus/crdt/crdt-consensus.ts'
import { decodeBroadcast } from '../../pinset/crdt/broadcast.ts'
import { multihashKey } from '../../pinset/crdt/names.ts'

const minute = 60_000
const maxMinutes = 60

export class DivergenceWatch implements Startable {
  readonly #context: PeerContext
  readonly #tasks: TaskGroup
  /**
   * For each local head, the minutes since a member last announced it. Time without a connected member is not counted.
   */
  #unannounced = new Map<string, number>()
  /** The text of the alert, while this peer has diverged. */
  problem: string | undefined

  constructor (context: PeerContext) {
    this.#context = context
    this.#tasks = new TaskGroup(context)
  }

  async start (): Promise<void> {
    const { transport, consensus } = this.#context
    if (!isCrdt(consensus)) return
    // Any announcement that arrives here comes from a trusted peer, because the consensus validates this topic.
    const unsubscribe = transport.pubsub.subscribe(consensus.topic, ({ data }) => {
      if (this.#unannounced.size === 0) return
      for (const cid of decodeBroadcast(data)) this.#unannounced.delete(multihashKey(cid))
    })
    onAbort(this.#tasks.signal, unsubscribe)
    this.#tasks.repeat('checking for divergence', minute, () => this.#check(consensus))
  }

  async stop (): Promise<void> {
    await this.#tasks.stop()
  }

  #check (consensus: CrdtConsensus): void {
    const { self, transport, monitor, log } = this.#context
    const isReader = consensus.trust.policy?.isMember(self) === false
    // Judge only while a trusted peer is connected and no blocks are missing. While blocks are missing, a local head
    // may turn out to be an ancestor of an announced head.
    const canTell = transport.connectedPeers().some(consensus.trust.isTrusted) && consensus.progress().wanted === 0
    if (isReader && !canTell) return
    const heads = isReader ? consensus.stats().heads.map(({ cid }) => multihashKey(cid)) : []
    this.#unannounced = new Map(heads.map((head) => [head, (this.#unannounced.get(head) ?? -1) + 1]))
    if (![...this.#unannounced.values()].some((minutes) => minutes >= maxMinutes)) this.problem = undefined
    else if (this.problem === undefined) {
      const value = this.problem = 'This reader has changes of the pinset that no member has. '
        + 'To discard them, stop it, run "pinswarm state cleanup", and start it again'
      log.warn(value)
      monitor.raise({ peer: self, name: 'diverged', value })
    }
  }
}
