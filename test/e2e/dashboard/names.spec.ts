/** Browser tests of names: their row, their page, and changing their content. */
import type { Locator, Page } from '@playwright/test'
import { mkdir, readFile, writeFile } from 'node:fs/promises'
import { ClusterClient } from '../../../src/api/client.ts'
import { toArray } from '../../../src/base/async/to-array.ts'
import type { NameVersion, PublishOptions } from '../../../src/content/versions/names.ts'
import type { PeerProcess } from '../../processes.ts'
import { versionPin } from '../../src/content/versions/versions.ts'
import {
  answer,
  click,
  drop,
  entriesOf,
  errorsOf,
  expectAccessible,
  expectFits,
  goTo,
  isLive,
  rowOf,
  textFile
} from '../support/dashboard.ts'
import { expect, test } from '../support/fixtures.ts'

function apiOf (node: PeerProcess) {
  const client = new ClusterClient({ url: node.base })
  const { names } = client
  /** Publishes a version of `notes` in which each file contains its own path. */
  const publish = async (paths: readonly string[], options?: PublishOptions): Promise<NameVersion> => {
    const entries = paths.map((path) => ({ kind: 'file', path, content: new Blob([path]) } as const))
    return (await names.publish('notes', { kind: 'folder', entries }, options)).version
  }
  return { client, names, publish }
}

const versionsOf = (page: Page): Locator => page.getByRole('list', { name: 'Versions' }).getByRole('link')

