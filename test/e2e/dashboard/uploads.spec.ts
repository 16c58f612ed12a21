/** Tests dashboard uploads: file names, small screens, switching views during an upload, and peer restarts. */
import type { Locator, Page } from '@playwright/test'
import { addFile, expectAccessible, expectInside, goTo, isLive, rowOf, textFile } from '../support/dashboard.ts'
import { ctl, expect, test } from '../support/fixtures.ts'

const long = 'Holiday in the mountains, the second week, all photos that Grandma asked for (final version).txt'
const uploadsOf = (page: Page): Locator => page.getByRole('region', { name: 'Uploads' }).getByRole('listitem')

/** Blocks upload requests until the returned function is called. */
async function holdUploads (page: Page): Promise<() => Promise<void>> {
  const { promise, resolve } = Promise.withResolvers<undefined>()
  await page.route('**/add?*', async (route) => {
    await promise
    await route.continue()
  })
  return async () => {
    resolve(undefined)
  }
}

for (const [width, height] of [[390, 844], [1440, 900]] as const) {
  test(`long names and CIDs stay in their cards at ${width} pixels`, async ({ page, cluster }) => {
    const node = await cluster.peer('node')
    await page.setViewportSize({ width, height })
    await page.goto(`${node.base}/webui/#/add`)
    await isLive(page)
    await page.getByLabel('Files to add').setInputFiles([textFile(long, 'one')])
    await expectInside(page)
    await page.getByRole('button', { name: 'Add Holiday' }).click()
    await expect(uploadsOf(page).getByRole('link')).toBeVisible()
    await expectInside(page)
    await uploadsOf(page).getByRole('link').click()
    await expect(page.getByText('1 of 1 copy')).toBeVisible()
    await expectInside(page)
    for (const view of ['Overview', 'Files', 'Settings']) {
      await goTo(page, view)
      await expect(page.getByRole('heading', { level: 1 })).toBeVisible()
      await expectInside(page)
    }
  })
}

test('names each pin after its file when several files are added together', async ({ page, cluster }) => {
  const node = await cluster.peer('node')
  await page.goto(`${node.base}/webui/#/add`)
  await isLive(page)
  const name = page.locator('form').filter({ has: page.getByRole('list', { name: 'Files to upload' }) }).getByLabel(
    'Name',
    { exact: true }
  )
  await page.getByLabel('Files to add').setInputFiles([textFile('one.txt', '1')])
  await name.fill('both')
  await page.getByLabel('Files to add').setInputFiles([textFile('two.txt', '2')])
  await expect(name).toBeHidden()
  await page.getByRole('button', { name: 'Add 2 items' }).click()
  await expect(uploadsOf(page).getByRole('link')).toHaveCount(2)
  const pins = await ctl(node, 'pin', 'ls')
  expect([pins.includes('one.txt'), pins.includes('two.txt'), pins.includes('both')]).toEqual([true, true, false])
})

test('rejects two different files with the same name in one folder', async ({ page, cluster }) => {
  const node = await cluster.peer('node')
  await page.goto(`${node.base}/webui/#/add`)
  await isLive(page)
  for (const content of ['one', 'other']) {
    await page.getByLabel('Files to add').setInputFiles([textFile('x.txt', content)])
  }
  await page.getByText('One folder').click()
  await page.getByRole('button', { name: 'Add 2 items' }).click()
  const refusal = page.getByRole('alert').filter({ hasText: 'Two different files are named x.txt' })
  await expect(refusal).toContainText('x.txt: 3 B')
  for (const [width, height] of [[390, 844], [1440, 900]] as const) {
    await page.setViewportSize({ width, height })
    await expectInside(page)
  }
  await page.getByText('Separate files').click()
  await expect(refusal).toBeHidden()
  await page.getByRole('button', { name: 'Add 2 items' }).click()
  await expect(uploadsOf(page).getByRole('link')).toHaveCount(2)
})

test('shows a running upload in every view and asks for confirmation before the page closes', async ({ page, cluster }) => {
  const node = await cluster.peer('node')
  await page.goto(`${node.base}/webui/#/add`)
  await isLive(page)
  const release = await holdUploads(page)
  await page.getByLabel('Files to add').setInputFiles([textFile('slow.txt', 'slow')])
  await page.getByRole('button', { name: 'Add slow.txt' }).click()
  const mark = page.getByRole('navigation', { name: 'Main' }).getByText('uploading')
  for (const view of ['Overview', 'Files', 'Settings']) {
    await goTo(page, view)
    await expect(mark).toBeAttached()
  }
  await expectAccessible(page)
  const prompt = page.waitForEvent('dialog')
  await page.close({ runBeforeUnload: true })
  const dialog = await prompt
  expect(dialog.type()).toBe('beforeunload')
  await dialog.dismiss()

  await release()
  await expect(page.getByText('Added slow.txt')).toBeVisible()
  await expect(mark).toBeHidden()
  // The upload has finished, so the page must close without a prompt. This handler dismisses any prompt, which would
  // keep the page open and fail the test.
  page.on('dialog', (unexpected) => {
    void unexpected.dismiss()
  })
  const closed = page.waitForEvent('close')
  await page.close({ runBeforeUnload: true })
  await closed
})

test('pauses uploads while the peer restarts and then resumes them', async ({ page, cluster }) => {
  const node = await cluster.peer('node')
  await page.goto(`${node.base}/webui/#/pins`)
  await addFile(page, textFile('before.txt', 'before'))
  await goTo(page, 'Add')
  const release = await holdUploads(page)
  await page.getByLabel('Files to add').setInputFiles([
    textFile('under-way.txt', 'under way'),
    textFile('waiting.txt', 'waiting')
  ])
  await page.getByRole('button', { name: 'Add 2 items' }).click()
  await node.stop()
  await release()
  await expect(uploadsOf(page).filter({ hasText: 'under-way.txt' })).toContainText('waiting for the machine')
  await expect(page.getByText('Uploads will resume automatically.')).toBeVisible()
  await expectInside(page)
  await node.start()
  await expect(uploadsOf(page).getByRole('link')).toHaveCount(3)
  await isLive(page)
  await goTo(page, 'Files')
  for (const name of ['under-way.txt', 'waiting.txt']) await expect(rowOf(page, name)).toBeVisible()
})
