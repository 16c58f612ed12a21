/** Browser tests of the first steps, the header, and changing and removing files. */
import type { Page } from '@playwright/test'
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { ClusterClient, type UploadEntry } from '../../../src/api/client.ts'
import { shareKey } from '../../../src/model/pin/sharing.ts'
import { untilCandidates } from '../../candidates.ts'
import { idOf } from '../../processes.ts'
import { expectAccessible, expectInside, goTo, isLive, machineOf, rowOf } from '../support/dashboard.ts'
import { expect, test } from '../support/fixtures.ts'

/** Adds a file with one copy, or a folder that holds the file `inner`. Returns its CID. */
async function add (client: ClusterClient, name: string, inner?: string): Promise<string> {
  const file: UploadEntry = { kind: 'file', path: inner ?? name, content: new Blob([name]) }
  const options = { name, replicationFactorMin: 1, replicationFactorMax: 1, wrapWithDirectory: inner !== undefined }
  let root = ''
  for await (const { cid } of client.add([file], options)) root = String(cid)
  return root
}

const click = async (page: Page, name: string): Promise<void> =>
  await page.getByRole('button', { name, exact: true }).click()

test('an empty cluster shows first steps, and the header follows a rename', async ({ page, cluster }) => {
  const node = await cluster.peer('node', { env: { CLUSTER_PEERNAME: undefined, CLUSTER_CRDT_CLUSTERNAME: 'family' } })
  await page.goto(`${node.base}/webui/`)
  await expect(page.getByRole('heading', { name: 'First steps' })).toBeVisible()
  await expect(page.getByRole('heading', { name: 'Storage per day' })).toBeHidden()
  const token = (await readFile(join(node.folder, 'admin.token'), 'utf8')).trim()
  const admin = new ClusterClient({ url: node.base, credentials: { token } })
  await admin.json.request('POST', '/settings', { json: { peername: 'attic' } })
  await expect(page.getByRole('banner')).toContainText(/pinswarm.*family.*attic/)
  await expect(machineOf(page, 'attic')).toBeVisible()
  await expectAccessible(page)
})

test('asks before it removes a folder or a shared file, and names it', async ({ page, cluster }) => {
  const node = await cluster.peer('node')
  const client = new ClusterClient({ url: node.base })
  const [album, flyer] = [await add(client, 'Summer 2026', 'beach.txt'), await add(client, 'flyer.txt')]
  await client.pin(flyer, { name: 'flyer.txt', metadata: { [shareKey]: flyer } })
  const dialog = page.getByRole('dialog')
  await page.goto(`${node.base}/webui/#/pins/${album}?path=beach.txt`)
  await expect(page.getByText('1 of 1 copy')).toBeVisible()
  await expect(page.getByRole('button', { name: 'Retry' })).toBeHidden()
  await click(page, 'Remove all of “Summer 2026”')
  await expect(dialog).toContainText('Remove the folder “Summer 2026”?')
  await click(page, 'Cancel')

  await page.goto(`${node.base}/webui/#/pins/${flyer}`)
  await click(page, 'Remove')
  await expect(dialog).toContainText(/Remove “flyer.txt”\?.*its link will stop working/)
  await click(page, 'Cancel')

  await goTo(page, 'Files')
  await expect(rowOf(page, 'Summer 2026')).toContainText(/\d B/)
  await click(page, 'Select all listed files')
  await click(page, 'Remove')
  await expect(dialog).toContainText(/Remove 2 items\?.*“Summer 2026”.*1 folder.*1 share link/)
  await dialog.getByRole('button', { name: 'Remove' }).click()
  await expect(page.getByRole('heading', { name: 'No files yet' })).toBeVisible()
})

test('changes the copies of a selection, on a server and in a tab, and keeps the date on a rename', async ({ page, cluster }) => {
  const node = await cluster.peer('attic')
  const client = new ClusterClient({ url: node.base })
  const [cid] = [await add(client, 'a.txt'), await add(client, 'b.txt')]
  const { timestamp } = await client.pinGet(cid)
  const address = (await idOf(node)).addresses.find((each) => each.includes('/tcp/') && !each.includes('/ws')) ?? ''
  await cluster.peer('shed', {}, ['--bootstrap', address])
  await untilCandidates(client, 2)
  const setCopies = async (minimum: number): Promise<void> => {
    await click(page, 'Copies…')
    await page.getByLabel('Minimum copies').fill(String(minimum))
    await expectInside(page)
    await click(page, 'Save')
  }
  await page.goto(`${node.base}/webui/#/pins`)
  await click(page, 'One copy 2')
  await click(page, 'Select all listed files')
  await setCopies(3)
  await expect(page.getByText('Could not change 2 items')).toBeVisible()
  await setCopies(2)
  await expect(page.getByRole('heading', { name: 'No matching files' })).toBeVisible()
  await expect(page.getByRole('region', { name: 'Selection' })).toBeHidden()

  await page.goto(`${node.base}/webui/#/pins/${cid}`)
  await click(page, 'Edit')
  await page.getByRole('dialog').getByLabel('Name').fill('renamed.txt')
  await click(page, 'Save')
  await expect(page.getByRole('heading', { level: 1, name: 'renamed.txt' })).toBeVisible()
  expect(await client.pinGet(cid)).toMatchObject({ timestamp, replicationFactorMin: 2 })

  await page.goto('about:blank')
  await page.goto(`${node.base}/webui/#${await cluster.link([node])}`)
  await click(page, 'Join')
  await isLive(page)
  await goTo(page, 'Files')
  await expect(rowOf(page, 'renamed.txt')).toContainText('2/2')
  await click(page, 'Select all listed files')
  await setCopies(1)
  await expect.poll(async () => await client.pinGet(cid)).toMatchObject({
    name: 'renamed.txt',
    replicationFactorMin: 1
  })
})
