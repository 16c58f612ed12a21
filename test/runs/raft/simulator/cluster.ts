/** A cluster of five simulated machines. Some of them are founding voters, and the others wait to be added. */
import { foundingState, joiningState } from '../../../../src/pinset/consensus/raft/core/messages.ts'
import { GoFollower } from './go-follower.ts'
import { Member } from './member.ts'
import type { World } from './world.ts'

export const names = ['A', 'B', 'C', 'D', 'E'] as const

export class SimulatedCluster {
  /** The machines that run pinswarm's Raft core. */
  readonly members: Member[] = []
  readonly #world: World
  #serial = 0

  /** `go` is the name of the machine that behaves like a Go peer, if any. */
  constructor (world: World, founders: number, go?: string) {
    this.#world = world
    for (const [index, id] of names.entries()) {
      const state = index < founders ? foundingState(names.slice(0, founders)) : joiningState
      const machine = id === go ? new GoFollower(world, id, state.entries) : new Member(world, id, state)
      if (machine instanceof Member) this.members.push(machine)
      world.machines.set(id, machine)
      machine.start()
    }
  }

  /** The member with the highest term among those that believe they are the leader. */
  get leader (): Member | undefined {
    const termOf = ({ raft }: Member): number => raft?.term ?? 0
    return this.members.filter(({ raft }) => raft?.role === 'leader').sort((one, other) =>
      termOf(other) - termOf(one)
    )[0]
  }

  /** Proposes a pin or an unpin on every member that believes it is the leader. */
  write (): void {
    const { random } = this.#world
    for (const member of this.members) {
      member.asLeader((leader) => {
        leader.propose(Uint8Array.of(random() * 30, random() * 2, ++this.#serial, this.#serial >> 8))
      })
    }
  }

  read (): void {
    for (const member of this.members) member.read()
  }

  /** Partitions the network between the members in `side` and all other members. */
  partition (side: ReadonlySet<string>): void {
    this.#world.isLinked = (from, to) => side.has(from) === side.has(to)
  }
}
