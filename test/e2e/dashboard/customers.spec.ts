/** Tests the drive of a customer, and how the operator manages customers. */
import type { Browser, Page } from '@playwright/test'
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { openLevelStore } from '../../../node/store/level-store.ts'
import { toArray } from '../../../src/base/async/to-array.ts'
import { Samples } from '../../../src/features/customers/samples.ts'
import { freePort } from '../../ports.ts'
import {
  answer,
  click,
  download,
  drop,
  entriesOf,
  errorsOf,
  expectAccessible,
  expectFits,
  goTo,
  rowOf,
  textFile
} from '../support/dashboard.ts'
import { uploadOf } from '../support/family-folder.ts'
import { expect, test } from '../support/fixtures.ts'
import type { Machine, Machines } from '../support/machines.ts'

const gateway = 'http://192.168.1.5:8090'

async function startService (machines: Machines) {
  const port = await freePort()
  const server = await machines.create('attic', {
    CLUSTER_CREDENTIALS: 'ada:analytical',
    CLUSTER_RESTAPI_BASICAUTHCREDENTIALS: 'ada:analytical',
    CLUSTER_GATEWAY_URL: gateway,
    CLUSTER_GATEWAY_LISTENMULTIADDRESS: `/ip4/127.0.0.1/tcp/${port}`,
    NODE_OPTIONS: `--import=${join(import.meta.dirname, '../support/clock-ahead.ts')}`
  })
  const clock = server.env['CLOCK_AHEAD_FILE'] = join(server.folder, 'clock')
  await server.start()
  return {
    server,
    /** Returns the text of a link, or the status of its refusal. */
    open: async (link: string): Promise<string | number> => {
      const response = await fetch(link.replace(gateway, `http://127.0.0.1:${port}`))
      return response.ok ? await response.text() : response.status
    },
    clock
  }
}

async function openSettings (page: Page, server: Machine): Promise<void> {
  await page.goto(`${server.url}/webui/#/settings`)
  await page.getByLabel('Username').fill('ada')
  await page.getByLabel('Password').fill('analytical')
  await click(page, 'Log in')
}

async function createCustomer (page: Page, id: string, rights: string): Promise<string> {
  const dialog = page.getByRole('dialog')
  await click(page, 'New customer…')
  await dialog.getByLabel('Customer ID').fill(id)
  await dialog.getByLabel('Quota').fill('1,000 MB')
  await dialog.getByLabel('Rights').selectOption(rights)
  await click(dialog, 'Create the login link')
  await expect(dialog).toContainText('is ambiguous')
  await dialog.getByLabel('Quota').fill('5 MB')
  await answer(page, 'New customer', 'Create the login link')
  const link = await dialog.getByRole('link').innerText()
  await answer(page, 'It works once', 'Done')
  return link
}

async function logIn (browser: Browser, link: string): Promise<Page> {
  const page = await (await browser.newContext()).newPage()
  await page.goto(link)
  await expect(page.getByRole('heading', { name: 'Open your files' })).toBeVisible()
  expect(page.url()).not.toContain('login=')
  await expectFits(page)
  await click(page, 'Log in on this device')
  return page
}

test('a customer logs in by a link, and sees only their own drive', async ({ page: admin, browser, machines }) => {
  const { server, open } = await startService(machines)
  await server.add('payroll.txt')
  await server.client.names.publish('users/cem/taxes', { kind: 'folder', entries: uploadOf({ 'a.txt': 'a' }) })
  await openSettings(admin, server)
  const link = await createCustomer(admin, 'bea', 'Store and share')
  await using page = await logIn(browser, link)
  const [errors, refused, dialog] = [errorsOf(page), [] as string[], page.getByRole('dialog')]
  page.on('response', (response) => void ([401, 403].includes(response.status()) && refused.push(response.url())))
  const expectPrivate = async (): Promise<void> => {
    await expect(page.locator('body')).not.toContainText(/attic|payroll|\bcem\b|users\/|machine|cluster|\bCID/i, {
      useInnerText: true
    })
    await expectFits(page)
    await expectAccessible(page)
  }
  await expect(page.getByRole('heading', { name: 'No files yet' })).toBeVisible()
  await expectPrivate()

  await test.step('the link works once', async () => {
    await using second = await logIn(browser, link)
    await expect(second.getByRole('alert')).toContainText('used')
  })

  let shared = ''
  await test.step('upload, preview, undo and share', async () => {
    await click(page, 'New folder')
    await dialog.getByLabel('Name', { exact: true }).fill('Trip')
    await answer(page, 'New folder', 'Create')
    await expect(page.getByText('This folder is empty.')).toBeVisible()
    await drop(page, [textFile('plan.txt', 'beach'), textFile('big.txt', 'x'.repeat(1e6))])
    await expect(entriesOf(page)).toHaveText(['big.txt', 'plan.txt'])
    await expect(page.getByRole('banner')).toContainText(/1\.\d MB of 5\.0 MB/)
    await click(page, 'Remove plan.txt')
    await click(dialog, 'Remove')
    await expect(entriesOf(page)).toHaveCount(1)
    await click(page, 'Undo')
    await expect(entriesOf(page)).toHaveCount(2)
    await expectPrivate()
    await entriesOf(page).last().click()
    await expect(page.getByRole('region', { name: 'Text of' })).toHaveText('beach')
    expect(String((await download(page)).bytes)).toBe('beach')
    await click(page, 'Share')
    await click(dialog, 'Create private link')
    shared = await dialog.getByRole('link', { name: gateway }).innerText()
    expect(await open(shared)).toBe('beach')
    await expectPrivate()
    await page.keyboard.press('Escape')
    await goTo(page, 'Add')
    await drop(page, [textFile('note.txt', 'note')])
    await expectPrivate()
    await click(page, 'Add note.txt')
    await expect(page.getByRole('heading', { name: '2 of 2 added' })).toBeVisible()
    await page.reload()
    await goTo(page, 'Files')
    for (const name of ['Trip', 'note.txt']) await expect(rowOf(page, name)).toContainText('Stored')
    await expectPrivate()
    await goTo(page, 'Settings')
    await expect(page.getByText('Your account')).toBeVisible()
    await expectPrivate()
    expect([errors, refused]).toEqual([[], []])
  })

  await test.step('the operator changes, suspends and removes the account', async () => {
    await expect(admin.getByRole('row', { name: 'bea' })).toContainText(/1\.\d MB/)
    await expectFits(admin)
    await click(admin, 'Change bea')
    await admin.getByRole('dialog').getByLabel('Quota').fill('9 MB')
    await answer(admin, 'Customer bea', 'Save the limits')
    await expect(page.getByRole('banner')).toContainText('of 9.0 MB')
    await click(admin, 'Change bea')
    await click(admin, 'Suspend…')
    await click(admin.getByRole('dialog', { name: 'Suspend bea?' }), 'Suspend')
    await expect(page.getByText('Your account is suspended')).toBeVisible()
    expect(await open(shared)).not.toBe('beach')
    await click(admin, 'Change bea')
    await click(admin.getByRole('dialog'), 'Remove…')
    const question = admin.getByRole('dialog', { name: 'Remove bea?' })
    await expect(question).toContainText(/2 names.*Trip/)
    await click(question, 'Remove')
    await expect(page.getByText('Your token has expired, or was revoked.')).toBeVisible()
    await expect.poll(async () => (await toArray(server.client.names.list())).map(({ name }) => name)).toEqual([
      'users/cem/taxes'
    ])
  })
})

