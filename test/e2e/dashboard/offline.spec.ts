/** Tests that a tab loses nothing, and claims nothing, while no server is reachable. */
import type { Page } from '@playwright/test'
import {
  answer,
  chooseCopies,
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
  show,
  textFile
} from '../support/dashboard.ts'
import { apiOf, uploadOf } from '../support/family-folder.ts'
import { ctl, expect, test } from '../support/fixtures.ts'

/** Returns true if the browser would ask before it closes the page. */
const asksBeforeClosing = async (page: Page): Promise<boolean> =>
  await page.evaluate(() => !dispatchEvent(new Event('beforeunload', { cancelable: true })))

test('marks the files that only this browser has, and continues their uploads', async ({ page, cluster }) => {
  const errors = errorsOf(page)
  const node = await cluster.peer('node')
  const { names, filesIn } = apiOf(node.base)
  const dialog = page.getByRole('dialog')
  await names.publish('family', { kind: 'folder', entries: uploadOf({ 'a.txt': 'a' }) })
  await page.goto(`${node.base}/webui/#${await cluster.link([node])}`)
  await click(page, 'Join')
  await isLive(page)
  await show(page, '#/names/family')
  await expect(entriesOf(page)).toHaveText(['a.txt'])
  expect(await asksBeforeClosing(page)).toBe(false)
  await page.waitForLoadState('networkidle')
  await node.stop()
  await expect(page.getByText('No other machine is reachable.')).toBeVisible()

  await test.step('a file waits', async () => {
    await goTo(page, 'Add')
    await drop(page, [textFile('only.txt', 'the only copy')])
    await click(page, 'Add only.txt')
    await expect(page.getByRole('region', { name: 'Uploads' })).toContainText(/0 of 1 added.*only in this browser/)
    await expectFits(page)
    await goTo(page, 'Files')
    await expect(rowOf(page, 'only.txt')).toContainText(/Waiting.*only in this browser/)
    await expect(page.getByText('1 item is only in this browser: “only.txt”')).toBeVisible()
    expect(await asksBeforeClosing(page)).toBe(true)
    await expectFits(page)
    await goTo(page, 'Overview')
    await expect(page.locator('.summary')).toContainText('only in this browser')
    await expectFits(page)
  })

  await test.step('leaving names it, and offers it', async () => {
    await goTo(page, 'Settings')
    await click(page, 'Leave the cluster')
    await expect(dialog.getByRole('listitem')).toHaveText([/only\.txt/])
    expect(await download(page, 'Download', dialog)).toEqual({ name: 'only.txt', bytes: Buffer.from('the only copy') })
    await expectAccessible(page)
    await answer(page, 'Download what you want to keep, or it is lost', 'Cancel')
  })

  await test.step('an upload into a folder waits, and other edits are off', async () => {
    await show(page, '#/names/family')
    await expect(entriesOf(page)).toHaveText(['a.txt'])
    for (const name of ['New folder', 'Remove a.txt']) await expect(page.getByRole('button', { name })).toBeDisabled()
    await drop(page, [textFile('b.txt', 'b')])
    await expect(page.getByRole('region', { name: 'Uploads' })).toContainText('waiting for the server')
    await expectFits(page)
  })

  await node.start()
  await expect(entriesOf(page)).toHaveText(['a.txt', 'b.txt'], { timeout: 90_000 })
  expect(await filesIn()).toEqual({ 'a.txt': 'a', 'b.txt': 'b' })
  await expect.poll(async () => await asksBeforeClosing(page)).toBe(false)
  expect(await ctl(node, 'status')).toMatch(/only\.txt.*node.*PINNED/s)
  await goTo(page, 'Settings')
  await click(page, 'Leave the cluster')
  await answer(page, 'A server has every file', 'Leave and delete')
  await expect(page.getByRole('heading', { name: 'Choose a machine' })).toBeVisible()
  await page.reload()
  await expect(page.getByRole('heading', { name: 'Choose a machine' })).toBeVisible()
  expect(errors.filter((text) => !text.includes('ERR_CONNECTION_REFUSED'))).toEqual([])
})

test('says why the cluster cannot store a file that was added offline, also after a reload', async ({ page, cluster }) => {
  const node = await cluster.peer('node')
  await page.goto(`${node.base}/webui/#${await cluster.link([node])}`)
  await click(page, 'Join')
  await isLive(page)
  await goTo(page, 'Add')
  await drop(page, [textFile('many.txt', 'many')])
  await chooseCopies(page, 3)
  await node.stop()
  await expect(page.getByText('No other machine is reachable.')).toBeVisible()
  await click(page, 'Add many.txt')
  await expect(page.getByText('1 item is only in this browser')).toBeVisible()
  await node.start()
  page.on('dialog', (question) => void question.accept())
  await page.reload()
  await expect(page.getByText(/The cluster cannot store “many\.txt”, because .*3 machines, but only 1/)).toBeVisible({
    timeout: 90_000
  })
  await goTo(page, 'Files')
  await expect(rowOf(page, 'many.txt')).toContainText('Not stored')
  await expectFits(page)
  await rowOf(page, 'many.txt').getByRole('link').click()
  await expect(page.getByText('Only this browser has this file')).toBeVisible()
  await expectFits(page)
})
