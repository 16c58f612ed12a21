/** The environment shared by simulated members: time, randomness, the network and the safety checker. */
import type { Request, Response } from '../../../../src/pinset/consensus/raft/core/messages.ts'
import type { RaftSettings } from '../../../../src/pinset/consensus/raft/core/settings.ts'
import { Safety } from './safety.ts'
import { Timeline } from './timeline.ts'

export type Reply = (response: Response | undefined) => void

export interface Packet {
  readonly from: string
  readonly to: string
  readonly request: Request
  /** The pinset that is sent with a snapshot, as a bit set. */
  readonly pins: number
}

export interface Machine {
  readonly id: string
  readonly isUp: boolean
  readonly applied: number
  start: () => void
  crash: () => void
  receive: (packet: Packet, reply: Reply) => void
}

export interface NetworkConditions {
  /** Usual maximum latency in ms. Each message gets its own random delay, so messages can be reordered. */
  readonly latency: number
  /** Fractions of messages that are lost, duplicated and delayed. */
  readonly lost: number
  readonly doubled: number
  readonly late: number
}

export const calm: NetworkConditions = { latency: 5, lost: 0, doubled: 0, late: 0 }

/** Milliseconds after which a call without a response fails. */
const networkTimeout = 400
const longestDelay = 4000

export class World {
  readonly time = new Timeline()
  readonly safety = new Safety()
  readonly machines = new Map<string, Machine>()
  readonly random: () => number
  readonly settings: RaftSettings
  conditions = calm
  /** Number of snapshots delivered. */
  snapshots = 0
  /** Returns whether messages can travel from one member to another. */
  isLinked: (from: string, to: string) => boolean = () => true
  /**
   * Called right after a member votes, becomes leader, commits or responds to an append, so that faults can be injected
   * at those critical moments.
   */
  onMoment: (member: string, moment: 'voted' | 'leads' | 'commits' | 'answers') => void = () => {}

  constructor (random: () => number, settings: RaftSettings) {
    this.random = random
    this.settings = settings
  }

  /** Sends a request over the simulated network. `done` is called at least once. */
  call (packet: Packet, done: Reply): void {
    const { from, to, request } = packet
    let hasResponse = false
    this.time.after(networkTimeout, () => {
      if (!hasResponse) done(undefined)
    })
    this.#carry(from, to, () => {
      if (request.kind === 'snapshot') this.snapshots++
      this.machines.get(to)?.receive(packet, (response) => {
        if (request.kind === 'vote' && response?.success === true) {
          this.safety.voted(to, request.term, from)
          this.onMoment(to, 'voted')
        } else if (request.kind === 'append' && request.entries.length > 0) this.onMoment(to, 'answers')
        this.#carry(to, from, () => {
          hasResponse = true
          done(response)
        })
      })
    })
  }

  #carry (from: string, to: string, arrive: () => void): void {
    const { random, conditions: { latency, lost, doubled, late } } = this
    if (!this.isLinked(from, to) || random() < lost) return
    for (let copies = random() < doubled ? 2 : 1; copies > 0; copies--) {
      this.time.after(random() * (random() < late ? longestDelay : latency), arrive)
    }
  }
}
