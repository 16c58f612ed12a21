/** Tests what a revoked or isolated machine says about itself, the Access dialog, and what a member's tab shares. */
import type { Browser, Page } from '@playwright/test'
import { freePort } from '../../ports.ts'
import { addFile, errorsOf, expectAccessible, expectInside, isLive, textFile } from '../support/dashboard.ts'
import { expect, joinTab, test } from '../support/fixtures.ts'
import type { Machine } from '../support/machines.ts'

const invite = async (server: Machine): Promise<string> =>
  /http\S+#\S+/.exec(await server.pinswarm('invite --uses 1'))?.[0] ?? ''

async function joinDashboard (browser: Browser, server: Machine, name: string): Promise<Page> {
  const page = await (await browser.newContext()).newPage()
  await page.goto(await invite(server))
  await page.getByRole('textbox').first().fill(name)
  await page.getByRole('button', { name: 'Join' }).click()
  await isLive(page)
  return page
}

async function expectOwnSituation (page: Page, headline: string | RegExp): Promise<void> {
  await expect(page.getByRole('heading', { level: 1 })).toHaveText(headline)
  await expect(page.getByRole('heading', { name: 'Needs attention' })).toHaveCount(0)
  await expectAccessible(page)
}

test('a revoked tab says so, and recovers when it is admitted again', async ({ browser, machines, tabs }) => {
  const server = await machines.start('server')
  await server.add('note')
  const phone = await joinDashboard(browser, server, 'phone')
  const app = await tabs.open(browser)
  await joinTab(app, { join: await invite(server), name: 'app' })
  await app.evaluate(() =>
    lab.peer.addEventListener('connection:changed', ({ detail }) => document.body.append(detail))
  )
  await expect.poll(server.roles).toMatchObject({ phone: 'member', app: 'member' })

  await app.evaluate(async () => await lab.peer.names.publish('notes', 'only on the server'))

  for (const name of ['phone', 'app']) await server.pinswarm(`peers rm --revoke --force ${name}`)
  await expect(app.locator('body')).toContainText('revoked')
  await expect(app.evaluate(async () => await lab.peer.connected())).rejects.toThrow('RevokedError')
  await expect(app.evaluate(async () => await lab.peer.names.publish('a', 'b'))).rejects.toThrow('lost its access')
  const save = app.evaluate(async () => {
    const { names } = lab.peer
    const saving = names.update('notes', async ([current]) => current ? await names.read(current) : '')
    return await saving.catch((error: { readonly errorCode: string }) => error.errorCode)
  })
  expect(await save).toBe('untrusted_peer')
  for (const _ of ['at once', 'after a reload']) {
    await expectOwnSituation(phone, 'This browser has lost its access to the cluster')
    await expect(phone.getByRole('banner').getByRole('status')).toHaveText('No access')
    await phone.reload()
  }
  await server.pinswarm((await phone.locator('code').innerText()).replace('pinswarm ', ''))
  await isLive(phone)
  await expect(phone.getByRole('heading', { level: 1 })).not.toContainText('lost its access')
  await phone.context().close()
})

test('a tab that was revoked while it was closed never counts as connected', async ({ browser, machines, tabs }) => {
  const server = await machines.start('server')
  const app = await tabs.open(browser)
  await joinTab(app, { join: await invite(server), name: 'app' })
  await app.evaluate(async () => await lab.peer.stop())
  await server.pinswarm('peers rm --revoke --force app')
  const states = await app.evaluate(async () => {
    const seen: string[] = []
    lab.peer.addEventListener('connection:changed', ({ detail }) => seen.push(detail))
    await lab.peer.start()
    // The tab dials again every 5 s.
    await lab.peer.connected({ signal: AbortSignal.timeout(12_000) }).catch(() => seen.push('timed out'))
    return seen
  })
  expect(states).toEqual(['connecting', 'offline', 'timed out'])
  await app.evaluate(async () => void await Promise.all([lab.peer.stop(), lab.peer.start()]))
  await expect.poll(async () => await app.evaluate(() => lab.peer.connection)).toBe('offline')
  const put = app.evaluate(async () => await lab.peer.put('text', { signal: AbortSignal.timeout(4000) }))
  await expect(put).rejects.toThrow('timed out')
})

test('a server says first that it reaches nobody, or that it was revoked', async ({ machines, page }) => {
  const first = await machines.start('first')
  const second = await machines.join('second', first)
  await expect.poll(first.servers).toBe(2)
  await first.add('note', '--wait')
  await page.goto(`${second.url}/webui/`)
  await expect(page.getByRole('heading', { level: 1 })).toHaveText(/has 2 copies, but all on one computer$/)
  await page.locator('.summary').getByRole('button', { name: 'Add a machine…' }).click()
  await page.getByRole('dialog', { name: 'Add a machine' }).getByRole('button', { name: 'Close' }).last().click()
  await first.pinswarm('peers rm --revoke second')
  await expectOwnSituation(page, 'This machine has lost its access to the cluster')
  expect(await second.onTerminal('status')).toMatch(/^This machine has lost its access/)

  await first.pinswarm('peers set second --role reader')
  await expect(page.getByRole('heading', { level: 1 })).not.toContainText('lost its access', { timeout: 60_000 })
  await expect.poll(async () => await second.client.connection()).toBe('connected')
  await first.stop()
  await expect(page.getByRole('heading', { level: 1 })).toHaveText('This machine reaches no other server', {
    timeout: 90_000
  })
  await expectOwnSituation(page, 'This machine reaches no other server')
  expect(await second.onTerminal('status')).toMatch(/^This machine reaches no other server(?![^]*What to do)/)
})

