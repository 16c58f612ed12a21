/** Known bugs of Raft implementations. Each is injected into a build of the simulator, which must then detect it. */
import { build } from 'esbuild'
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import type { runSeed } from './scenario.ts'

export interface PlantedBug {
  readonly name: string
  /**
   * The edit that injects the bug: a file of the Raft core, a string that occurs in it exactly once, and the
   * replacement.
   */
  readonly change: readonly [file: string, right: string, wrong: string]
}

export const plantedBugs: readonly PlantedBug[] = [
  { name: 'the vote is not persisted', change: ['raft', 'votedFor: state.votedFor', 'votedFor: undefined'] },
  {
    name: 'an entry of an earlier term is committed by counting replicas',
    change: ['leader', 'if (index >= this.#first) log', 'log']
  },
  { name: 'a stale leader serves a read', change: ['leader', '({ confirmed }) => confirmed', '() => number'] },
  { name: 'two voters change at once', change: ['leader', 'log.configuration.index <= log.commit && ', ''] },
  {
    name: 'a snapshot truncates the committed entries after it',
    change: ['log', 'snapshot.index > this.#commit && !this.has(snapshot)', 'true']
  },
  {
    name: 'the commit index sent to a Go follower is not capped',
    change: ['replication', 'Math.min(log.commit, index + entries.length)', 'log.commit']
  },
  {
    name: 'entries are acknowledged before they are persisted',
    change: ['raft', 'if (isHeartbeat(request) || request.kind', "if (request.kind === 'append' || request.kind"]
  },
  {
    name: 'the longer log wins a vote regardless of its term',
    change: [
      'raft',
      'last.term > own.term || (last.term === own.term && last.index >= own.index)',
      'last.index >= own.index'
    ]
  },
  {
    name: 'the term of the previous entry is not compared',
    change: ['raft', '!log.has(previous)', 'previous.index > log.last.index']
  },
  {
    name: 'a leader counts its own entries before they are persisted',
    change: ['leader', 'this.#ofMajority(log.durable,', 'this.#ofMajority(log.last.index,']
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
        bundler.onLoad({ filter: new RegExp(`core.${file}\\.ts$`) }, async ({ path }) => {
          const parts = (await readFile(path, 'utf8')).split(right)
          if (parts.length !== 2) throw new Error(`"${name}" no longer applies to ${file}.ts`)
          return { contents: parts.join(wrong), loader: 'ts' }
        })
      }
    }]
  })
  const url = `data:text/javascript;base64,${Buffer.from(output?.text ?? '').toString('base64')}`
  return (await import(url) as { runSeed: typeof runSeed }).runSeed
}

/** Returns the first seed that violates a safety property. Liveness violations do not count. */
export async function findBug (
  bug: PlantedBug,
  seeds: number
): Promise<{ readonly seed: number, readonly what: string } | undefined> {
  const run = await buildWith(bug)
  for (let seed = 1; seed <= seeds; seed++) {
    try {
      run(seed)
    } catch (error) {
      if (!(error instanceof Error) || error.name !== 'Violation') throw new Error(`seed ${seed}: ${String(error)}`)
      if (!error.message.startsWith('liveness')) return { seed, what: error.message }
    }
  }
  return undefined
}
