/** Runs the Raft core under simulated faults, one seed at a time. */
import { parseArgs } from 'node:util'
import { errorText } from '../../../src/base/component.ts'
import { findBug, plantedBugs } from './simulator/planted.ts'
import { runSeed, seedTime, type Tally } from './simulator/scenario.ts'

const usage = `node test/runs/raft/simulate.ts [--seeds N] [--from SEED] [--planted]

Runs the Raft core on five simulated machines with a faulty network, disks and clocks, for one simulated minute per seed.
The safety properties are checked after every step. The same seed gives the same run.

  --seeds N    number of seeds (default 10000)
  --from SEED  first seed (default 1)
  --planted    inject ten known bugs into the core, one at a time, and report how many seeds it takes to find each`

const print = (line: string): boolean => process.stdout.write(`${line}\n`)

function simulate (from: number, seeds: number): boolean {
  const begin = process.cpuUsage()
  const sums = new Map<string, number>()
  let failed = 0
  for (let seed = from; seed < from + seeds; seed++) {
    try {
      const tally: Record<keyof Tally, number> = runSeed(seed)
      for (const [name, count] of Object.entries(tally)) sums.set(name, (sums.get(name) ?? 0) + count)
    } catch (error) {
      failed++
      print(
        `seed ${seed}: ${errorText(error)}; to reproduce: node test/runs/raft/simulate.ts --from ${seed} --seeds 1`
      )
    }
    if ((seed - from + 1) % 1000 === 0) print(`seeds ${from} to ${seed}: ${failed} failed`)
  }
  const { user, system } = process.cpuUsage(begin)
  print(Array.from(sums, ([name, sum]) => `${sum} ${name}`).join(', '))
  print(`${Math.round(seeds * seedTime * 1000 / (user + system))} times faster than real time on one core`)
  print(`${seeds - failed} seeds passed, ${failed} failed`)
  return failed === 0
}

async function findPlanted (seeds: number): Promise<boolean> {
  let count = 0
  for (const bug of plantedBugs) {
    const found = await findBug(bug, seeds)
    if (found !== undefined) count++
    print(`${bug.name}: ${found === undefined ? 'NOT FOUND' : `found after ${found.seed} seeds (${found.what})`}`)
  }
  print(`${count} of ${plantedBugs.length} found`)
  return count === plantedBugs.length
}

const { values } = parseArgs({
  options: {
    seeds: { type: 'string', default: '10000' },
    from: { type: 'string', default: '1' },
    planted: { type: 'boolean', default: false },
    help: { type: 'boolean', default: false }
  }
})
const [from, seeds] = [Number(values.from), Number(values.seeds)]
if (values.help || ![from, seeds].every((number) => Number.isSafeInteger(number) && number > 0)) {
  print(usage)
  process.exitCode = values.help ? 0 : 1
} else if (!(values.planted ? await findPlanted(seeds) : simulate(from, seeds))) process.exitCode = 1
