/** Known mistakes in replication. Each is injected into a build of the simulator, which must then detect it. */
import { build } from 'esbuild'
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import type { runSeed } from './scenario.ts'

export interface PlantedBug {
  readonly name: string
  /** The invariant that the mistake breaks. */
  readonly invariant: number
  /** A file, a string that occurs in it exactly once, and its replacement. */
  readonly change: readonly [file: string, right: string, wrong: string]
}

export const plantedBugs: readonly PlantedBug[] = [
  {
    name: 'a holder is removed before its replacement is confirmed',
    invariant: 2,
    change: ['plan', 'if (safe.length < min) return undefined', 'if (safe.length === 0) return undefined']
  },
  {
    name: 'a holder with an outdated pin confirms a replica',
    invariant: 2,
    change: ['status-log', 'else if (isSameVersion(status, pin))', 'else if (true)']
  },
  {
    name: 'a trim ignores failure domains',
    invariant: 2,
    change: ['plan', 'preferring(holders, shares(domainOf))', 'holders']
  },
  {
    name: 'a former holder unpins its copy without retention',
    invariant: 3,
    change: ['world', 'confirming.length >= Math.max(1, pin.replication_factor_min)', 'true']
  },
  {
    name: 'an overwritten edit is not restored',
    invariant: 4,
    change: ['conflicts', 'optionsOf(edit) === optionsOf(winner.pin)', 'true']
  },
  {
    name: 'a pin is repaired without a source',
    invariant: 5,
    change: ['plan', '!hasSource && !lacksSpace', 'false']
  },
  {
    name: 'a failed holder counts as a replica',
    invariant: 6,
    change: [
      'plan',
      "!draining && state !== 'failed' && state !== 'unreachable'",
      "!draining && state !== 'unreachable'"
    ]
  }
]

async function buildWith ({ name, change: [file, right, wrong] }: PlantedBug): Promise<typeof runSeed> {
  const { outputFiles: [output] } = await build({
    entryPoints: [join(import.meta.dirname, 'scenario.ts')],
    bundle: true,
    format: 'esm',
    write: false,
    plugins: [{
      name: 'planted bug',
      setup: (bundler) => {
        bundler.onLoad({ filter: new RegExp(`(consensus|reconciler|simulator).${file}\\.ts$`) }, async ({ path }) => {
          const parts = (await readFile(path, 'utf8')).split(right)
          if (parts.length !== 2) throw new Error(`"${name}" no longer fits ${file}.ts`)
          return { contents: parts.join(wrong), loader: 'ts' }
        })
      }
    }]
  })
  const url = `data:text/javascript;base64,${Buffer.from(output?.text ?? '').toString('base64')}`
  return (await import(url) as { runSeed: typeof runSeed }).runSeed
}

/** Returns the first seed with which the mistake breaks its invariant. */
export async function findBug (bug: PlantedBug, seeds: number): Promise<number | undefined> {
  const run = await buildWith(bug)
  for (let seed = 1; seed <= seeds; seed++) {
    try {
      await run(seed)
    } catch (error) {
      if (!(error instanceof Error) || error.name !== 'Violation') throw new Error(`seed ${seed}: ${String(error)}`)
      if (error.message.startsWith(`invariant ${bug.invariant}:`)) return seed
    }
  }
  return undefined
}
