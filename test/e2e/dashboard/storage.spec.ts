/** Browser tests of the bin, and of files that do not fit. */
import { randomBytes } from 'node:crypto'
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { idOf } from '../../processes.ts'
import { addFile, expectAccessible, expectInside, goTo, taskOf } from '../support/dashboard.ts'
import { ctl, expect, test } from '../support/fixtures.ts'

const fileOf = (name: string, bytes: number) => ({
  name,
  mimeType: 'application/octet-stream',
  buffer: randomBytes(bytes)
})

test('a removed file moves to the bin, which an admin can empty', async ({ page, cluster }) => {
  const node = await cluster.peer('attic', { env: { CLUSTER_HELIA_STORAGEMAX: '10MB' } })
  await page.goto(`${node.base}/webui/`)
  await addFile(page, fileOf('kept.bin', 2e6))
  await addFile(page, fileOf('removed.bin', 3e6))
  await page.getByRole('button', { name: 'Remove' }).click()
  const withBin = /2(\.0)? MB used 3(\.0)? MB in the bin 5(\.0)? MB free/
  await expect.poll(async () => await ctl(node, 'settings', 'show')).toContain('3.0 MB in the bin')
  await goTo(page, 'Overview')
  await page.reload()
  await expect(page.getByRole('list', { name: 'Machines' })).toContainText(withBin)
  await goTo(page, 'Settings')
  await expect(page.getByText(withBin)).toBeVisible()
  await expectAccessible(page)
  await expectInside(page)

  await page.getByRole('button', { name: 'Empty the bin…' }).click()
  const dialog = page.getByRole('dialog')
  await expect(dialog).toContainText('Empty the bin of attic?')
  await dialog.getByRole('button', { name: 'Empty the bin' }).click()
  await dialog.getByLabel('Admin link or token').fill((await readFile(join(node.folder, 'admin.token'), 'utf8')).trim())
  await dialog.getByRole('button', { name: 'Unlock' }).click()
  await expect(page.getByText(/2(\.0)? MB used 0 B in the bin 8(\.0)? MB free/)).toBeVisible()
  await goTo(page, 'Overview')
  await expect(page.getByRole('list', { name: 'History, newest first' })).toContainText('Emptied the bin')
})

test('a file that does not fit gets advice instead of a retry, and does not count as held', async ({ page, cluster }) => {
  const node = await cluster.peer('attic', { env: { CLUSTER_HELIA_STORAGEMAX: '5MB' } })
  await page.goto(`${node.base}/webui/`)
  await addFile(page, fileOf('small.bin', 1e5))
  const cid = await addFile(page, fileOf('large.bin', 3e6))
  await goTo(page, 'Add')
  await page.getByLabel('Files to add').setInputFiles([fileOf('huge.bin', 6e6)])
  const request = page.waitForRequest(/\/add\?/)
  await page.getByRole('button', { name: 'Add huge.bin' }).click()
  expect(new URL((await request).url()).searchParams.get('size')).toBe('6000000')
  await expect(page.getByRole('region', { name: 'Uploads' })).toContainText('raise the storage limit')
  await expect(page.getByRole('button', { name: 'Try again' })).toBeHidden()

  const address = (await idOf(node)).addresses.find((each) => each.includes('/tcp/') && !each.includes('/ws')) ?? ''
  await cluster.peer('shed', { env: { CLUSTER_HELIA_STORAGEMAX: '1MB' } }, ['--bootstrap', address])
  await goTo(page, 'Overview')
  await expect(taskOf(page, 'shed lacks the space for 1 item')).toContainText('Raise its storage limit')
  await expect(page.locator('.machine', { hasText: 'shed' }).getByRole('link')).toHaveText(/^1 item.*100 kB/)
  await expect(page.getByRole('button', { name: 'Retry' })).toBeHidden()
  await page.goto(`${node.base}/webui/#/pins/${cid}`)
  await expect(page.getByText('there is not enough free space')).toBeVisible()
  await expect(page.getByRole('button', { name: 'Retry' })).toBeHidden()
  await goTo(page, 'Files')
  await page.getByRole('button', { name: 'With errors 1' }).click()
  await page.getByRole('button', { name: 'Select all listed files' }).click()
  await expect(page.getByRole('region', { name: 'Selection' }).getByRole('button')).toHaveText([
    'Copies…',
    'Remove',
    'Clear'
  ])
})
