/** Simulates one minute of a cluster for one seed. Faults stop after 48 seconds, and all members must then converge. */
import { defaultRaftSettings } from '../../../../src/pinset/consensus/raft/core/settings.ts'
import { seededRandom } from '../../../doubles/random.ts'
import { names, SimulatedCluster } from './cluster.ts'
import { Violation } from './safety.ts'
import { calm, World } from './world.ts'

export const seedTime = 60_000
const faultTime = 48_000

export interface Tally {
  readonly steps: number
  readonly commits: number
  readonly elections: number
  readonly snapshots: number
  readonly changes: number
  readonly reads: number
}

/** Runs one seed. Throws Violation if a safety or liveness property fails. */
export const runSeed = (seed: number): Tally => new Scenario(seed).run()

/** Each seed gets its own mix of faults, since one kind of fault can mask a bug that another would reveal. */
class Scenario {
  readonly #random: () => number
  readonly #world: World
  readonly #cluster: SimulatedCluster
  /**
   * Minimum number of voters. A cluster with the Go follower needs two other voters, because the Go follower never
   * leads.
   */
  readonly #fewestVoters: number
  #changes = 0

  constructor (seed: number) {
    this.#random = seededRandom(seed)
    this.#world = new World(this.#random, {
      ...defaultRaftSettings,
      maxAppendEntries: this.#pick([1, 2, 8, 64]),
      trailingLogs: this.#pick([0, 3, 30])
    })
    const go = this.#pick([undefined, undefined, undefined, 'B', 'E'])
    this.#fewestVoters = go === undefined ? 1 : 3
    this.#cluster = new SimulatedCluster(this.#world, Math.max(this.#fewestVoters, this.#pick([1, 3, 3, 4, 5, 5])), go)
    const threshold = this.#pick([4, 20, 100])
    for (const member of this.#cluster.members) member.snapshotThreshold = threshold
  }

  run (): Tally {
    const world = this.#world
    const { time, safety } = world
    const faults = this.#faults().filter(() => this.#random() < 0.7)
    this.#repeat(this.#pick([100, 300, 1500]), seedTime - 1000, () => this.#cluster.write())
    this.#repeat(500, seedTime, () => this.#cluster.read())
    if (faults.length > 0) this.#repeat(this.#pick([500, 1500, 4000]), faultTime, () => this.#pick(faults)())
    this.#injectAtCriticalMoments()
    time.advance(faultTime)
    this.#heal()
    const before = safety.commit
    time.advance(seedTime - faultTime)
    const voters = this.#cluster.leader?.raft?.log.configuration.voters
    if (voters === undefined || safety.commit === before) {
      throw new Violation('liveness', 'no entry was committed after the faults ended')
    }
    const behind = voters.find((voter) => world.machines.get(voter)?.applied !== safety.commit)
    if (behind !== undefined) throw new Violation('liveness', `${behind} did not catch up`)
    return {
      steps: time.steps,
      commits: safety.commit,
      elections: safety.elections,
      snapshots: world.snapshots,
      changes: this.#changes,
      reads: safety.checks['fresh reads']
    }
  }

  #faults (): ReadonlyArray<() => void> {
    const [world, cluster] = [this.#world, this.#cluster]
    return [
      () => this.#crash(this.#pick(names)),
      () => this.#isolate(cluster.leader?.id ?? this.#pick(names)),
      () => cluster.partition(new Set()),
      () => {
        const cut = new Set(names.flatMap((from) => names.map((to) => from + to)).filter(() => this.#random() < 0.25))
        world.isLinked = (from, to) => !cut.has(from + to)
      },
      () => {
        const share = (): number => this.#pick([0, 0.02, 0.2])
        world.conditions = { latency: this.#pick([2, 30, 150]), lost: share(), doubled: share(), late: share() }
      },
      () => this.#pick(cluster.members).diskTime = this.#pick([3, 50, 800]),
      () => this.#pick(cluster.members).clockOffset += this.#pick([-3_600_000, -700, 700, 3_600_000]),
      () => this.#pick(cluster.members).clockRate = this.#pick([0, 0.3, 1, 4]),
      () => cluster.leader?.asLeader((leader) => leader.transfer()),
      () => this.#changeVoters()
    ]
  }

  #injectAtCriticalMoments (): void {
    const chances = {
      voted: this.#pick([0, 0.5]),
      leads: this.#pick([0, 0.3, 0.7]),
      commits: this.#pick([0, 0.02, 0.3]),
      answers: this.#pick([0, 0, 0.02])
    }
    const changesVoters = this.#random() < 0.4
    this.#world.onMoment = (member, moment) => {
      if (this.#random() >= chances[moment]) return
      const isCrash = moment === 'voted' || moment === 'answers' || this.#random() < 0.3
      if (!isCrash) this.#isolate(member)
      this.#world.time.after(0, () => {
        if (changesVoters) this.#changeVoters()
        if (isCrash) this.#crash(member)
      })
    }
  }

  #crash (name: string): void {
    const machine = this.#world.machines.get(name)
    machine?.crash()
    this.#world.time.after(this.#random() * this.#pick([2, 500, 5000]), () => machine?.start())
  }

  #isolate (name: string): void {
    this.#cluster.partition(new Set([name, this.#pick([name, this.#pick(names)])]))
  }

  /** Requests several membership changes at once. The leader decides how many it accepts. */
  #changeVoters (): void {
    for (const member of this.#cluster.members) {
      for (const name of new Set([this.#pick(names), this.#pick(names), this.#pick(names)])) {
        member.asLeader((leader, voters) => {
          if (!leader.mayChangeVoters || !voters.includes(member.id)) return
          if (!voters.includes(name)) leader.addVoter(name)
          else if (voters.length > this.#fewestVoters) leader.removeVoter(name)
          else return
          this.#changes++
        })
      }
    }
  }

  #heal (): void {
    this.#world.conditions = calm
    this.#world.onMoment = () => {}
    this.#cluster.partition(new Set())
    for (const member of this.#cluster.members) Object.assign(member, { diskTime: 3, clockRate: 1 })
    for (const machine of this.#world.machines.values()) machine.start()
  }

  #repeat (maxDelay: number, until: number, act: () => void): void {
    const { time } = this.#world
    time.after(this.#random() * maxDelay, () => {
      if (time.now >= until) return
      act()
      this.#repeat(maxDelay, until, act)
    })
  }

  #pick<T> (choices: readonly T[]): T {
    return choices[Math.floor(this.#random() * choices.length)] as T
  }
}
