/** Five simulated machines, of which some are the founders of a cluster. */
import { foundingState, joiningState } from '../../../src/consensus/raft/core/messages.ts'
import { GoFollower } from './go-follower.ts'
import { Member } from './member.ts'
import type { World } from './world.ts'

export const names = ['A', 'B', 'C', 'D', 'E'] as const

export class SimulatedCluster {
  /** Those that run our core. */
  readonly members: Member[] = []
  readonly #world: World
  #serial = 0

  /** `go`: the name of the one that behaves like a Go peer. */
  constructor (world: World, founders: number, go?: string) {
    this.#world = world
    for (const [place, id] of names.entries()) {
      const state = place < founders ? foundingState(names.slice(0, founders)) : joiningState
      const machine = id === go ? new GoFollower(world, id, state.entries) : new Member(world, id, state)
      if (machine instanceof Member) this.members.push(machine)
      world.machines.set(id, machine)
      machine.start()
    }
  }

  /** Of those who take themselves for the leader, the one with the highest term. */
  get leader (): Member | undefined {
    const termOf = ({ raft }: Member): number => raft?.term ?? 0
    return this.members.filter(({ raft }) => raft?.role === 'leader').sort((one, other) =>
      termOf(other) - termOf(one)
    )[0]
  }

  /** Gives a pin or an unpin to everybody who takes itself for the leader. */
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

  /** These reach each other, and the rest do. */
  partition (side: ReadonlySet<string>): void {
    this.#world.isLinked = (from, to) => side.has(from) === side.has(to)
  }
}
