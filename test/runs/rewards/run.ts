/** `npm run lab:cheats [-- --seeds 100] [--simulated]`: measures each cheat's pay and daily detection rate. */
import { parseArgs } from 'node:util'
import type { Report } from '../../../src/features/rewards/settle/report.ts'
import {
  deleteBlocks,
  nextEpoch,
  rewardsAt,
  startCommunity,
  withBlockFiles
} from '../../src/features/rewards/processes.ts'
import { cheats, decliningLate, losing, measure } from './cheats.ts'
import { expectedPay, isWithin } from './law.ts'

const { values } = parseArgs({
  options: { seeds: { type: 'string', default: '100' }, simulated: { type: 'boolean', default: false } }
})
const losses = [1, 5, 10, 50]
const risk = 0.001

const percent = (share: number): string => `${(100 * share).toFixed(1)} %`
const row = (name: string, ...cells: readonly string[]): void =>
  console.log(name.padEnd(42) + cells.map((cell) => cell.padStart(12)).join(''))

function result (
  name: string,
  [hits, trials, chance]: readonly [number, number, number],
  pay: number,
  predicted: number
): void {
  const isExpected = isWithin(hits, trials, chance, risk)
  if (!isExpected) process.exitCode = 1
  row(name, `${hits}/${trials}`, percent(chance), percent(pay), percent(predicted), ...isExpected ? [] : ['OUTSIDE'])
}

async function simulated (): Promise<void> {
  row('Simulated peers, one day per seed', 'detected', 'predicted', 'pay', 'predicted')
  for (const cheat of [...losses.map(losing), ...cheats, decliningLate]) {
    const seeds = cheats.includes(cheat) ? 3 : Number(values.seeds)
    let [seen, pay] = [0, 0]
    for (let seed = 1; seed <= seeds; seed++) {
      const day = await measure(cheat, 1, seed)
      seen += day.seen
      pay += day.pay / seeds
    }
    result(cheat.name, [seen, seeds, cheat.predicted.seen], pay, cheat.predicted.pay)
  }
}

async function real (): Promise<void> {
  row('Real processes, one epoch of 64 s', 'failed', 'predicted', 'pay', 'predicted')
  const levels = new Map([0, ...losses, 100].map((level) => [`deletes-${level}-of-100-blocks`, level]))
  const names = [...levels.keys(), 'is-killed']
  const { member, size, close } = await startCommunity(
    names.map((name) => ({ name, side: 'ours', ipfs: 'helia', env: withBlockFiles })),
    {
      slots: 32,
      slotSeconds: 2
    },
    undefined,
    false
  )
  try {
    const lost = new Map<string, number>()
    for (const [name, level] of levels) lost.set(name, await deleteBlocks(member(name), level) / size)
    await member('is-killed').stop('SIGKILL')
    const { epoch, lines } = await nextEpoch(member('payer'))
    const { days } = JSON.parse(
      (await rewardsAt(member('payer')).rewardsFile({ epoch, format: 'report' })).text
    ) as Report
    for (const name of names) {
      const [{ id }, share] = [member(name), lost.get(name) ?? 1]
      const rows = days.flatMap((day) => day.rows[id] ?? [])
      const failed = rows.reduce((sum, { missed, late, absent }) => sum + missed + late + absent, 0)
      const trials = rows.reduce((sum, { asked, absent }) => sum + asked + absent, 0)
      result(
        name.replaceAll('-', ' '),
        [failed, trials, share],
        Number(lines.find(({ peer }) => peer === id)?.amountMicro) / size,
        expectedPay(share, 32)
      )
    }
  } finally {
    await close()
  }
}

// Keep the process alive, because simulated time uses no real timers.
const alive = setInterval(() => {}, 1000)
console.log(`Three auditors send 32 challenges each. Pay is relative to an honest peer that stores the same data.
OUTSIDE marks a count outside the binomial interval of ${percent(1 - risk)}.\n`)
await simulated()
console.log()
if (!values.simulated) await real()
clearInterval(alive)
