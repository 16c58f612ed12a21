/** Tests that a change does what its dialog says, and that a single file comes back in one step. */
import { encryptionTo, generateKey } from '../../../src/age.ts'
import { toArray } from '../../../src/base/async/to-array.ts'
import { untilCandidates } from '../../candidates.ts'
import { freePort } from '../../ports.ts'
import { idOf } from '../../processes.ts'
import {
  answer,
  checkbox,
  chooseCopies,
  click,
  drop,
  entriesOf,
  errorsOf,
  expectAccessible,
  expectFits,
  goTo,
  isLive,
  show,
  textFile
} from '../support/dashboard.ts'
import { apiOf, uploadOf } from '../support/family-folder.ts'
import { expect, test } from '../support/fixtures.ts'

for (const mode of ['server', 'tab']) {
  test(`restores files and versions in the dashboard of a ${mode}`, async ({ page, cluster }) => {
    const errors = errorsOf(page)
    const node = await cluster.peer('node')
    const { names, put, filesIn } = apiOf(node.base)
    const dialog = page.getByRole('dialog')
    const { version: first } = await names.publish('family', {
      kind: 'folder',
      entries: uploadOf({ 'a.txt': 'one', 'b.txt': 'b' })
    })
    await put({ 'a.txt': 'two' })
    await page.goto(`${node.base}/webui/#${mode === 'tab' ? await cluster.link([node]) : ''}`)
    if (mode === 'tab') await click(page, 'Join')
    await isLive(page)
    await show(page, '#/names/family')
    const removeB = async (): Promise<void> => {
      await click(page, 'Remove b.txt')
      await click(dialog, 'Remove')
      await expect(entriesOf(page).filter({ hasText: 'b.txt' })).toBeHidden()
    }

    await test.step('undo a removal, and keep what someone else has added since', async () => {
      await removeB()
      await put({ 'c.txt': 'c' })
      await click(page, 'Undo')
      await expect(entriesOf(page)).toHaveText(['a.txt', 'b.txt', 'c.txt'])
      await expect(page.getByRole('list', { name: 'Versions' })).toContainText(
        /by node.*added c\.txt.*removed b\.txt.*changed a\.txt/
      )
      await expectFits(page)
    })

    await test.step('restore a file from its history', async () => {
      await entriesOf(page).first().click()
      await click(page, 'History…')
      await expect(dialog.getByRole('listitem')).toHaveText([/Current.*Changed · by node/, /oldest kept version/])
      await expectAccessible(page)
      await answer(page, 'History of “a.txt”', 'Restore this file')
      await click(page.getByRole('dialog', { name: 'Restore “a.txt”' }), 'Restore')
      await expect(page.getByRole('region', { name: 'Text of' })).toHaveText('one')
      expect(await filesIn()).toEqual({ 'a.txt': 'one', 'b.txt': 'b', 'c.txt': 'c' })
    })

    await test.step('restore a file from Recently removed', async () => {
      await show(page, '#/names/family')
      await removeB()
      await goTo(page, 'Files')
      await page.getByRole('link', { name: 'Recently removed' }).click()
      await expect(page.getByRole('table', { name: 'Files removed from folders' })).toContainText('in family')
      await expectFits(page)
      await click(page, 'Restore b.txt')
      await expect.poll(filesIn).toHaveProperty(['b.txt'], 'b')
    })

    await test.step('name the files that restoring a version drops', async () => {
      await show(page, `#/names/family?version=${first.cid}&path=a.txt`)
      await expect(page.getByRole('button', { name: 'Restore this file' })).toBeVisible()
      await expectFits(page)
      await show(page, `#/names/family?version=${first.cid}`)
      await click(page, 'Restore this version')
      await expect(dialog.getByRole('listitem')).toHaveText(['removedc.txt'])
      await answer(page, '1 removed.', 'Cancel')
    })

    await test.step('restore a folder whose name is in use again', async () => {
      await names.remove('family')
      await names.publish('family', { kind: 'folder', entries: uploadOf({ 'new.txt': 'new' }) })
      await goTo(page, 'Files')
      await page.getByRole('link', { name: 'Recently removed' }).click()
      await page.getByRole('button', { name: /^Restore.*family/ }).click()
      await answer(page, '“family” has newer content', 'Restore as a copy')
      await expect(page.getByText('are now in “family (restored)”')).toBeVisible()
      expect(await filesIn()).toEqual({ 'new.txt': 'new' })
      expect((await names.get('family'))?.conflicts).toEqual([])
      expect(await filesIn((await names.get('family (restored)'))?.current.content)).toEqual({
        'a.txt': 'one',
        'b.txt': 'b',
        'c.txt': 'c'
      })
    })
    expect(errors).toEqual([])
  })
}