test('a customer who must encrypt creates a key, and the server gets no names or contents', async ({ page: admin, browser, machines }) => {
  const { server } = await startService(machines)
  await openSettings(admin, server)
  await using page = await logIn(browser, await createCustomer(admin, 'bea', 'Encrypted only'))
  await click(page, 'New folder')
  await page.getByLabel('Name', { exact: true }).fill('Health')
  await click(page, 'Create')
  const key = await download(page, 'Create a key')
  await expectFits(page)
  const chooseKey = async (): Promise<void> =>
    await page.getByLabel('Key file').setInputFiles({ name: key.name, mimeType: 'text/plain', buffer: key.bytes })
  await chooseKey()
  await expect(page.getByText('This folder is empty.')).toBeVisible()
  await drop(page, [textFile('biopsy.txt', 'benign')])
  await expect(entriesOf(page)).toHaveText(['biopsy.txt'])
  await expectFits(page)
  await page.reload()
  await click(page, 'Enter the key…')
  await chooseKey()
  await entriesOf(page).click()
  await expect(page.getByRole('region', { name: 'Text of' })).toHaveText('benign')
  const stored = await server.client.get((await server.client.names.get('users/bea/Health'))?.current.content ?? '')
  const [entry] = stored.kind === 'directory' ? await toArray(stored.entries) : []
  expect(entry?.name).not.toContain('biopsy')
  expect(String(Buffer.concat(await toArray(server.client.cat(entry?.cid ?? ''))))).toMatch(/^age-encryption\.org/)
})

test('a link expires, and the CSV covers each recorded day', async ({ page, machines }) => {
  const { server, open, clock } = await startService(machines)
  await server.client.names.publish('users/bea/a', { kind: 'file', entries: uploadOf({ 'a.txt': 'a' }) })
  await openSettings(page, server)
  await goTo(page, 'Files')
  await rowOf(page, 'users/bea/a').getByRole('link').click()
  await click(page, 'Share')
  await page.getByLabel('Expires').selectOption('In 1 hour')
  await click(page, 'Create private link')
  const link = await page.getByRole('dialog').getByRole('link', { name: gateway }).innerText()
  expect(await open(link)).toBe('a')
  await page.keyboard.press('Escape')

  const month = `${new Date().getUTCFullYear() + 1}-03`
  await server.stop()
  const store = await openLevelStore(join(server.folder, 'leveldb'))
  const samples = new Samples(store)
  for (const day of [1, 2, 4]) {
    await samples.put(`${month}-0${day}`, { bytes: new Map([['bea', 65_536n]]), sent: new Map() })
  }
  await store.close()
  await writeFile(clock, `${month}-04T12:00Z`)
  await server.start()
  expect(await open(link)).toBe(404)
  await click(page, 'Share')
  await expect(page.getByRole('list', { name: 'Private links' })).toContainText('Expired')
  await page.keyboard.press('Escape')
  await goTo(page, 'Settings')
  await page.getByLabel('Month').selectOption(month)
  expect(String((await download(page, 'Export byte-days as CSV')).bytes)).toContain(
    `${month},users/bea/,196608,3,1,27,${month}-03,`
  )
})
