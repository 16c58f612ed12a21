/** Tests the Rewards view on two peers: one that pays rewards and one that earns them. */
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { writeAtomic } from '../../../node/system/files.ts'
import { clientOf } from '../../../src/api/client/client-of.ts'
import { JsonClient } from '../../../src/api/client/json-client.ts'
import { statementsApi } from '../../../src/api/definitions/statements.ts'
import { createPeerProcess } from '../../processes.ts'
import { eventually } from '../../runs/raft/processes.ts'
import { addFor, foundPair, rewardsAt } from '../../src/features/rewards/processes.ts'
import { errorsOf, expectAccessible, expectInside } from '../support/dashboard.ts'
import { expect, test } from '../support/fixtures.ts'

test("the paying peer admits a storage peer, and that peer's owner can see and verify the payout", async ({ page }) => {
  const create = async (name: string) => await createPeerProcess({ name, secret: '18'.repeat(32), ipfs: 'helia' })
  const [payer, owner] = [await create('payer'), await create('attic')]
  try {
    const errors = errorsOf(page)
    const id = await foundPair(payer, owner, 'iban:DE89370400440532013000')
    const size = await addFor(payer, [])
    await page.goto(`${payer.base}/webui/`)
    await page.getByRole('link', { name: 'Rewards' }).click()
    const panels = page.getByRole('main').getByRole('heading', { level: 2 })
    await expect(panels.first()).toHaveText('Applicants (1)')
    await page.getByRole('checkbox', { name: /attic: iban:DE89/ }).check()
    await page.getByRole('button', { name: 'Admit' }).click()
    await page.getByRole('dialog').getByRole('button', { name: 'Admit' }).click()
    await expect(page.getByRole('row', { name: /attic.*admitted/ })).toBeVisible()

    const { epoch } = await eventually(async () =>
      (await rewardsAt(owner).rewardsPeer({ peer: id })).epochs.find(({ why }) => why === 'paid in full') ?? false
    )
    await page.setViewportSize({ width: 390, height: 800 })
    await page.goto(`${owner.base}/webui/#/rewards`)
    await page.getByRole('button', { name: 'Audit this machine now' }).click()
    await expect(page.getByText(/byte \d+ of .* This audit does not affect payouts/)).toBeVisible()
    await expectInside(page)
    await expectAccessible(page)
    // Only the main area scrolls, although its tables have absolutely positioned captions.
    expect(await page.evaluate(() => document.documentElement.scrollHeight - innerHeight)).toBe(0)
    await page.getByRole('row', { name: new RegExp(`^Epoch ${epoch} .*EUR paid in full`) }).getByRole('link').click()
    const recompute = page.getByRole('button', { name: 'Verify in this browser' })
    await recompute.click()
    await expect(page.getByText('Verified: the report matches 4 signed records')).toBeVisible()
    await expectInside(page)
    const download = page.waitForEvent('download')
    await page.getByRole('button', { name: 'Export payouts' }).click()
    expect(await readFile(await (await download).path(), 'utf8')).toContain(`,EUR,${size}\n`)

    const shown = await rewardsAt(owner).rewardsEpoch({ epoch })
    const json = { ...shown, lines: shown.lines.map((line) => ({ ...line, amountMicro: '1' })) }
    await page.route(`${owner.base}/rewards/epochs/${epoch}`, async (route) => await route.fulfill({ json }))
    await page.reload()
    await recompute.click()
    await expect(page.getByText('the values that the machine reports do not match the signed records')).toBeVisible()

    const file = join(payer.folder, 'rewards.json')
    const terms = JSON.parse(await readFile(file, 'utf8')) as object
    await writeAtomic(file, JSON.stringify({ ...terms, rules: 2, statements: { minimumMicro: 5e6 } }), 0o644)
    await eventually(async () =>
      (await clientOf(statementsApi, new JsonClient({ url: owner.base })).rewardsStatements()).terms ?? false
    )
    await page.goto(`${owner.base}/webui/#/rewards`)
    await expect(panels.first()).toHaveText('Payments')
    await expect(page.getByText(/With the statement for \d{4}-\d\d/)).toBeVisible()
    await expectInside(page)
    await page.goto(`${payer.base}/webui/#/rewards`)
    await expect(page.getByText('The minimum payout is 5.00 EUR')).toBeVisible()
    await expectAccessible(page)
    expect(errors).toEqual([])
  } finally {
    for (const peer of [payer, owner]) await peer.stop('SIGKILL').then(peer.remove)
  }
})
