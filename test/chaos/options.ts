/** Command line of `npm run test:chaos`. */
import { availableParallelism } from 'node:os'
import { parseArgs } from 'node:util'
import { type Feature, features } from './content/simulation.ts'

export type Suite = 'sim' | 'processes' | 'content'

export interface ChaosOptions {
  /** Number of seeds per suite. */
  readonly seeds: Readonly<Record<Suite, number>>
  /** Number of seeds that run at once, per suite. */
  readonly jobs: Readonly<Record<Suite, number>>
  readonly suites: readonly Suite[]
  /** Runs only this seed. */
  readonly seed: number | undefined
  /** The first new seed to run. Seeds that failed earlier run before it. */
  readonly from: number
  /** Keeps starting new seeds until this many minutes have passed. */
  readonly minutes: number | undefined
  /** The features of the content suite. Undefined lets each seed draw its own. */
  readonly features: readonly Feature[] | undefined
  /** Prints the trace of each seed. */
  readonly trace: boolean
  /** Adds the seeds that fail to failed-seeds.json. */
  readonly record: boolean
}

export const usage =
  `npm run test:chaos -- [--seeds 200] [--processes 20] [--seed N] [--from N] [--only sim|processes|content] [--features A,B] [--minutes M] [--jobs N] [--no-record] [--trace]`

export function readOptions (args: readonly string[]): ChaosOptions {
  const { values } = parseArgs({
    args: [...args],
    options: {
      seeds: { type: 'string' },
      processes: { type: 'string' },
      seed: { type: 'string' },
      from: { type: 'string' },
      only: { type: 'string' },
      features: { type: 'string' },
      minutes: { type: 'string' },
      jobs: { type: 'string' },
      'no-record': { type: 'boolean' },
      trace: { type: 'boolean' }
    }
  })
  const { only } = values
  if (only !== undefined && only !== 'sim' && only !== 'processes' && only !== 'content') {
    throw new Error(`--only ${only}: expected sim, processes or content`)
  }
  if (values.features !== undefined && only !== 'content') throw new Error('--features needs --only content')
  const seeds = whole('seeds', values.seeds) ?? 200
  const jobs = whole('jobs', values.jobs)
  if (jobs === 0) throw new Error('--jobs 0: expected at least 1')
  const simulations = jobs ?? availableParallelism()
  return {
    seeds: { sim: seeds, content: seeds, processes: whole('processes', values.processes) ?? 20 },
    jobs: { sim: simulations, content: simulations, processes: jobs ?? 1 },
    suites: only === undefined ? ['sim', 'processes'] : [only],
    seed: whole('seed', values.seed),
    from: whole('from', values.from) ?? 1,
    minutes: whole('minutes', values.minutes),
    features: values.features?.split(',').filter((name) => name !== '').map(featureOf),
    trace: values.trace ?? false,
    record: values['no-record'] !== true
  }
}

function featureOf (name: string): Feature {
  const feature = features.find((each) => each === name)
  if (feature === undefined) throw new Error(`--features ${name}: expected some of ${features.join(', ')}`)
  return feature
}

function whole (name: string, text: string | undefined): number | undefined {
  if (text === undefined) return undefined
  const value = Number(text)
  if (!Number.isSafeInteger(value) || value < 0) throw new Error(`--${name} ${text}: expected a non-negative integer`)
  return value
}
