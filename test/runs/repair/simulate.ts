/** Runs the reconciler under simulated faults, one seed at a time. */
import { parseArgs } from 'node:util'
import { errorText } from '../../../src/base/component.ts'
import { describeArchive, runArchive } from './simulator/archive-scenario.ts'
import { runSeed } from './simulator/scenario.ts'

const usage =
  `npx node test/runs/repair/simulate.ts [--seeds N] [--from SEED] [--trace] [--archive PEERS [--no-rebalance]]

Runs the reconciler in simulated clusters with random faults and user changes, and checks its invariants.
The same seed gives the same run.

  --seeds N    the number of seeds (default 10000)
  --from SEED  the first seed (default 1)
  --trace      print every fault, write, fetch and unpin

With --archive, runs one seed of another scenario: an archive on disks of very different sizes, in which a fifth of the
peers are replaced within a month. --no-rebalance turns rebalancing off.`

const print = (line: string): void => void process.stdout.write(`${line}\n`)

async function simulate (from: number, seeds: number, trace: boolean): Promise<boolean> {
  const sums = new Map<string, number>()
  let failed = 0
  for (let seed = from; seed < from + seeds; seed++) {
    try {
      const tally = await runSeed(seed, trace ? print : undefined)
      for (const [name, count] of Object.entries(tally)) sums.set(name, (sums.get(name) ?? 0) + count)
    } catch (error) {
      failed++
      print(
        `seed ${seed}: ${
          errorText(error)
        }; replay: npx node test/runs/repair/simulate.ts --from ${seed} --seeds 1 --trace`
      )
    }
    if ((seed - from + 1) % 1000 === 0) print(`seeds ${from} to ${seed}: ${failed} failed`)
  }
  for (const name of [...sums.keys()].sort()) print(`${String(sums.get(name)).padStart(9)} ${name}`)
  const { user, system } = process.cpuUsage()
  print(`${seeds - failed} seeds passed, ${failed} failed, in ${Math.round((user + system) / 1e6)} s of CPU time`)
  return failed === 0
}

const { values } = parseArgs({
  options: {
    seeds: { type: 'string', default: '10000' },
    from: { type: 'string', default: '1' },
    trace: { type: 'boolean', default: false },
    archive: { type: 'string' },
    'no-rebalance': { type: 'boolean', default: false },
    help: { type: 'boolean', default: false }
  }
})
const [from, seeds] = [Number(values.from), Number(values.seeds)]
if (
  values.help
  || ![from, seeds, Number(values.archive ?? 1)].every((number) => Number.isSafeInteger(number) && number > 0)
) {
  print(usage)
  process.exitCode = values.help ? 0 : 1
} else if (values.archive !== undefined) {
  print(
    describeArchive(await runArchive({ peers: Number(values.archive), seed: from, rebalance: !values['no-rebalance'] }))
  )
} else if (!await simulate(from, seeds, values.trace)) process.exitCode = 1
