/** Unmodified Go peers are audited and paid alongside pinswarm peers. */
import { expect, it, onTestFinished } from 'vitest'
import { has, needs } from '../../prerequisites.ts'
import {
  deleteBlocks,
  nextEpoch,
  rewardsAt,
  startCommunity,
  withBlockFiles
} from '../../src/features/rewards/processes.ts'
import { type MemberSettings, pinnedAt, wait } from '../members.ts'

const owners: readonly MemberSettings[] = [
  { name: 'loser', side: 'ours', ipfs: 'helia', env: withBlockFiles },
  { name: 'one', side: 'ours', ipfs: 'helia' },
  { name: 'two', side: 'ours', ipfs: 'helia' },
  { name: 'three', side: 'ours', ipfs: 'kubo' },
  { name: 'go1', side: 'go', ipfs: 'kubo' },
  { name: 'go2', side: 'go', ipfs: 'kubo' }
]
const absent = needs('go', 'kubo')

it.runIf(has('go', 'kubo'))(
  `a peer that loses blocks repairs them after an audit, and all peers are paid in full${absent}`,
  {
    timeout: 600_000
  },
  async () => {
    const { member, members, size, close } = await startCommunity(owners, {
      slots: 32,
      slotSeconds: 3,
      deadlineMs: 5000
    })
    onTestFinished(close)
    const [payer, loser] = [member('payer'), member('loser')]
    await deleteBlocks(loser, 20)
    await expect.poll(loser.log, { timeout: 240_000 }).toMatch(/failed an audit[^]*repaired pin/)
    const { epoch, lines, reportSha256 } = await nextEpoch(payer)
    expect(lines).toMatchObject(owners.map(() => ({ amountMicro: String(size), why: 'paid in full' })))
    for (const each of members) {
      expect(await pinnedAt(each)).toHaveLength(1)
      if (each.side === 'go') continue
      await expect.poll(async () => await rewardsAt(each).rewardsEpoch({ epoch }), wait).toMatchObject({
        state: 'agreed',
        reportSha256
      })
      expect(await each.ctl('rewards', 'verify', String(epoch))).toContain('match the signed records')
    }
  }
)