for (const mode of ['server', 'tab']) {
  test(`edits, rolls back and removes a named folder in the dashboard of a ${mode}`, async ({ page, cluster }) => {
    const errors = errorsOf(page)
    const node = await cluster.peer('node')
    const { client, names, publish } = apiOf(node)
    const first = await publish(['first.txt'])
    await page.goto(`${node.base}/webui/#${mode === 'tab' ? await cluster.link([node]) : ''}`)
    if (mode === 'tab') await click(page, 'Join')
    await isLive(page)
    await goTo(page, 'Files')
    await expect(rowOf(page, 'notes')).toContainText('1 version')
    await publish(['2026/plan.txt', 'todo.txt'])
    await expect(rowOf(page, 'notes')).toContainText(/^notes2 versionsOne copy/)
    await rowOf(page, 'notes').getByRole('link').click()
    await expect(page).toHaveURL(/#\/names\/notes$/)
    await expect(entriesOf(page)).toHaveText(['2026', 'todo.txt'])
    await expectFits(page)

    await click(page, 'Changes in this version…')
    await expect(page.getByRole('list', { name: 'Changes' }).getByRole('listitem'))
      .toHaveText(['removedfirst.txt', 'added2026/plan.txt', 'addedtodo.txt'])
    await answer(page, '1 removed, 2 added.', 'Close')

    await entriesOf(page).first().click()
    await expect(entriesOf(page)).toHaveText(['plan.txt'])
    await page.getByLabel('Files to add').setInputFiles([textFile('a.txt', 'a')])
    await expect(entriesOf(page)).toHaveText(['a.txt', 'plan.txt'])
    await drop(page, [textFile('a.txt', 'changed'), textFile('b.txt', 'b')])
    await answer(page, 'already has a.txt', 'Replace')
    await expect(entriesOf(page)).toHaveText(['a.txt', 'b.txt', 'plan.txt'])
    await click(page, 'Remove plan.txt')
    await answer(page, 'Remove “plan.txt” from “notes”?', 'Remove')
    await expect(entriesOf(page)).toHaveText(['a.txt', 'b.txt'])

    await versionsOf(page).last().click()
    await expect(entriesOf(page)).toHaveText(['first.txt'])
    await expect(page.getByRole('button', { name: 'Add files' })).toBeHidden()
    await entriesOf(page).click()
    const [download] = await Promise.all([page.waitForEvent('download'), click(page, 'Download')])
    expect(await readFile(await download.path(), 'utf8')).toBe('first.txt')
    await expectFits(page)
    await page.getByRole('navigation', { name: 'Path' }).getByRole('link').first().click()
    await click(page, 'Restore this version')
    await answer(page, 'published as a new version', 'Restore')
    await expect(versionsOf(page)).toHaveCount(6)
    await expect(versionsOf(page).first()).toContainText(`same content as ${first.cid.slice(-6)}`)
    await expect(page).toHaveURL(/#\/names\/notes$/)

    await click(page, 'Retention…')
    await page.getByLabel('Versions to keep').fill('8')
    await page.getByLabel('Days to keep').fill('30')
    await page.getByLabel('Monthly versions').fill('6')
    await answer(page, 'will be removed', 'Save')
    await expect(page.getByText('Also keeps the last version of each of 30 days and 6 months')).toBeVisible()
    await expect(page.getByText('Keeps 8 versions, and every version for 30 days')).toBeVisible()
    await click(page, 'Copies…')
    await page.getByText('Custom').click()
    await page.getByLabel('Minimum copies').fill('1')
    await page.getByLabel('Maximum copies').fill('4')
    await click(page, 'Save')
    await expect.poll(async () => (await toArray(client.pins())).map((pin) => pin.replicationFactorMax))
      .toEqual(Array(7).fill(4))
    const before = await names.get('notes')
    expect(before?.current).toMatchObject({ content: first.content, keep: 8, shared: false })

    await goTo(page, 'Files')
    await rowOf(page, 'notes').locator('.tick').click()
    await click(page, 'Remove')
    await answer(page, 'the name and its 7 versions', 'Remove')
    await expect.poll(async () => await toArray(client.pins())).toEqual([])
    await click(page, 'Undo')
    await expect(rowOf(page, 'notes')).toContainText('7 versions')
    await expect.poll(async () => await names.get('notes')).toEqual(before)
    expect(errors).toEqual([])
  })

  test(`creates a folder, and renames and moves files in the dashboard of a ${mode}`, async ({ page, cluster }) => {
    const node = await cluster.peer('node')
    const { client, names, publish } = apiOf(node)
    const { cid } = await publish(['a.txt', 'b.txt', 'old/a.txt'])
    for (const path of ['content/a.txt', 'content/b.txt']) await client.links.create({ cid, path })
    await page.goto(`${node.base}/webui/#${mode === 'tab' ? await cluster.link([node]) : ''}`)
    if (mode === 'tab') await click(page, 'Join')
    await isLive(page)
    await goTo(page, 'Files')
    await rowOf(page, 'notes').getByRole('link').click()
    const dialog = page.getByRole('dialog')
    await click(page, 'New folder')
    await dialog.getByLabel('Name').fill('2026')
    await answer(page, 'New folder', 'Create')
    await expect(entriesOf(page)).toHaveText(['2026', 'old', 'a.txt', 'b.txt'])

    await click(page, 'Rename or move a.txt')
    await click(dialog, 'old')
    await expect(dialog.getByRole('alert')).toHaveText('This folder already has “a.txt”.')
    await expect(dialog.getByRole('button', { name: 'Move here' })).toBeDisabled()
    await click(dialog, 'Parent folder')
    await expectAccessible(page)
    await click(dialog, '2026')
    await answer(page, 'notes / 2026', 'Move here')
    await expect(entriesOf(page)).toHaveText(['2026', 'old', 'b.txt'])

    await entriesOf(page).last().click()
    await click(page, 'Rename or move…')
    await dialog.getByLabel('Name').fill('c.txt')
    await answer(page, 'b.txt', 'Rename')
    await expect(page).toHaveURL(/path=c\.txt$/)
    await expect(page.getByRole('region', { name: 'Text of' })).toHaveText('b.txt')
    expect((await names.get('notes'))?.versions).toHaveLength(4)

    // The private link to the old path still opens the file.
    await click(page, 'Share')
    await expect(dialog.getByRole('listitem')).toHaveText([/Opens notes\/b\.txt/])
    await click(dialog, 'Revoke')
    await expect.poll(async () => await toArray(client.links.list())).toMatchObject([{ path: 'content/a.txt' }])
  })
}

test('asks before a change resolves a conflict or becomes public', async ({ page, cluster }) => {
  const node = await cluster.peer('node')
  const { client, names, publish } = apiOf(node)
  // A version that is restored after the next one was published is a conflict.
  const other = await publish(['other.txt'])
  await names.remove('notes')
  await publish(['a.txt'], { share: true })
  await toArray(client.pinRestore([other.cid]))
  await page.goto(`${node.base}/webui/#/pins`)
  await expect(rowOf(page, 'notes')).toContainText('1 conflict')
  await expectFits(page)
  await page.goto(`${node.base}/webui/#/pins/${other.cid}`)
  await expect(page.getByText('This is a conflicting version')).toBeVisible()
  await expect(entriesOf(page)).toHaveText(['other.txt'])
  await expectFits(page)
  await page.getByRole('link', { name: 'Show the current version' }).click()
  await expect(entriesOf(page)).toHaveText(['a.txt'])
  await expectFits(page)
  await expectAccessible(page)
  await drop(page, [textFile('b.txt', 'b'), textFile('.env', 'secret')])
  await answer(page, /becomes public.*resolves 1 conflict.*left out: \.env/, 'Add')
  await expect(entriesOf(page)).toHaveText(['a.txt', 'b.txt'])
  expect(await names.get('notes')).toMatchObject({ conflicts: [], current: { shared: true } })

  // A name that is unshared while the dialog is open stays private.
  await click(page, 'Remove b.txt')
  await expect(page.getByRole('dialog')).toBeVisible()
  await names.unshare('notes')
  await click(page.getByRole('dialog'), 'Remove')
  await expect(entriesOf(page)).toHaveText(['a.txt'])
  expect((await names.get('notes'))?.current.shared).toBe(false)

  // A name that is shared while the dialog is open does not get the file.
  await drop(page, [textFile('a.txt', 'private')])
  await expect(page.getByRole('dialog')).toBeVisible()
  const shared = await publish(['a.txt'], { share: true })
  await click(page.getByRole('dialog'), 'Replace')
  await expect(page.getByRole('region', { name: 'Uploads' })).toContainText('changed in the meantime')
  await expectFits(page)
  expect((await names.get('notes'))?.current.cid).toBe(shared.cid)

  await versionsOf(page).last().click()
  await click(page, 'Remove this version')
  await answer(page, 'Remove the version of', 'Remove')
  await expect(versionsOf(page)).toHaveCount(4)
})

test('publishes uploads under a name, queues edits, and restores a removed name', async ({ page, cluster }, info) => {
  const node = await cluster.peer('node')
  const name = 'trips/2026 #1?'
  await mkdir(info.outputPath('trip'), { recursive: true })
  await writeFile(
    info.outputPath('trip/map.svg'),
    '<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 2 2"><circle r="2" fill="teal"/></svg>'
  )
  await page.goto(`${node.base}/webui/#/add`)
  await page.getByLabel('Folder to add').setInputFiles(info.outputPath('trip'))
  await page.getByLabel('Publish under a name').check()
  await page.getByLabel('Name', { exact: true }).first().fill(name)
  await expectFits(page)
  await click(page, 'Publish trip')
  await page.getByRole('link', { name: `saved in ${name}` }).click()
  await expect(page.locator('.thumbnail img')).toBeVisible()

  const held = Promise.withResolvers<undefined>()
  await page.route(/upload=edit/, async (route) => await held.promise.then(async () => await route.continue()))
  for (const file of ['a.txt', 'b.txt']) await drop(page, [textFile(file, file)])
  await expect(page.getByRole('progressbar', { name: 'Upload of a.txt' })).toBeVisible()
  await expect(page.getByRole('region', { name: 'Uploads' })).toContainText('queued')
  await expectFits(page)
  held.resolve(undefined)
  await expect(entriesOf(page)).toHaveText(['a.txt', 'b.txt'])

  await goTo(page, 'Add')
  // The page of a name has an input with the same label.
  await expect(entriesOf(page)).toHaveCount(0)
  await page.getByLabel('Files to add').setInputFiles([textFile('one.txt', 'one')])
  await page.getByLabel('Publish under a name').check()
  await page.getByLabel('Name', { exact: true }).first().fill(name)
  await click(page, 'Publish one.txt')
  await answer(page, 'replaces all of its content', 'Publish')
  await page.goBack()
  await page.getByLabel('File to add').setInputFiles([textFile('two.txt', 'two')])
  await click(page, 'Publish')
  await expect(page.getByRole('region', { name: 'Text of' })).toHaveText('two')
  await expectFits(page)

  await click(page, 'Remove')
  await click(page.getByRole('dialog'), 'Remove')
  await page.getByRole('link', { name: 'Recently removed' }).click()
  await expectFits(page)
  await click(page, `Restore ${name} (5 versions)`)
  await goTo(page, 'Files')
  await expect(rowOf(page, name)).toContainText('5 versions')
  await page.goto(`${node.base}/webui/#/names/missing`)
  await expect(page.getByRole('heading', { name: 'No such name' })).toBeVisible()
  await expectFits(page)
})

test('shows that a conflict lacks copies, and resolves the conflict', async ({ page, cluster }) => {
  const node = await cluster.peer('node')
  const { client, names, publish } = apiOf(node)
  const current = await publish(['a.txt'])
  // No machine has the blocks of this version.
  const { cid, name, metadata } = versionPin({ number: current.number - 60_000 })
  await client.pin(cid, { name, metadata })
  await page.goto(`${node.base}/webui/`)
  await expect(page.getByText(/Added (a version|2 versions) of “notes”/).first()).toBeVisible()
  await goTo(page, 'Files')
  await expect(rowOf(page, 'notes')).toContainText('older version: ')
  await expectFits(page)
  await page.goto(`${node.base}/webui/#/pins/${current.cid}`)
  await expect(page).toHaveURL(/#\/names\/notes$/)
  await expect(versionsOf(page).last()).toContainText(/Conflict(Copying|No copy)/)
  await expect(page.getByText('1 of 1 copy')).toBeVisible()
  await expectFits(page)
  await click(page, 'Keep this version')
  await answer(page, 'resolves 1 conflict', 'Keep')
  await expect(versionsOf(page)).toHaveCount(3)
  expect(await names.get('notes')).toMatchObject({ conflicts: [], current: { content: current.content } })
  await page.goto(`${node.base}/webui/#/names/notes?version=${current.content}`)
  await expect(page.getByText('This version is no longer kept')).toBeVisible()
  await expectFits(page)
})