test('two tabs that upload into one folder at once both succeed', async ({ browser, cluster }) => {
  const node = await cluster.peer('node')
  const { names, filesIn, state } = apiOf(node.base)
  await names.publish('family', { kind: 'folder', entries: uploadOf({ 'a.txt': 'a' }) })
  const pages = [await browser.newPage(), await browser.newPage()]
  for (const page of pages) {
    await page.goto(`${node.base}/webui/#${await cluster.link([node])}`)
    await click(page, 'Join')
    await isLive(page)
    await show(page, '#/names/family')
    await expect(entriesOf(page)).toHaveCount(1)
  }
  await Promise.all(pages.map(async (page, at) => await drop(page, [textFile(`${at}.txt`, String(at).repeat(2e6))])))
  for (const page of pages) await expect(entriesOf(page)).toHaveText(['0.txt', '1.txt', 'a.txt'])
  expect([Object.keys(await filesIn()), (await state()).conflicts]).toEqual([['0.txt', '1.txt', 'a.txt'], []])
  for (const page of pages) await page.close()
})

test('a file that is dropped on an open encrypted file is encrypted, and a wrong key is called wrong', async ({ page, cluster }) => {
  const node = await cluster.peer('node')
  const { client, names, filesIn } = apiOf(node.base)
  const [own, stranger] = [await generateKey(), await generateKey()]
  const encryption = await encryptionTo([own.recipient])
  await names.publish('family', { kind: 'folder', entries: uploadOf({ 'a.txt': 'first secret' }) }, { encryption })
  await page.goto(`${node.base}/webui/#/names/family?path=a.txt`)
  await click(page, 'Enter the key…')
  await page.getByLabel('Private key').fill(stranger.identity)
  await click(page, 'Use this key')
  await expect(page.getByText('This is the wrong key')).toBeVisible()
  await page.getByLabel('Private key').fill(own.identity)
  await answer(page, 'Enter the key', 'Use this key')
  await expect(page.getByRole('region', { name: 'Text of' })).toHaveText('first secret')
  await drop(page, [textFile('b.txt', 'second secret')])
  await expect.poll(filesIn).toHaveProperty(['b.txt'], expect.stringMatching(/^age-encryption\.org/))
  expect((await toArray(client.pins())).filter(({ name }) => !name.endsWith('family'))).toEqual([])
})

test('a link opens only the selected file', async ({ page, cluster }) => {
  const port = await freePort()
  const gateway = 'http://192.168.1.5:8090'
  const env = { CLUSTER_GATEWAY_URL: gateway, CLUSTER_GATEWAY_LISTENMULTIADDRESS: `/ip4/127.0.0.1/tcp/${port}` }
  const node = await cluster.peer('node', { env })
  await apiOf(node.base).names.publish('family', { kind: 'folder', entries: uploadOf({ 'a.txt': 'a', 'b.txt': 'b' }) })
  await page.goto(`${node.base}/webui/#/names/family`)
  await checkbox(page, 'all').check()
  await expect(page.getByRole('button', { name: 'Share', exact: true })).toBeDisabled()
  await checkbox(page, 'a.txt').uncheck()
  await click(page, 'Share “b.txt”')
  await answer(page, /The link opens all of “.*b\.txt”, and nothing else/, 'Create private link')
  const link = new URL(await page.getByRole('dialog').getByRole('link', { name: gateway }).innerText())
  const open = async (path: string) => await fetch(`http://127.0.0.1:${port}${link.pathname}${path}`)
  expect([await (await open('')).text(), (await open('/a.txt')).status]).toEqual(['b', 404])

  await test.step('a link to dotfiles needs a confirmation', async () => {
    await apiOf(node.base).names.publish('app', { kind: 'folder', entries: uploadOf({ '.env': 'secret' }) })
    await page.keyboard.press('Escape')
    await show(page, '#/names/app')
    await click(page, 'Share')
    const question = page.getByRole('dialog', { name: 'Share hidden files too?' })
    for (const [button, count] of [['Cancel', 0], ['Share them too', 1]] as const) {
      await click(page, 'Create private link')
      await expect(question).toContainText('which often hold secrets: .env.')
      await expectFits(page)
      await click(question, button)
      await expect(page.getByRole('link', { name: gateway })).toHaveCount(count)
    }
  })
})

test('a repeated upload keeps the name and the copies of the stored file', async ({ page, cluster }) => {
  const node = await cluster.peer('node')
  await cluster.peer('other', {}, ['--bootstrap', (await idOf(node)).addresses.join()])
  const { client } = apiOf(node.base)
  await untilCandidates(client, 2)
  await page.goto(`${node.base}/webui/#/add`)
  await isLive(page)
  await drop(page, [textFile('tax.txt', 'same')])
  await chooseCopies(page, 2)
  await click(page, 'Add tax.txt')
  await expect(page.getByRole('heading', { name: '1 of 1 added' })).toBeVisible()
  await drop(page, [textFile('copy.txt', 'same')])
  await chooseCopies(page, 1)
  await page.getByLabel('Name', { exact: true }).first().fill('other')
  await page.getByRole('button', { name: /^Add (copy|other)/ }).click()
  await expect(page.getByText('already stored as tax.txt')).toBeVisible()
  await expectFits(page)
  expect(await toArray(client.pins())).toMatchObject([{
    name: 'tax.txt',
    replicationFactorMin: 2,
    replicationFactorMax: 2
  }])
})
