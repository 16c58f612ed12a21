/** Tests the dashboard with a peer running in the tab, starting from a join link. */
import type { Page } from '@playwright/test'
import { join } from 'node:path'
import { ClusterClient } from '../../../src/api/client.ts'
import { toArray } from '../../../src/base/async/to-array.ts'
import { decodeJoinLink, encodeJoinFragment } from '../../../src/network/join/join-link.ts'
import { untilCandidates } from '../../candidates.ts'
import { idOf, type PeerProcess } from '../../processes.ts'
import { addFile, drop, errorsOf, expectAccessible, goTo, isLive, rowOf, textFile } from '../support/dashboard.ts'
import { ctl, expect, root, statusesOf, test } from '../support/fixtures.ts'
import { serveFolder } from '../support/static-site.ts'

/** Opens the dashboard that a peer serves, with a join link. */
const openLink = async (page: Page, node: PeerProcess, fragment: string): Promise<void> => {
  await page.goto(`${node.base}/webui/#${fragment}`)
}

test('a tab that joins by link can add and unpin files, and keeps its pins after a reload', async ({ page, cluster }) => {
  const errors = errorsOf(page)
  const node = await cluster.peer('node')
  const link = await cluster.link([node])
  await openLink(page, node, link)
  await expect(page.getByRole('heading', { name: 'Join ipfs-cluster' })).toBeVisible()
  // The secret is removed from the URL and the browser history immediately.
  expect(page.url()).not.toContain('join=')
  await expect(page.getByText('Open, add and remove files')).toBeVisible()
  await page.getByText('Technical details').click()
  await expect(page.getByText('trusted_peers')).toBeVisible()
  await expectAccessible(page)
  await page.getByRole('button', { name: 'Join' }).click()
  await isLive(page)
  await goTo(page, 'Files')
  await expect(page.getByRole('heading', { name: 'No files yet' })).toBeVisible()

  const cid = await addFile(page, textFile('from-tab.txt', 'kept by a tab'))
  await expect(page.getByText('1 of 1 copy, plus 1 browser tab')).toBeVisible()
  await expect(page.getByRole('region', { name: 'Text of from-tab.txt' })).toHaveText('kept by a tab')
  await expectAccessible(page)
  const { id } = await idOf(node)
  await expect.poll(async () => (await statusesOf(node, cid))[id]).toBe('pinned')

  await goTo(page, 'Files')
  await expect(rowOf(page, 'from-tab.txt')).toContainText('One copy')
  await drop(page, [textFile('dropped.txt', 'dropped')])
  await page.getByRole('button', { name: 'Add dropped.txt' }).click()
  await expect(page.getByRole('region', { name: 'Uploads' }).getByRole('link')).toHaveCount(2)

  await page.reload()
  await isLive(page)
  await goTo(page, 'Files')
  await expect(rowOf(page, 'from-tab.txt')).toBeVisible()
  await rowOf(page, 'from-tab.txt').getByRole('link').click()
  await page.getByRole('button', { name: 'Remove' }).click()
  await expect.poll(async () => await ctl(node, 'pin', 'ls')).not.toContain(cid)
  await page.getByRole('button', { name: 'Undo' }).click()
  await expect.poll(async () => await ctl(node, 'pin', 'ls')).toContain(cid)
  expect(errors).toEqual([])
})

test('a phone that joins late sees who invited it, that it is connecting, and the earlier files and machines', async ({ page, cluster }) => {
  const node = await cluster.peer('home-nas')
  const other = await cluster.peer('office-mini', {}, ['--bootstrap', (await idOf(node)).addresses.join()])
  const client = new ClusterClient({ url: node.base })
  await untilCandidates(client, 2)
  const options = { name: 'old.txt', replicationFactorMin: 2, replicationFactorMax: 2 }
  const [added] = await toArray(client.add([{ kind: 'file', path: 'old.txt', content: new Blob(['old']) }], options))
  await other.stop()
  const link = decodeJoinLink((await client.invite()).fragment)
  if (link === undefined) throw new Error('the server returned no join link')

  await page.setViewportSize({ width: 375, height: 740 })
  await openLink(page, node, encodeJoinFragment({ ...link, secret: cluster.secret }))
  await expect(page.getByRole('heading', { name: 'Join the cluster of home-nas' })).toBeVisible()
  await expect(page.getByText('“home-nas” invites you to use the files of “ipfs-cluster”')).toBeVisible()
  await expectAccessible(page)
  const headings = await page.evaluateHandle(() => {
    const seen = new Set<string>()
    new MutationObserver(() => seen.add(document.querySelector('.summary h1')?.textContent ?? ''))
      .observe(document.body, { subtree: true, childList: true, characterData: true })
    return seen
  })
  await page.getByRole('button', { name: 'Join' }).click()
  await expect(page.getByText('Caught up: “old.txt” was added or changed earlier')).toBeVisible()
  await expect(page.getByRole('heading', { level: 1 })).toContainText('1 item')
  const shown = await headings.evaluate((seen) => [...seen].join('\n'))
  expect(shown).toContain('Connecting to the cluster…')
  expect(shown).not.toMatch(/unknown|reaches no/)

  await page.goto(`${node.base}/webui/#/pins/${String(added?.cid)}`)
  const table = page.getByRole('region', { name: 'Status on each machine' })
  await expect(table.getByRole('row', { name: 'office-mini' })).toContainText('unreachable')
  expect(await table.evaluate(({ scrollWidth, clientWidth }) => scrollWidth - clientWidth)).toBe(0)
})

