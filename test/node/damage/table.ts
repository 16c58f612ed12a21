/** Turns rows of the fault table into tests. Each kind of cluster is prepared once for each test file. */
import { mkdtempSync } from 'node:fs'
import { rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, describe, it } from 'vitest'
import { Semaphore } from '../../../src/base/async/semaphore.ts'
import { has, needs } from '../../prerequisites.ts'
import { runCell } from './cell.ts'
import { Cluster, type Setup, type Topology } from './cluster.ts'
import { type Fault, faults } from './faults.ts'
import { type Outcome, outcomeOf, type Part } from './outcomes.ts'
import { parts } from './parts.ts'
import { prepare, type Prepared } from './prepare.ts'

const seed = Number(process.env['FAULT_SEED'] ?? 1)
/** A cell mostly waits for timers, so several share a core. */
const concurrency = 8
/** The time limit of a cell includes the wait for its turn, so it must cover the whole table. In ms. */
const tableTimeout = 900_000

export function testTable (topology: Topology, isSelected: (part: Part) => boolean): void {
  const folder = mkdtempSync(join(tmpdir(), 'pinswarm-damage-'))
  const clusters = new Map<Setup, Promise<Prepared>>()
  const turns = new Semaphore(concurrency)
  const [canFreeze, suffix] = [has('chattr'), needs('chattr')]
  afterAll(async () => await rm(folder, { recursive: true }))

  async function run (part: Pick<Part, 'setup' | 'paths' | 'flip'>, fault: Fault | 'none', outcome: Outcome) {
    const { setup = 'packs' } = part
    const preparing = clusters.get(setup) ?? prepare(join(folder, setup), setup, topology)
    clusters.set(setup, preparing)
    const prepared = await preparing
    await turns.acquire()
    try {
      const cluster = await Cluster.at(mkdtempSync(join(folder, 'cell-')), setup, topology)
      await runCell({ cluster, prepared, part, outcome, seed }, fault)
    } finally {
      turns.release()
    }
  }

  describe.concurrent(topology === 'lone' ? 'a lone server' : 'a pair', { timeout: tableTimeout }, () => {
    const rows = parts.filter(isSelected)
    // These come first, so that all clusters are prepared at the same time.
    for (const setup of new Set(rows.map((part) => part.setup ?? 'packs'))) {
      it(`${setup}: no fault`, async () => await run({ setup, paths: [] }, 'none', {}))
    }
    for (const part of rows) {
      for (const fault of faults) {
        const outcome = outcomeOf(part[fault], topology)
        if (typeof outcome === 'string') continue
        const isFrozen = fault === 'unwritable'
        it.runIf(canFreeze || !isFrozen)(
          `${part.name}: ${fault}${isFrozen ? suffix : ''}`,
          async () => await run(part, fault, outcome)
        )
      }
    }
  })
}
