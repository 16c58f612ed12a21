/** Browser tests of a server's settings, and of the history of a tab. */
import type { Page } from '@playwright/test'
import { once } from 'node:events'
import { readFile } from 'node:fs/promises'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import { expectAccessible } from '../support/dashboard.ts'
import { expect, joinTab, test } from '../support/fixtures.ts'

const historyOf = async (tab: Page): Promise<string> =>
  await tab.evaluate(async () => JSON.stringify(await lab.peer.client.json.request('GET', '/history')))

test('settings ask for the admin token and take effect, and a tab keeps its history', async ({ page, browser, cluster, tabs }) => {
  const node = await cluster.peer('node')
  const tokenOf = async (name: string): Promise<string> => await readFile(join(node.folder, `${name}.token`), 'utf8')
  await page.goto(`${node.base}/webui/#/settings`)
  await expect(page.getByLabel('Name', { exact: true })).toBeDisabled()
  await expect(page.getByText('CLUSTER_PEERNAME sets this')).toBeVisible()
  await expect(page.getByRole('main')).not.toContainText(/Go peers|kubo/)

  await page.getByLabel('Storage limit').fill('25 MB')
  await page.getByRole('button', { name: 'Save storage limit' }).click()
  const dialog = page.getByRole('dialog')
  await dialog.getByLabel('Admin link or token').fill((await tokenOf('invite')).trim())
  await dialog.getByRole('button', { name: 'Unlock' }).click()
  await expect(dialog.getByText('This is not an admin token')).toBeVisible()
  await dialog.getByLabel('Admin link or token').fill(`${node.base}/webui/#admin=${(await tokenOf('admin')).trim()}`)
  await dialog.getByRole('button', { name: 'Unlock' }).click()
  await expect(page.getByText(/^25(\.0)? MB free/)).toBeVisible()

  await page.getByRole('button', { name: 'New token' }).click()
  await dialog.getByLabel('Token name').fill('backup')
  await expectAccessible(page)
  await dialog.getByRole('button', { name: 'Create token' }).click()
  await dialog.getByRole('button', { name: 'Done' }).click()
  await page.getByRole('button', { name: 'Revoke backup' }).click()
  await dialog.getByRole('button', { name: 'Revoke' }).click()
  await expect.poll(async () => await readFile(join(node.folder, 'tokens.json'), 'utf8')).not.toContain('backup')

  await page.getByRole('link', { name: 'Removed files' }).click()
  await expect(page.getByText('No whole file or folder was removed')).toBeVisible()
  await expect(page.getByRole('main')).not.toContainText('kubo')

  const tab = await tabs.open(browser)
  await joinTab(tab, { join: await cluster.link([node]) })
  await tab.evaluate(async () => await lab.addBytes('notes.txt', new Uint8Array([1])))
  await expect.poll(async () => await historyOf(tab)).toContain('pins:added')
  await tab.evaluate(async () => await lab.peer.stop())
  await tab.reload()
  await expect(tab.locator('body[data-ready=yes]')).toBeAttached()
  await tab.evaluate(async () => await lab.join({}))
  expect(await historyOf(tab)).toContain('pins:added')
})

test('a failed test of the webhook is shown until its URL is corrected', async ({ page, cluster }) => {
  await using receiver = createServer(({ url }, response) => response.writeHead(url === '/right' ? 200 : 404).end())
  await once(receiver.listen(0, '127.0.0.1'), 'listening')
  const node = await cluster.peer('node')
  await page.goto(`${node.base}/webui/#admin=${(await readFile(join(node.folder, 'admin.token'), 'utf8')).trim()}`)
  const save = async (path: string): Promise<void> => {
    await page.getByLabel('Webhook URL').fill(`http://127.0.0.1:${(receiver.address() as AddressInfo).port}/${path}`)
    await page.getByRole('button', { name: 'Save webhook' }).click()
  }
  const failure = page.getByRole('main').getByText('responded with HTTP status 404')

  await save('wrong')
  await page.getByRole('button', { name: 'Send a test' }).click()
  await expect(failure).toHaveText([/^The last test failed/])
  await save('right')
  await expect(failure).toHaveCount(0)
  await page.getByRole('button', { name: 'Send a test' }).click()
  await expect(page.getByText('The webhook accepted the test message')).toBeVisible()
})
