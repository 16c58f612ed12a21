/** Tests what a revoked or isolated machine says about itself, and the Access dialog. */
import type { Browser, Page } from '@playwright/test'
import { expectAccessible, expectInside, isLive } from '../support/dashboard.ts'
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

  for (const name of ['phone', 'app']) await server.pinswarm(`peers rm --revoke --force ${name}`)
  await expect(app.locator('body')).toContainText('revoked')
  await expect(app.evaluate(async () => await lab.peer.connected())).rejects.toThrow('RevokedError')
  await expect(app.evaluate(async () => await lab.peer.names.publish('a', 'b'))).rejects.toThrow('lost its access')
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
