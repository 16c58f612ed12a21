/** Derives a cluster's size, settings and initial network conditions from a seed. */
import type { CrdtConsensusOptions } from '../../../src/pinset/consensus/crdt/crdt-consensus.ts'
import { seededRandom } from '../../doubles/random.ts'

/** A seeded source of random choices. */
export class RandomSource {
  readonly number: () => number

  constructor (seed: number) {
    this.number = seededRandom(seed)
  }

  /** Returns an integer from 0 up to but excluding `limit`. */
  below (limit: number): number {
    return Math.floor(this.number() * limit)
  }
  between (least: number, most: number): number {
    return least + this.below(most - least + 1)
  }
  chance (share: number): boolean {
    return this.number() < share
  }

  of<T> (choices: readonly T[]): T {
    const choice = choices[this.below(choices.length)]
    if (choice === undefined) throw new Error('cannot choose from an empty list')
    return choice
  }

  /** Picks a name with a probability proportional to its weight. */
  weighted<T extends string> (...choices: ReadonlyArray<readonly [name: T, weight: number]>): T {
    let left = this.number() * choices.reduce((sum, [, weight]) => sum + weight, 0)
    for (const [name, weight] of choices) {
      left -= weight
      if (left < 0) return name
    }
    throw new Error('cannot choose from an empty list')
  }
}

/** The current network conditions, which change during a run. */
export interface NetworkConditions {
  latency: readonly [number, number]
  loss: number
  duplicate: number
  chunkSize: readonly [number, number]
}

export const idealConditions = (): NetworkConditions => ({
  latency: [0, 0],
  loss: 0,
  duplicate: 0,
  chunkSize: [65_536, 65_536]
})

export const drawConditions = (dice: RandomSource): NetworkConditions => ({
  latency: dice.of([[0, 0], [1, 20], [5, 400], [50, 3_000]] as const),
  loss: dice.of([0, 0, 0.1, 0.5, 1]),
  duplicate: dice.of([0, 0.3]),
  chunkSize: dice.of([[65_536, 65_536], [1, 50], [100, 5_000]] as const)
})

export interface Scenario {
  readonly members: number
  readonly steps: number
  /** Number of CIDs that all peers write concurrently. */
  readonly cids: number
  /** If true, peers fsync each delta that they write. */
  readonly sync: boolean
  readonly crdtOf: (number: number) => CrdtConsensusOptions
  readonly text: string
}

export function drawScenario (dice: RandomSource): Scenario {
  const members = dice.between(3, 5)
  const sync = dice.chance(0.6)
  const batching = Array.from(
    { length: members },
    () => dice.chance(0.2) ? { maxBatchSize: dice.of([2, 10, 1000]), maxBatchAge: dice.of([500, 5_000]) } : undefined
  )
  const hasLowLimits = dice.chance(0.3)
  const steps = dice.between(30, 80)
  const cids = dice.of([1, 3, 8, 20])
  return {
    members,
    steps,
    cids,
    sync,
    crdtOf: (number) => ({
      sync,
      batching: batching[number - 1],
      ...hasLowLimits ? { fetching: { parallelFetches: 3, maxWaitingBlocks: 5 }, bulk: { groupBlocks: 7 } } : {}
    }),
    text: `${members} peers, ${steps} steps, ${cids} CIDs${sync ? ', fsync' : ''}${
      batching.some((one) => one !== undefined) ? ', batching' : ''
    }${hasLowLimits ? ', low fetch limits' : ''}`
  }
}
