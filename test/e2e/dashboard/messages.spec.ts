/**
 * Tests the dashboard's messages and actions: opening files, unavailable content, full disks and reader permissions.
 */
import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { idOf, type PeerProcess } from '../../processes.ts'
import { addFile, expectAccessible, expectInside, goTo, isLive, rowOf, taskOf, textFile } from '../support/dashboard.ts'
import { ctl, expect, test } from '../support/fixtures.ts'

const png = Buffer.from(
  'iVBORw0KGgoAAAANSUhEUgAAAAEAAAABCAYAAAAfFcSJAAAADUlEQVR42mNk+M9QDwADhgGAWjR9awAAAABJRU5ErkJggg==',
  'base64'
)

/** Adds a folder that contains a single file and returns the folder's CID. */
async function addFolder (node: PeerProcess, name: string, text: string): Promise<string> {
  const folder = await mkdtemp(join(tmpdir(), 'pinswarm-spec-'))
  try {
    await mkdir(join(folder, 'shared'))
    await writeFile(join(folder, 'shared', name), text)
    return (await ctl(node, 'add', '-r', '-Q', join(folder, 'shared'))).trim()
  } finally {
    await rm(folder, { recursive: true, force: true })
  }
}

test('opens and downloads a photo that was pinned as a single file, using the pin name as the file name', async ({ page, cluster }) => {
  const node = await cluster.peer('node')
  await page.goto(`${node.base}/webui/#/pins`)
  await addFile(page, { name: 'Küste (2026)', mimeType: '', buffer: png })
  const popup = page.waitForEvent('popup')
  await page.getByRole('link', { name: 'Open' }).click()
  const photo = await popup
  await expect(photo.locator('img')).toBeVisible()
  const response = await page.request.get(photo.url())
  expect(response.headers()['content-disposition']).toContain("filename*=UTF-8''K%C3%BCste%20%282026%29.png")
  const download = page.waitForEvent('download')
  await page.getByRole('button', { name: 'Download' }).click()
  expect((await download).suggestedFilename()).toBe('Küste (2026).png')
})

test('does not run a pinned script in the origin of the dashboard', async ({ page, cluster }) => {
  const node = await cluster.peer('node')
  const folder = await addFolder(node, 'evil.js', "localStorage.setItem('ran', 'yes')")
  await page.goto(`${node.base}/webui/#/pins`)
  await isLive(page)
  for (const path of [`${folder}/evil.js`, `${folder}/evil.js?filename=evil.js`]) {
    const popup = page.waitForEvent('popup')
    const script = page.context().waitForEvent('response', (response) => response.url().includes(folder))
    // Simulates opening a preview image in a new tab.
    await page.evaluate((url) => {
      open(
        URL.createObjectURL(
          new Blob(
            [`<svg xmlns="http://www.w3.org/2000/svg"><script href="${url}"/><text y="20">picture</text></svg>`],
            { type: 'image/svg+xml' }
          )
        )
      )
    }, `${node.base}/ipfs/${path}`)
    await script
    await expect((await popup).getByText('picture')).toBeVisible()
    await (await popup).close()
  }
  expect(await page.evaluate(() => localStorage.getItem('ran'))).toBeNull()
})

test('shows a notice for content that no peer has', async ({ page, cluster }) => {
  const node = await cluster.peer('node')
  const absent = 'bafkreigh2akiscaildcqabsyg3dfr6chu3fgpregiymsck7e7aqa4s52zy'
  await ctl(node, 'pin', 'add', absent)
  await page.goto(`${node.base}/webui/#/pins/${absent}`)
  await expect(page.getByRole('heading', { name: 'No machine has this content' })).toBeVisible()
  await expectAccessible(page)
  await expectInside(page)
})

test("shows a warning in every view when this peer's disk or another peer's disk is full", async ({ page, cluster }) => {
  const node = await cluster.peer('node')
  const { addresses } = await idOf(node)
  const bootstrap = [
    '--bootstrap',
    addresses.find((address) => address.includes('/tcp/') && !address.includes('/ws')) ?? ''
  ]
  const small = await cluster.peer('small', {}, bootstrap)
  await addFolder(small, 'large.txt', 'large'.repeat(100_000))
  // A store without any free space publishes no `freespace` metric.
  await small.stop()
  small.env['CLUSTER_HELIA_STORAGEMAX'] = '400kB'
  await small.start(bootstrap)
  for (const { base } of [node, small]) {
    await page.goto(`${base}/webui/`)
    const task = taskOf(page, 'small is full')
    await expect(task).toContainText('Raise its storage limit')
    await expect(task.getByRole('link')).toHaveText(base === small.base ? 'Raise the limit' : 'Show its files')
    for (const view of ['Files', 'Add', 'Settings']) {
      await goTo(page, view)
      await expect(page.getByText('small is full, so new files will fail there')).toBeVisible()
    }
    await expectAccessible(page)
    await expectInside(page)
  }
})

test('hides the actions that a reader is not allowed to use', async ({ page, cluster }) => {
  const node = await cluster.peer('node')
  await ctl(node, 'pin', 'add', '--name', 'theirs', await addFolder(node, 'a.txt', 'a'))
  await page.goto(`${node.base}/webui/#${await cluster.link([node], { role: 'reader' })}`)
  await page.getByRole('button', { name: 'Join' }).click()
  await isLive(page)
  await expect(page.getByRole('navigation', { name: 'Main' }).getByRole('link', { name: 'Add' })).toBeHidden()
  await expect(page.getByRole('list', { name: 'Machines' })).toContainText('node')
  await expect(page.getByRole('button', { name: 'Drain…' })).toBeHidden()
  await goTo(page, 'Files')
  await rowOf(page, 'theirs').getByRole('link').click()
  await expect(page.getByRole('button', { name: 'Download as ZIP' })).toBeVisible()
  for (const name of ['Edit', 'Remove']) await expect(page.getByRole('button', { name })).toBeHidden()
  await page.evaluate(() => {
    location.hash = '#/add'
  })
  await expect(page.getByRole('heading', { name: 'You have read-only access' })).toBeVisible()
  await expectAccessible(page)
})

test('shows Edit and Remove to a tab with the member role', async ({ page, cluster }) => {
  const node = await cluster.peer('node')
  await page.goto(`${node.base}/webui/#${await cluster.link([node])}`)
  await page.getByRole('button', { name: 'Join' }).click()
  await isLive(page)
  await addFile(page, textFile('mine.txt', 'mine'))
  for (const name of ['Edit', 'Remove']) await expect(page.getByRole('button', { name })).toBeVisible()
})
