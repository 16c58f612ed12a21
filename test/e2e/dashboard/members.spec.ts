/**
 * Every dashboard view, whether already open or freshly loaded, shows the correct replica counts as tabs and servers
 * join and leave.
 */
import type { Page } from '@playwright/test'
import { join } from 'node:path'
import { ClusterClient } from '../../../src/api/client.ts'
import { untilCandidates } from '../../candidates.ts'
import { fastFailureDetection, idOf } from '../../processes.ts'
import { addFile, expectAccessible, goTo, isLive, machineOf, rowOf, textFile } from '../support/dashboard.ts'
import { ctl, expect, joinTab, root, test } from '../support/fixtures.ts'

interface Expected {
  /** The status and replica count that the pin list should show for the pin. */
  readonly row: readonly [status: string, copies: string]
  readonly holders: string
  /** Expected state of the other server in the overview. */
  readonly other: string | RegExp
  readonly headline: RegExp
  /** The short form of the headline, in the header of the other views. */
  readonly short: RegExp
}

const name = 'shared.txt'
const otherComputer = { CLUSTER_HOSTID: 'other' }
/**
 * After a scan that had to wait for a hung server, the inventory rests for up to 30 s. A page then polls it within
 * 10 s, which together exceeds the default timeout.
 */
const nextInventory = { timeout: 60_000 }

async function expectViews (
  page: Page,
  cid: string,
  { row, holders, other, headline, short }: Expected
): Promise<void> {
  await goTo(page, 'Files')
  for (const text of row) await expect(rowOf(page, name)).toContainText(text, nextInventory)
  expect(
    await rowOf(page, name).locator('.c-status').evaluate((cell) => cell.scrollWidth - cell.clientWidth),
    'the status text is clipped'
  ).toBeLessThanOrEqual(0)
  await expect(page.getByRole('banner').getByRole('link', { name: /item|file|server/ })).toHaveText(short)
  await goTo(page, 'Overview')
  await expect(page.getByRole('heading', { level: 1 })).toHaveText(headline)
  await expect(machineOf(page, 'other').filter({ has: page.getByRole('heading', { name: 'other' }) })).toContainText(
    other
  )
  await page.evaluate((address) => {
    location.hash = address
  }, `#/pins/${cid}`)
  await expect(page.getByRole('main').getByRole('status').first()).toContainText(holders)
  await goTo(page, 'Files')
}

test.setTimeout(240_000)

test('replica counts ignore guest tabs, drop when a server fails and recover when it returns', async ({ browser, page, cluster, tabs }) => {
  const node = await cluster.peer('node', { env: fastFailureDetection })
  const { addresses } = await idOf(node)
  const bootstrap = [
    '--bootstrap',
    addresses.find((address) => address.includes('/tcp/') && !address.includes('/ws')) ?? ''
  ]
  const other = await cluster.peer('other', { env: { ...fastFailureDetection, ...otherComputer } }, bootstrap)
  const address = `${node.base}/webui/#/pins`
  const notFound: string[] = []
  page.on('response', (response) => response.status() === 404 && notFound.push(response.url()))
  await page.goto(address)
  await isLive(page)
  const cid = await addFile(page, textFile(name, 'kept by two servers'))
  const single = {
    name: 'only.txt',
    replicationFactorMin: 1,
    replicationFactorMax: 1,
    userAllocations: [(await idOf(other)).id]
  }
  const client = new ClusterClient({ url: node.base })
  await untilCandidates(client, 2)
  for await (const _ of client.add([{ kind: 'file', path: 'only.txt', content: new Blob(['one copy']) }], single)) {
    continue
  }
  const expectInBothPages = async (expected: Expected): Promise<void> => {
    const fresh = await page.context().newPage()
    await fresh.goto(address)
    await Promise.all([page, fresh].map(async (each) => {
      await expectViews(each, cid, expected)
    }))
    await fresh.close()
  }
  const healthy: Expected = {
    row: ['Safe', '2/2'],
    holders: '2 of 2 copies',
    other: 'Online',
    headline: /^1 item .*is safe, with 2 copies$/,
    short: /1 of 2 items safe/
  }
  await expectInBothPages(healthy)

  const guest = await tabs.open(browser)
  await joinTab(guest, { join: await cluster.link([node]) })
  await guest.context().close()
  await expectInBothPages(healthy)

  const degraded: Expected = {
    row: ['At risk', '1/2'],
    holders: '1 of 2 copies, 1 unreachable',
    other: /Offline.*Last seen.*1 item with no other reachable copy/,
    headline: /^This machine reaches no other server$/,
    short: /No other server is reachable/
  }
  // Simulates a hung peer, whose connections stay open.
  process.kill(other.pid(), 'SIGSTOP')
  await expectInBothPages(degraded)
  process.kill(other.pid(), 'SIGCONT')
  await expectInBothPages(healthy)

  await other.stop('SIGKILL')
  await page.getByRole('banner').getByRole('link', { name: degraded.short }).click()
  await expect(rowOf(page, 'only.txt')).toBeVisible()
  await page.goto(`${node.base}/webui/#/peers`)
  await expect(page.getByRole('list', { name: 'History, newest first' })).toContainText('only.txt')
  await expect(page.locator('.network-node.silent')).toContainText('other')
  await expect(page.getByRole('main')).toContainText('1 item has no reachable copy: other has been offline since')
  await page.getByRole('button', { name: 'Replace…' }).first().click()
  await expect(page.getByRole('dialog')).toContainText('1 item has no copy on any reachable machine')
  await expectAccessible(page)
  await page.keyboard.press('Escape')

  await node.stop()
  await node.start()
  await expectInBothPages(degraded)

  await other.start(bootstrap)
  await expectInBothPages(healthy)
  expect(notFound).toEqual([])
})

test('a newly joined tab shows the same replica counts as a server', async ({ browser, cluster, tabs }) => {
  const node = await cluster.peer('node')
  const { addresses } = await idOf(node)
  const other = await cluster.peer('other', { env: otherComputer }, [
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
  const healthy: Expected = {
    row: ['Safe', '2/2'],
    holders: '2 of 2 copies',
    other: 'Online',
    headline: /^1 item .*is safe, with 2 copies$/,
    short: /1 item is safe/
  }
  await expectViews(phone, cid, healthy)

  const guest = await tabs.open(browser)
  await joinTab(guest, { join: await cluster.link([node]) })
  await guest.context().close()
  await expectViews(phone, cid, healthy)

  await other.stop('SIGKILL')
  const atRisk = { headline: /^1 item has too few copies$/, short: /1 item has too few copies/ }
  await expectViews(phone, cid, {
    ...atRisk,
    row: ['At risk', '1/2'],
    holders: '1 of 2 copies, 1 unreachable',
    other: /Offline.*Last seen/
  })
  await phone.reload()
  // Expects "waiting for ping" after the reload, because a peer that has just started waits three ping intervals before
  // it reports another peer as offline.
  await expectViews(phone, cid, {
    row: ['At risk', '1/2'],
    holders: '1 of 2 copies',
    other: 'Offline',
    ...atRisk
  })
  await context.close()
})
