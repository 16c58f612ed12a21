/** Browser tests of the Overview, Settings and Invite views, with a remote peer and with a peer in the tab. */
import type { Locator, Page } from '@playwright/test'
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { testPeer } from '../../contract/values.ts'
import { freePort } from '../../ports.ts'
import { idOf } from '../../processes.ts'
import { addFile, errorsOf, expectAccessible, goTo, isLive, machineOf, textFile } from '../support/dashboard.ts'
import { expect, test } from '../support/fixtures.ts'

const panel = (page: Page, title: string): Locator =>
  page.locator('section.panel').filter({ has: page.getByRole('heading', { level: 2, name: title, exact: true }) })
/** Returns the value for `name` in a definition list. */
const definitionOf = (within: Locator, name: string): Locator =>
  within.locator('dl.facts > div').filter({ has: within.page().getByText(name, { exact: true }) }).locator('dd')

test('invites a tab by link, lists it as a peer, and lets it leave the cluster', async ({ page, browser, cluster }) => {
  // The many accessibility checks take minutes on a busy machine.
  test.slow()
  const errors = errorsOf(page)
  // A server that knows of another one creates no member list, so its links contain the secret.
  const node = await cluster.peer('node', {
    env: { CLUSTER_PEERADDRESSES: `/ip4/127.0.0.1/tcp/${await freePort()}/p2p/${testPeer(1).toString()}` }
  })
  await page.goto(`${node.base}/webui/`)
  await addFile(page, textFile('shared.txt', 'shared'))
  await goTo(page, 'Overview')
  await expect(page.getByRole('heading', { name: 'Only one machine stores your files' })).toBeVisible()

  await page.getByRole('button', { name: 'Invite' }).click()
  const dialog = page.getByRole('dialog', { name: 'Invite to this cluster' })
  const shown = dialog.getByTestId('join-link')
  // The dialog offers the cluster secret only if the page has the invite token, because a request without it could come
  // from any local program or through a proxy.
  await expect(dialog.getByText('pinswarm invite')).toBeVisible()
  await expect(dialog.getByText('Treat it like a password')).toBeHidden()
  await expect(dialog.getByLabel('Include the secret in the link')).toBeHidden()
  await expectAccessible(page)
  await page.keyboard.press('Escape')

  // The token URL that `npm start` prints works when pasted into an open page, and survives a reload.
  const token = (await readFile(join(node.folder, 'invite.token'), 'utf8')).trim()
  await page.goto(`${node.base}/webui/#token=${token}`)
  await expect(page).toHaveURL(`${node.base}/webui/#/overview`)
  await page.reload()
  await page.getByRole('button', { name: 'Invite' }).click()
  await expect(dialog.getByText('Treat it like a password')).toBeVisible()
  await expect(dialog.getByText('only on the machine that runs pinswarm')).toBeVisible()
  await expectAccessible(page)
  const link = await shown.textContent() ?? ''
  expect(link).toContain(`${node.base}/webui/#join=`)
  // No phone could open this link.
  await expect(dialog.getByRole('img', { name: 'The join link as a QR code' })).toHaveCount(0)
  expect(Buffer.from(link.split('join=')[1] ?? '', 'base64url').toString()).toContain(cluster.secret)
  await dialog.getByLabel('Include the secret in the link').uncheck()
  await expect(dialog.getByText('does not contain the secret')).toBeVisible()
  expect(Buffer.from((await shown.textContent() ?? '').split('join=')[1] ?? '', 'base64url').toString()).not.toContain(
    cluster.secret
  )
  await page.keyboard.press('Escape')
  await expect(dialog).toBeHidden()

  const context = await browser.newContext({ viewport: { width: 360, height: 740 }, colorScheme: 'dark' })
  const tab = await context.newPage()
  await tab.goto(link)
  await tab.getByRole('button', { name: 'Join' }).click()
  await isLive(tab)
  for (const each of [page, tab]) {
    await goTo(each, 'Overview')
    await expect(each.getByRole('heading', { level: 1 })).toContainText('has only one copy')
    await expect(machineOf(each, 'A browser tab')).toBeVisible()
    await each.getByText('Technical details').click()
    await expect(each.getByRole('img', { name: '2 machines, 1 connection' })).toBeVisible()
    await expect(each.locator('.network-node.tab rect')).toHaveCount(1)
    await expect(definitionOf(panel(each, 'Pinset on this machine'), 'Pins')).toHaveText('1')
    await expect(panel(each, 'Versions and addresses')).toContainText((await idOf(node)).id.slice(-8))
    await expectAccessible(each)
  }
  await expect(machineOf(page, 'node')).toContainText('this one')
  await expect(machineOf(tab, 'node')).not.toContainText('this one')

  // An invitation created in a tab contains the addresses that the tab used to join. It never contains the secret.
  await tab.getByRole('button', { name: 'Invite' }).click()
  await expect(tab.getByText('Recipients must enter it to join')).toBeVisible()
  const forwarded = Buffer.from(
    (await tab.getByTestId('join-link').textContent() ?? '').split('join=')[1] ?? '',
    'base64url'
  ).toString()
  expect(forwarded).toContain('/ws')
  expect(forwarded).not.toContain(cluster.secret)
  await expectAccessible(tab)
  await tab.keyboard.press('Escape')

  await goTo(tab, 'Settings')
  await expect(definitionOf(panel(tab, 'About this machine'), 'This tab')).toHaveText('pinswarm runs in this tab')
  await expectAccessible(tab)
  await tab.getByRole('button', { name: 'Leave the cluster' }).click()
  await expectAccessible(tab)
  await tab.getByRole('dialog').getByRole('button', { name: 'Leave and delete' }).click()
  await expect(tab.getByLabel('REST API URL')).toBeVisible()
  expect(await tab.evaluate(async () => (await indexedDB.databases()).map(({ name }) => name))).toEqual([])
  await context.close()
  expect(errors).toEqual([])
})

test('persists the theme and returns to the connect screen after logout', async ({ page, cluster }) => {
  const node = await cluster.peer('node')
  await page.emulateMedia({ colorScheme: 'light' })
  await page.goto(`${node.base}/webui/#/settings`)
  await isLive(page)
  const color = async (): Promise<string> => await page.evaluate(() => getComputedStyle(document.body).backgroundColor)
  const light = await color()
  await page.getByText('Dark', { exact: true }).click()
  await expect.poll(color).not.toBe(light)
  const dark = await color()
  await expectAccessible(page)
  await page.reload()
  await isLive(page)
  expect(await color()).toBe(dark)
  await page.getByText('Light', { exact: true }).click()
  await expect.poll(color).toBe(light)
  await expect(panel(page, 'About this machine')).toContainText((await idOf(node)).id.slice(-8))
  await expect(definitionOf(panel(page, 'Storage'), 'Location')).toHaveText('embedded store')
  await page.getByRole('button', { name: 'Log out' }).click()
  await page.getByRole('dialog').getByRole('button', { name: 'Log out' }).click()
  await expect(page.getByLabel('REST API URL')).toBeVisible()
  await expectAccessible(page)
})
