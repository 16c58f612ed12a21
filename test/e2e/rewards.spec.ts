/** Tests the Rewards view on two peers: one that pays rewards and one that earns them. */
import { readFile } from 'node:fs/promises'
import { createPeerProcess } from '../processes.ts'
import { eventually } from '../raft/processes.ts'
import { addFor, foundPair, rewardsAt } from '../rewards/processes.ts'
import { errorsOf, expectAccessible, expectInside } from './support/dashboard.ts'
import { expect, test } from './support/fixtures.ts'

test("the paying peer admits a storage peer, and that peer's owner can see and verify the payout", async ({ page }) => {
  const create = async (name: string) => await createPeerProcess({ name, secret: '18'.repeat(32), ipfs: 'helia' })
  const [payer, owner] = [await create('payer'), await create('attic')]
  try {
    const errors = errorsOf(page)
    const id = await foundPair(payer, owner, 'iban:DE89370400440532013000')
    const size = await addFor(payer, [])
    await page.goto(`${payer.base}/webui/`)
    await page.getByRole('link', { name: 'Rewards' }).click()
    await page.getByRole('row', { name: /attic iban:DE89/ }).getByRole('button', { name: 'Admit' }).click()
    await page.getByRole('dialog').getByRole('button', { name: 'Admit' }).click()
    await expect(page.getByRole('row', { name: /attic.*admitted/ })).toBeVisible()

    const { epoch } = await eventually(async () =>
      (await rewardsAt(owner).peer(id)).epochs.find(({ why }) => why === 'paid in full') ?? false
    )
    await page.setViewportSize({ width: 390, height: 800 })
    await page.goto(`${owner.base}/webui/#/rewards`)
    await page.getByRole('button', { name: 'Audit this peer now' }).click()
    await expect(page.getByText(/byte \d+ of .* This audit does not affect payouts/)).toBeVisible()
    await expectInside(page)
    await expectAccessible(page)
    await page.getByRole('row', { name: new RegExp(`^Epoch ${epoch} .*EUR paid in full`) }).getByRole('link').click()
    const recompute = page.getByRole('button', { name: 'Verify in this browser' })
    await recompute.click()
    await expect(page.getByText('Verified: the report matches 4 signed records')).toBeVisible()
    await expectInside(page)
    const download = page.waitForEvent('download')
    await page.getByRole('button', { name: 'Export payouts' }).click()
    expect(await readFile(await (await download).path(), 'utf8')).toContain(`,EUR,${size}\n`)

    const shown = await rewardsAt(owner).epoch(epoch)
    const json = { ...shown, lines: shown.lines.map((line) => ({ ...line, amountMicro: '1' })) }
    await page.route(`${owner.base}/rewards/epochs/${epoch}`, async (route) => await route.fulfill({ json }))
    await page.reload()
    await recompute.click()
    await expect(page.getByText('the values that the peer reports do not match the signed records')).toBeVisible()
    expect(errors).toEqual([])
  } finally {
    for (const peer of [payer, owner]) await peer.stop('SIGKILL').then(peer.remove)
  }
})
