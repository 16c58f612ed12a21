/** Browser tests of editable folders: creating, sorting, selecting, and merging the work of several people. */
import { toArray } from '../../../src/base/async/to-array.ts'
import { versionPin } from '../../src/content/versions/versions.ts'
import {
  answer,
  checkbox,
  click,
  download,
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
import { apiOf, uploadOf } from '../support/family-folder.ts'
import { expect, test } from '../support/fixtures.ts'

const image = (color: string): string =>
  `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 2 2"><circle r="2" fill="${color}"/></svg>`

for (const mode of ['server', 'tab']) {
  test(`creates, sorts, selects and merges a folder in the dashboard of a ${mode}`, async ({ page, cluster }) => {
    const errors = errorsOf(page)
    const env = {
      CLUSTER_GATEWAY_URL: 'http://192.168.1.5:8090',
      CLUSTER_GATEWAY_LISTENMULTIADDRESS: '/ip4/127.0.0.1/tcp/0'
    }
    const node = await cluster.peer('node', { env })
    const { client, names, put, state, diverge, filesIn } = apiOf(node.base)
    const dialog = page.getByRole('dialog')
    await toArray(client.add(uploadOf({ 'a.txt': 'a' }), { name: 'archive', wrapWithDirectory: true }))
    await page.goto(`${node.base}/webui/#${mode === 'tab' ? await cluster.link([node]) : ''}`)
    if (mode === 'tab') await click(page, 'Join')
    await isLive(page)

    await test.step('create and upload from Files', async () => {
      await goTo(page, 'Files')
      await click(page, 'New folder')
      await dialog.getByLabel('Name', { exact: true }).fill('family')
      await answer(page, 'New folder', 'Create')
      await expect(page.getByText('This folder is empty.')).toBeVisible()
      await goTo(page, 'Files')
      await expect(rowOf(page, 'family').getByRole('img', { name: 'Editable folder' })).toBeVisible()
      await expect(rowOf(page, 'archive').getByRole('img', { name: 'Fixed folder' })).toBeVisible()
      await expectFits(page)
      await click(page, 'New folder')
      await dialog.getByLabel('Name', { exact: true }).fill('family')
      await page.keyboard.press('Enter')
      await answer(page, '“family” already exists', 'Cancel')
      await page.getByLabel('Upload from this device').setInputFiles([textFile('x.txt', 'x')])
      await expect(page.getByRole('button', { name: 'Add x.txt' })).toBeVisible()
      await goTo(page, 'Files')
      await rowOf(page, 'archive').getByRole('link').click()
      await expect(page.getByText('This folder is fixed')).toBeVisible()
      await expectFits(page)
    })

    await test.step('sort', async () => {
      const files = { 'a.txt': 'aa', 'b.txt': 'bbb', 'c.txt': 'c', 'm.svg': image('teal'), 'n.svg': image('tan') }
      const years = [2021, 2019, 2020, 2018, 2022]
      const entries = uploadOf(files).map((entry, at) => ({
        ...entry,
        mtimeNs: BigInt(Date.UTC(years[at] ?? 0, 5, 15)) * 1_000_000n
      }))
      await put({ 'trip/day/big.txt': 'x'.repeat(600_000) })
      await names.publish('family', { kind: 'edit', entries }, { preserveMtime: true })
      await page.evaluate(() => void (location.hash = '#/names/family'))
      await expect(page.getByText(/^1 folder, 5 files, 60\d kB in total$/)).toBeVisible()
      await expect(page.getByRole('link', { name: 'b.txt' })).toContainText('2019')
      await page.getByLabel('Sort by').selectOption('Largest first')
      await expect(entriesOf(page)).toHaveText(['trip', 'b.txt', 'a.txt', 'c.txt'])
      await page.getByLabel('Sort by').selectOption('Newest first')
      await expect(entriesOf(page)).toHaveText(['trip', 'a.txt', 'c.txt', 'b.txt'])
      await expect(page.getByRole('list', { name: 'Images' }).locator('.entry-name')).toHaveText(['n.svg', 'm.svg'])
      await expectFits(page)
      await page.getByRole('link', { name: 'a.txt' }).click()
      await click(page, 'Next')
      await expect(page).toHaveURL(/path=c\.txt$/)
      await page.goBack()
    })

    await test.step('download, move and remove a selection', async () => {
      await checkbox(page, 'a.txt').press('Space')
      expect(await download(page)).toEqual({ name: 'a.txt', bytes: Buffer.from('aa') })
      await checkbox(page, 'b.txt').click({ modifiers: ['Shift'] })
      await checkbox(page, 'm.svg').check()
      await expect(page.getByText('4 selected')).toBeVisible()
      await expectFits(page)
      await expectAccessible(page)
      const zip = await download(page)
      expect([zip.name, ...new Set(String(zip.bytes).match(/family\/\w+(?:\.txt|\.svg|\/)/g))])
        .toEqual(['family.zip', 'family/a.txt', 'family/c.txt', 'family/b.txt', 'family/m.svg'])
      expect(String(zip.bytes)).toContain('family/b.txtbbb')

      const before = (await state()).versions.length
      await checkbox(page, 'a.txt').uncheck()
      await click(page, 'Move…')
      await click(dialog, 'trip')
      await answer(page, 'Move 3 items', 'Move here')
      await expect(entriesOf(page)).toHaveText(['trip', 'a.txt'])
      await checkbox(page, 'all').check()
      await checkbox(page, 'trip').uncheck()
      await click(page, 'Remove…')
      await answer(page, 'Remove 2 items from “family”?', 'Remove')
      await expect(entriesOf(page)).toHaveText(['trip'])
      expect(Object.keys(await filesIn())).toEqual(['trip/b.txt', 'trip/c.txt', 'trip/day/big.txt', 'trip/m.svg'])
      expect((await state()).versions).toHaveLength(before + 2)
    })

    await test.step('merge before an edit', async () => {
      await names.publish('family', { kind: 'folder', entries: uploadOf({ 'list.txt': 'base', 'trip/1.txt': '1' }) })
      await diverge({ 'list.txt': 'theirs', 'trip/2.txt': '2' }, { 'list.txt': 'ours', 'seen.txt': '' })
      await expect(entriesOf(page)).toHaveText(['trip', 'list.txt', 'seen.txt'])
      await expect(page.getByRole('button', { name: 'Merge' })).toBeVisible()
      await expectFits(page)
      // The merge adds a file to this folder, which the user has not seen.
      await click(page, 'Remove trip')
      await click(dialog, 'Remove')
      await expect(page.getByText('“trip” was changed in the meantime')).toBeVisible()
      await expectFits(page)
      expect(await filesIn()).toEqual({
        'list.txt': 'ours',
        'list (copy).txt': 'theirs',
        'seen.txt': '',
        'trip/1.txt': '1',
        'trip/2.txt': '2'
      })
      await expect(entriesOf(page)).toHaveCount(4)
    })

    await click(page, 'Share')
    await answer(page, 'Links open only in the network of 192.168.1.5', 'Close')
    expect(errors).toEqual([])
  })
}

test('replaces only the files that the user has chosen to replace', async ({ page, cluster }) => {
  const node = await cluster.peer('node')
  const { names, put, state, diverge, filesIn } = apiOf(node.base)
  await names.publish('family', { kind: 'folder', entries: uploadOf({ 'a.txt': 'one', 'b.txt': 'same' }) })
  await page.goto(`${node.base}/webui/#/names/family`)
  await expect(entriesOf(page)).toHaveCount(2)
  // The second round finds the copy of the first one.
  for (const [round, added] of ['c.txt', 'd.txt'].entries()) {
    await drop(page, [textFile('a.txt', 'two'), textFile('b.txt', 'same'), textFile(added, '')])
    await answer(page, 'already has a.txt and b.txt', 'Keep both')
    await expect(entriesOf(page)).toHaveCount(4 + round)
  }
  const kept = { 'a.txt': 'one', 'a (copy).txt': 'two', 'b.txt': 'same', 'c.txt': '', 'd.txt': '' }
  expect(await filesIn()).toEqual(kept)

  // Someone else changes one of the files while the dialog is open.
  await drop(page, [textFile('c.txt', 'mine'), textFile('d.txt', 'mine')])
  await expect(page.getByRole('dialog')).toBeVisible()
  await put({ 'd.txt': 'theirs' })
  await click(page, 'Replace')
  await expect(entriesOf(page)).toHaveCount(6)
  const replaced = { ...kept, 'c.txt': 'mine', 'd.txt': 'theirs', 'd (copy).txt': 'mine' }
  expect(await filesIn()).toEqual(replaced)

  // A merge brings in a file with the name of the upload.
  await diverge({ 'e.txt': 'theirs' }, { 'f.txt': '' })
  await expect(page.getByRole('button', { name: 'Merge' })).toBeVisible()
  await drop(page, [textFile('e.txt', 'mine')])
  await expect(entriesOf(page)).toHaveCount(9)
  expect(await filesIn()).toEqual({ ...replaced, 'e.txt': 'theirs', 'e (copy).txt': 'mine', 'f.txt': '' })
  expect((await state()).conflicts).toEqual([])
})

test('merges on request, and asks before an edit drops a conflict that cannot be merged', async ({ page, cluster }) => {
  const node = await cluster.peer('node')
  const { client, names, state, diverge, filesIn } = apiOf(node.base)
  await names.publish('family', { kind: 'folder', entries: uploadOf({ 'a.txt': 'a' }) })
  await diverge({ 'b.txt': 'b' }, { 'c.txt': 'c' })
  await page.goto(`${node.base}/webui/#/names/family`)
  await click(page, 'Merge')
  await expect(entriesOf(page)).toHaveText(['a.txt', 'b.txt', 'c.txt'])

  // A removal goes ahead if the merge has not touched its file.
  await diverge({ 'd.txt': 'd' }, { 'e.txt': 'e' })
  await expect(page.getByRole('button', { name: 'Merge' })).toBeVisible()
  await click(page, 'Remove a.txt')
  await click(page.getByRole('dialog'), 'Remove')
  await expect(entriesOf(page)).toHaveText(['b.txt', 'c.txt', 'd.txt', 'e.txt'])

  // The content of this version is a file.
  const { current } = await state()
  const [file] = await toArray(client.add(uploadOf({ file: 'text' })))
  const { cid, name, metadata } = versionPin({ name: 'family', number: current.number - 1, content: String(file?.cid) })
  await client.pin(cid, { name, metadata })
  await click(page, 'Rename or move b.txt')
  await page.getByRole('dialog').getByLabel('Name').fill('x.txt')
  const question = page.getByRole('dialog', { name: 'without merging?' })
  await click(page, 'Rename')
  await expect(question).toContainText('is not a folder')
  await expectFits(page)
  await page.keyboard.press('Enter')
  await expect(page.getByRole('dialog').getByRole('alert')).toContainText('cannot be merged')
  expect((await state()).current.cid).toBe(current.cid)
  await click(page, 'Rename')
  await click(question, 'Continue')
  await expect(entriesOf(page)).toHaveText(['c.txt', 'd.txt', 'e.txt', 'x.txt'])
  expect(await filesIn()).toMatchObject({ 'x.txt': 'b' })
  expect((await state()).conflicts).toEqual([])
})

test('says that a large folder is listed in part, and sorts all of it without reading files', async ({ page, cluster }) => {
  const node = await cluster.peer('node')
  const { names } = apiOf(node.base)
  const files = Object.fromEntries(Array.from({ length: 10_500 }, (_, index) => [`file ${index}.txt`, 'x']))
  await names.publish('family', { kind: 'folder', entries: uploadOf({ ...files, 'large.txt': 'x'.repeat(9500) }) })
  const requests: string[] = []
  page.on('request', (request) => void (request.url().includes('/ipfs/') && requests.push(request.url())))
  await page.goto(`${node.base}/webui/#/names/family`)
  await expect(page.getByText(/^At least 10,000 files/)).toBeVisible()
  await expectFits(page)
  await click(page, 'List all entries')
  await expect(page.getByText(/^10,501 files, 20(\.0)? kB in total$/)).toBeVisible()
  await page.getByLabel('Sort by').selectOption('Largest first')
  await expect(entriesOf(page).first()).toHaveText('large.txt')
  expect(new Set(requests).size).toBe(1)
  await checkbox(page, 'all').check()
  await expect(page.getByText('10,501 selected')).toBeVisible()
  await expectFits(page)
  await checkbox(page, 'large.txt').uncheck()
  await click(page, 'Remove…')
  await click(page.getByRole('dialog'), 'Remove')
  await expect(entriesOf(page)).toHaveText(['large.txt'])
})

test('stores the date of an upload only in a name that keeps dates', async ({ page, cluster }) => {
  const node = await cluster.peer('node')
  const { client, names, state } = apiOf(node.base)
  const dateOf = async (path: string) => {
    const folder = await client.get((await state()).current.content, { details: true })
    return (folder.kind === 'directory' ? await toArray(folder.entries) : []).find(({ name }) => name === path)?.mtime
  }
  await names.publish('family', { kind: 'folder', entries: uploadOf({ 'a.txt': 'a' }) })
  await page.goto(`${node.base}/webui/#/names/family`)
  await expect(entriesOf(page)).toHaveCount(1)
  await drop(page, [textFile('b.txt', 'b')])
  await expect(entriesOf(page)).toHaveCount(2)
  await names.publish('family', { kind: 'edit', entries: [] }, { storesMtime: true })
  await drop(page, [{ ...textFile('c.txt', 'c'), lastModified: 1_500_000_000_000 }])
  await expect(entriesOf(page)).toHaveCount(3)
  expect([await dateOf('b.txt'), await dateOf('c.txt')]).toEqual([undefined, 1_500_000_000])
})
