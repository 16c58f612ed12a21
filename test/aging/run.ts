/** Ages a cluster, and compares its costs with those of a new cluster that has the same files. */
import { parseArgs } from 'node:util'
import { table } from '../../node/commands/ctl/format/table.ts'
import { withHarness } from '../bench/browser/tabs.ts'
import { Aging } from './aging.ts'
import { AgingCluster } from './cluster.ts'
import { expectCopies } from './copies.ts'
import { measureCosts } from './costs.ts'
import { schedule } from './faults.ts'
import { Users } from './users.ts'

const usage = `Usage: npm run test:aging -- [--years N] [--seed N] [--compare]

  --years N   the number of years (default: 10)
  --seed N    selects the files and the faults (default: 1)
  --compare   then measures the old cluster and a new one with the same files; needs Chromium

The logs of the servers are saved in test-results/aging.
`

const { values } = parseArgs({
  options: {
    years: { type: 'string', default: '10' },
    seed: { type: 'string', default: '1' },
    compare: { type: 'boolean', default: false },
    help: { type: 'boolean', default: false }
  }
})
const [years, seed] = [Number(values.years), Number(values.seed)]
if (values.help || ![years, seed].every((number) => Number.isInteger(number) && number > 0)) {
  process.stdout.write(usage)
  process.exit(values.help ? 0 : 2)
}

const aging = new Aging({ name: `seed-${seed}`, seed, months: schedule(years, seed) })
const fresh = new AgingCluster({ name: 'new', months: 0 })

async function compare (): Promise<void> {
  await withHarness(true, async (pages) => {
    const old = await measureCosts(aging.cluster, pages)
    await aging.cluster.stopAll()
    await fresh.create()
    const users = new Users(fresh, aging.choices)
    await users.copy(aging.users)
    await expectCopies(fresh, users)
    const rows = Array.from(await measureCosts(fresh, pages), ([label, figure]) => [
      label,
      ...[figure, old.get(label) ?? NaN].map((number) => String(Number(number.toFixed(2))))
    ])
    process.stdout.write(['\n', ...table(['MEAN OF THE SERVERS', 'NEW', 'OLD'], rows)].join(''))
  })
}

try {
  await aging.run()
  if (values.compare) await compare()
} finally {
  await Promise.all([aging.cluster.remove(), fresh.remove()])
}
