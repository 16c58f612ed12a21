/** Unmodified Go peers are audited and paid alongside pinswarm peers. */
import { expect, it, onTestFinished } from 'vitest'
import type { Report } from '../../../src/rewards/settle/report.ts'
import { has, needs } from '../../prerequisites.ts'
import { isWithin } from '../../rewards/lab/law.ts'
import { deleteBlocks, nextEpoch, rewardsAt, startCommunity } from '../../rewards/processes.ts'
import { type MemberSettings, pinnedAt, wait } from '../members.ts'

const owners: readonly MemberSettings[] = [
  { name: 'loser', side: 'ours', ipfs: 'helia' },
  { name: 'one', side: 'ours', ipfs: 'helia' },
  { name: 'two', side: 'ours', ipfs: 'helia' },
  { name: 'three', side: 'ours', ipfs: 'kubo' },
  { name: 'go1', side: 'go', ipfs: 'kubo' },
  { name: 'go2', side: 'go', ipfs: 'kubo' }
]
const absent = needs('go', 'kubo')

it.runIf(has('go', 'kubo'))(`a peer that deletes blocks earns less, and the other peers are paid in full${absent}`, {
  timeout: 600_000
}, async () => {
  const { member, members, size, close } = await startCommunity(owners, { slots: 32, slotSeconds: 3, deadlineMs: 5000 })
  onTestFinished(close)
  const [payer, loser] = [member('payer'), member('loser')]
  const lost = await deleteBlocks(loser, 20) / size
  const { epoch, lines, reportSha256 } = await nextEpoch(payer)

  const { text } = await rewardsAt(payer).file(epoch, 'report')
  const rows = (JSON.parse(text) as Report).days.flatMap((day) => day.rows[loser.id] ?? [])
  const total = (name: 'asked' | 'missed'): number => rows.reduce((sum, row) => sum + row[name], 0)
  process.stderr.write(`${await payer.ctl('rewards', 'report')}${total('missed')} of ${total('asked')} missed\n`)
  expect(rows).toHaveLength(3)
  expect(isWithin(total('missed'), total('asked'), lost, 1e-4)).toBe(true)
  expect(Number(lines.find(({ peer }) => peer === loser.id)?.amountMicro)).toBeLessThan(0.7 * size)
  expect(lines.filter(({ peer }) => peer !== loser.id)).toMatchObject(
    owners.slice(1).map(() => ({ amountMicro: String(size), why: 'paid in full' }))
  )
  for (const each of members) {
    expect(await pinnedAt(each)).toHaveLength(1)
    if (each.side === 'go') continue
    await expect.poll(async () => await rewardsAt(each).epoch(epoch), wait).toMatchObject({
      state: 'agreed',
      reportSha256
    })
    expect(await each.ctl('rewards', 'verify', String(epoch))).toContain('match the signed records')
  }
})