test('Access explains the modes, forgets a closed browser, and returns the focus', async ({ browser, machines, page, tabs }) => {
  const server = await machines.start('server')
  const app = await tabs.open(browser)
  await joinTab(app, { join: await invite(server), name: 'old-phone' })
  await server.pinswarm('peers mode closed')
  await page.goto((await server.pinswarm('settings link')).trim())
  await page.getByRole('link', { name: 'Overview' }).click()
  const [dialog, opener] = [page.getByRole('dialog'), page.getByRole('button', { name: 'Access…' })]
  const row = dialog.getByRole('list', { name: 'Roles' }).getByRole('listitem').filter({ hasText: 'old-phone' })
  await opener.click()
  await expect(dialog.getByRole('list', { name: 'Modes' }).getByRole('listitem')).toHaveText([
    /^open: /,
    /^restricted: /,
    /^closed: .*current mode$/
  ])
  await expect(row).toContainText('browser, online')
  await app.evaluate(async () => await lab.peer.stop())
  await expect(row).toContainText('browser, last seen')
  await page.setViewportSize({ width: 360, height: 740 })
  await expectInside(page)
  await expectAccessible(page)

  await dialog.getByRole('button', { name: 'Forget closed browsers…' }).click()
  await dialog.getByLabel(/^old-phone, last seen/).check()
  await expectAccessible(page)
  await dialog.getByRole('button', { name: 'Forget 1 browser' }).click()
  await expect(dialog.getByRole('list', { name: 'Roles' }).getByRole('listitem')).toHaveCount(1)
  await page.keyboard.press('Escape')
  await expect(opener).toBeFocused()
  expect(await server.roles()).toEqual({ server: 'manager' })

  await app.evaluate(async () => await lab.peer.start())
  await expect.poll(async () => await app.evaluate(() => lab.peer.connection)).toBe('offline')
  await app.evaluate(async () => await lab.peer.stop())
  await joinTab(app, { join: await invite(server), name: 'old-phone' })
  expect(await server.roles()).toEqual({ 'server': 'manager', 'old-phone': 'member' })
})

test('a phone that has joined shares a file, and its links outlive its revocation', async ({ page, machines }) => {
  const errors = errorsOf(page)
  const port = await freePort()
  const server = await machines.create('attic', { CLUSTER_GATEWAY_LISTENMULTIADDRESS: `/ip4/127.0.0.1/tcp/${port}` })
  await server.start()
  await page.setViewportSize({ width: 390, height: 844 })
  await page.goto(await invite(server))
  await page.getByRole('button', { name: 'Join' }).click()
  await isLive(page)
  await addFile(page, textFile('trip.txt', 'beach'))
  await page.getByRole('button', { name: 'Share', exact: true }).click()
  const dialog = page.getByRole('dialog')
  const press = async (name: string): Promise<void> => await dialog.getByRole('button', { name }).first().click()
  // Only the server itself can open a gateway on its loopback address.
  await expect(dialog).toContainText('Links need a gateway that other devices can reach')
  // After its restart, the server lists the tab only when the next ping arrives.
  const findTab = async () => (await server.client.members()).find(({ kind }) => kind === 'tab')
  await expect.poll(findTab).toBeDefined()
  const tab = await findTab()

  await server.stop()
  await page.keyboard.press('Escape')
  await expect(page.getByText('No other machine is reachable.')).toBeVisible()
  await page.getByRole('button', { name: 'Share', exact: true }).click()
  await expect(dialog.getByRole('alert')).toContainText('needs a server to share files')
  const gateway = server.env['CLUSTER_GATEWAY_URL'] = 'http://192.168.1.5:8090'
  await server.start()

  const shownLink = async (): Promise<string> => await dialog.getByRole('link', { name: gateway }).innerText()
  /** Requests a link from the gateway's listener, as if it had the address in `gateway.url`. */
  const open = async (link: string): Promise<string | number> => {
    const response = await fetch(link.replace(gateway, `http://127.0.0.1:${port}`))
    return response.ok ? await response.text() : response.status
  }
  await press('Make public')
  const publicLink = await shownLink()
  expect(await open(publicLink)).toBe('beach')
  await press('Stop sharing')
  await expect(dialog.getByRole('button', { name: 'Make public' })).toBeVisible()
  expect(await open(publicLink)).toBe(404)

  await press('Create private link')
  const revoked = await shownLink()
  expect(await open(revoked)).toBe('beach')
  await press('Revoke')
  await dialog.getByLabel('Who is it for?').fill('Ana')
  expect(await open(revoked)).toBe(404)
  await press('Create private link')
  const kept = await shownLink()
  await expect(dialog.getByRole('listitem')).toHaveText([new RegExp(`^Ana.*By ${tab?.name}`)])
  await expectInside(page)
  await expectAccessible(page)

  expect(await server.pinswarm(`peers rm --revoke ${tab?.id.toString()}`)).toContain('It created 1 private link')
  expect(await server.pinswarm('share --links')).toContain(tab?.name)
  expect(await open(kept)).toBe('beach')
  await press('Revoke')
  await expect(dialog.getByRole('alert')).toContainText('Could not revoke the link')
  expect(await open(kept)).toBe('beach')
  expect(errors.filter((error) => !error.includes('WebSocket connection'))).toEqual([])
})
