/** Runs the reconciler under simulated faults, one seed at a time. */
import { parseArgs } from 'node:util'
import { errorText } from '../../../src/base/component.ts'
import { describeArchive, runArchive } from './simulator/archive-scenario.ts'
import { describeNights, runNights } from './simulator/nights-scenario.ts'
import { runSeed } from './simulator/scenario.ts'

const usage = `node test/runs/repair/simulate.ts [--seeds N] [--from SEED] [--trace] [--archive PEERS | --sleep PEERS]

Runs the reconciler in simulated clusters with random faults and user changes, and checks its invariants.
The same seed gives the same run.

  --seeds N    the number of seeds (default 10000)
  --from SEED  the first seed (default 1)
  --trace      print every fault, write, fetch and unpin

With --archive, runs one seed of another scenario: an archive on disks of very different sizes, in which a fifth of the
peers are replaced within a month. --no-rebalance turns rebalancing off.

With --sleep, runs one seed of a community on equal disks, in which some peers are off for 8 hours each night while files
arrive. It fails if repair copies a file after that file's first night. It accepts --no-rebalance, and these options:

  --sleepers N  the number of peers that sleep (default: a third)
  --files N     the number of files at the start (default: 5 for each peer)
  --uploads N   the number of new files each day (default: 1 for every 2 peers)
  --nights N    the number of nights (default 7)
  --min N       the minimum number of copies; the maximum is 3 (default 2)
  --blind       let placement take every peer for steady, for comparison`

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
        `seed ${seed}: ${errorText(error)}; replay: node test/runs/repair/simulate.ts --from ${seed} --seeds 1 --trace`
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
    sleep: { type: 'string' },
    sleepers: { type: 'string' },
    files: { type: 'string' },
    uploads: { type: 'string' },
    nights: { type: 'string', default: '7' },
    min: { type: 'string', default: '2' },
    blind: { type: 'boolean', default: false },
    'no-rebalance': { type: 'boolean', default: false },
    help: { type: 'boolean', default: false }
  }
})
const [from, seeds] = [Number(values.from), Number(values.seeds)]
const peers = Number(values.sleep ?? 4)
const counts = {
  peers,
  sleepers: Number(values.sleepers ?? Math.round(peers / 3)),
  files: Number(values.files ?? 5 * peers),
  uploads: Number(values.uploads ?? Math.round(peers / 2)),
  nights: Number(values.nights),
  min: Number(values.min)
}
if (
  values.help
  || !Object.values(counts).every((number) => Number.isSafeInteger(number) && number >= 0)
  || ![from, seeds, Number(values.archive ?? 1)].every((number) => Number.isSafeInteger(number) && number > 0)
) {
  print(usage)
  process.exitCode = values.help ? 0 : 1
} else if (values.archive !== undefined) {
  print(
    describeArchive(await runArchive({ peers: Number(values.archive), seed: from, rebalance: !values['no-rebalance'] }))
  )
} else if (values.sleep !== undefined) {
  const nights = await runNights({
    ...counts,
    seed: from,
    rebalance: !values['no-rebalance'],
    knowsSleep: !values.blind
  })
  print(describeNights(nights))
  if (nights.some(({ repeated }) => repeated > 0)) process.exitCode = 1
} else if (!await simulate(from, seeds, values.trace)) process.exitCode = 1