test('asks for the secret if the link omits it, and asks again after a reload unless it was saved', async ({ page, cluster }) => {
  const node = await cluster.peer('node')
  const link = await cluster.link([node])
  const fields = JSON.parse(Buffer.from(link.slice('join='.length), 'base64url').toString()) as Record<string, unknown>
  delete fields['s']
  await openLink(page, node, `join=${Buffer.from(JSON.stringify(fields)).toString('base64url')}`)
  await page.getByLabel('Cluster secret').fill('abc')
  await page.getByRole('button', { name: 'Join' }).click()
  await expect(page.getByText('64 characters')).toBeVisible()
  await page.getByLabel('Cluster secret').fill(cluster.secret)
  await page.getByLabel('Stay logged in on this device').uncheck()
  await expectAccessible(page)
  await page.getByRole('button', { name: 'Join' }).click()
  await isLive(page)

  await page.reload()
  await expect(page.getByLabel('Cluster secret')).toBeVisible()
  await expectAccessible(page)
  await page.getByLabel('Cluster secret').fill(cluster.secret)
  await page.getByRole('button', { name: 'Start' }).click()
  await isLive(page)
})

test('a second tab shares the first tab’s peer and keeps working after the first tab closes', async ({ page, cluster }) => {
  const node = await cluster.peer('node')
  await openLink(page, node, await cluster.link([node]))
  await page.getByRole('button', { name: 'Join' }).click()
  await isLive(page)
  await addFile(page, textFile('first.txt', 'from the first tab'))
  const second = await page.context().newPage()
  const errors = errorsOf(second)
  await second.goto(`${node.base}/webui/#/pins`)
  await isLive(second)
  await expect(rowOf(second, 'first.txt')).toBeVisible()
  const cid = await addFile(second, textFile('second.txt', 'from the second tab'))
  await expect(second.getByRole('region', { name: 'Text of second.txt' })).toHaveText('from the second tab')
  await goTo(page, 'Files')
  await expect(rowOf(page, 'second.txt')).toBeVisible()
  expect(await ctl(node, 'pin', 'ls')).toContain(cid)

  await page.close()
  await addFile(second, textFile('third.txt', 'after the first tab closed'))
  await expect.poll(async () => await ctl(node, 'pin', 'ls')).toContain('third.txt')
  expect(errors).toEqual([])
})

test('lists the missing browser requirements on an insecure origin', async ({ cluster, launchOptions, playwright }) => {
  const node = await cluster.peer('node', { env: { CLUSTER_ALLOWEDAPIHOSTS: 'cluster.test' } })
  // Opens the dashboard under the host name cluster.test, which is insecure: without HTTPS, only localhost is a secure
  // context.
  const browser = await playwright.chromium.launch({
    ...launchOptions,
    args: [...launchOptions.args ?? [], '--host-resolver-rules=MAP cluster.test 127.0.0.1']
  })
  try {
    const page = await (await browser.newContext()).newPage()
    await page.goto(`${node.base.replace('127.0.0.1', 'cluster.test')}/webui/#${await cluster.link([node])}`)
    await expect(page.getByText('a secure context')).toBeVisible()
    await expect(page.getByText('A page is secure only over HTTPS or on localhost.')).toBeVisible()
    await expect(page.getByRole('button', { name: 'Join' })).toBeHidden()
    await expectAccessible(page)
  } finally {
    await browser.close()
  }
})

test('reports a damaged join link and offers the other ways to connect', async ({ page, cluster }) => {
  const node = await cluster.peer('node')
  await openLink(page, node, 'join=broken')
  await expect(page.getByText('the join link is damaged')).toBeVisible()
  await expectAccessible(page)
  await page.getByLabel('REST API URL').fill(node.base)
  await page.getByRole('button', { name: 'Connect' }).click()
  await isLive(page)
})

test('reports unreachable peers, keeps showing the pinset and reconnects', async ({ page, cluster }) => {
  const node = await cluster.peer('node')
  await openLink(page, node, await cluster.link([node]))
  await page.getByRole('button', { name: 'Join' }).click()
  await isLive(page)
  await addFile(page, textFile('stays.txt', 'stays'))
  await goTo(page, 'Files')
  await node.stop()
  await expect(page.getByText('No other machine is reachable.')).toBeVisible()
  await expect(rowOf(page, 'stays.txt')).toBeVisible()
  await node.start()
  await isLive(page)
})

test('does not run scripts in a pinned image when a static server hosts the dashboard', async ({ page }) => {
  const site = await serveFolder(join(root, 'dist/webui'))
  try {
    await page.goto(site.url)
    await expect(page.getByRole('heading', { name: 'Choose a machine' })).toBeVisible()
    // Simulates "Open image in new tab" on a preview. The new document has the dashboard's origin, so a script in it
    // could read the stored cluster secret.
    const popup = page.waitForEvent('popup')
    await page.evaluate(() => {
      const picture =
        `<svg xmlns="http://www.w3.org/2000/svg"><script>localStorage.setItem('ran', 'yes')</script><text y="20">picture</text></svg>`
      open(URL.createObjectURL(new Blob([picture], { type: 'image/svg+xml' })))
    })
    await expect((await popup).getByText('picture')).toBeVisible()
    expect(await page.evaluate(() => localStorage.getItem('ran'))).toBeNull()
  } finally {
    await site.close()
  }
})
