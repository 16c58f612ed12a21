/**
 * Every dashboard view, whether already open or freshly loaded, shows the correct replica counts as tabs and servers
 * join and leave.
 */
import type { Page } from '@playwright/test'
import { join } from 'node:path'
import { addFile, goTo, isLive, rowOf, textFile } from './support/dashboard.ts'
import { ctl, expect, idOf, joinTab, root, test } from './support/fixtures.ts'

interface Expected {
  /** The status and replica count that the pin list should show for the pin. */
  readonly row: readonly [status: string, copies: string]
  readonly holders: string
  /** Expected state of the other server in the Peers view. */
  readonly other: string | RegExp
}

const name = 'shared.txt'

async function expectViews (page: Page, cid: string, { row, holders, other }: Expected): Promise<void> {
  await goTo(page, 'Pins')
  for (const text of row) await expect(rowOf(page, name)).toContainText(text)
  expect(
    await rowOf(page, name).locator('.c-status').evaluate((cell) => cell.scrollWidth - cell.clientWidth),
    'the status text is clipped'
  ).toBeLessThanOrEqual(0)
  await goTo(page, 'Peers')
  await expect(
    page.getByRole('table', { name: 'Cluster peers' }).getByRole('row').filter({ hasText: 'other' })
  ).toContainText(other)
  await page.evaluate((address) => {
    location.hash = address
  }, `#/pins/${cid}`)
  await expect(page.getByRole('main').getByRole('status').first()).toContainText(holders)
  await goTo(page, 'Pins')
}

test.setTimeout(240_000)

test('replica counts ignore guest tabs, drop when a server fails and recover when it returns', async ({ browser, page, cluster, tabs }) => {
  const node = await cluster.peer('node')
  const { addresses } = await idOf(node)
  const bootstrap = [
    '--bootstrap',
    addresses.find((address) => address.includes('/tcp/') && !address.includes('/ws')) ?? ''
  ]
  const other = await cluster.peer('other', {}, bootstrap)
  const address = `${node.base}/webui/#/pins`
  await page.goto(address)
  await isLive(page)
  const cid = await addFile(page, textFile(name, 'kept by two servers'))
  const expectInBothPages = async (expected: Expected): Promise<void> => {
    const fresh = await page.context().newPage()
    await fresh.goto(address)
    await Promise.all([page, fresh].map(async (each) => {
      await expectViews(each, cid, expected)
    }))
    await fresh.close()
  }
  const healthy: Expected = { row: ['pinned', '2/2'], holders: '2 of 2 durable copies', other: 'online' }
  await expectInBothPages(healthy)

  const guest = await tabs.open(browser)
  await joinTab(guest, { join: await cluster.link([node]) })
  await guest.context().close()
  await expectInBothPages(healthy)

  const degraded: Expected = {
    row: ['1 unreachable', '1/2'],
    holders: '1 of 2 durable copies, 1 unreachable',
    other: /offline, last seen/
  }
  // Simulates a hung peer, whose connections stay open.
  process.kill(other.pid(), 'SIGSTOP')
  await expectInBothPages(degraded)
  process.kill(other.pid(), 'SIGCONT')
  await expectInBothPages(healthy)

  await other.stop('SIGKILL')
  await goTo(page, 'Activity')
  await expect(page.getByRole('list', { name: 'Events, newest first' })).toContainText(
    'other is not responding, so its copies are unreachable'
  )

  await node.stop()
  await node.start()
  await expectInBothPages(degraded)

  await other.start(bootstrap)
  await expectInBothPages(healthy)
})

test('a newly joined tab shows the same replica counts as a server', async ({ browser, cluster, tabs }) => {
  const node = await cluster.peer('node')
  const { addresses } = await idOf(node)
  const other = await cluster.peer('other', {}, [
    '--bootstrap',
    addresses.find((address) => address.includes('/tcp/') && !address.includes('/ws')) ?? ''
  ])
  const added = await ctl(node, '--enc', 'json', 'add', '--name', name, join(root, 'README.md'))
  const { cid } = JSON.parse(added) as { readonly cid: string }
  const link = `${node.base}/webui/#${await cluster.link([node])}`
  const context = await browser.newContext()
  const phone = await context.newPage()
  await phone.goto(link)
  await phone.getByRole('button', { name: 'Join' }).click()
  await isLive(phone)
  // The tab's first status request to the other server can fail, and an open list does not repeat it.
  await expect(async () => {
    await goTo(phone, 'Pins')
    await expect(rowOf(phone, name)).toContainText('2/2', { timeout: 15_000 }).catch(async (error: unknown) => {
      await phone.reload()
      throw error
    })
  }).toPass({ timeout: 75_000 })
  await expectViews(phone, cid, { row: ['pinned', '2/2'], holders: '2 of 2 durable copies', other: 'online' })

  const guest = await tabs.open(browser)
  await joinTab(guest, { join: await cluster.link([node]) })
  await guest.context().close()
  await expectViews(phone, cid, { row: ['pinned', '2/2'], holders: '2 of 2 durable copies', other: 'online' })

  await other.stop('SIGKILL')
  await expectViews(phone, cid, {
    row: ['1 unreachable', '1/2'],
    holders: '1 of 2 durable copies, 1 unreachable',
    other: /offline, last seen/
  })
  await phone.reload()
  // Expects "waiting for ping" after the reload, because a peer that has just started waits three ping intervals before
  // it reports another peer as offline.
  await expectViews(phone, cid, { row: ['pinned', '1/2'], holders: '1 of 2 durable copies', other: 'waiting for ping' })
  await context.close()
})
