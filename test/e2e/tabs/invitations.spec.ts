/** Tabs join with invitation keys, through the library and through the dashboard. */
import { readFile } from 'node:fs/promises'
import { join as joinPath } from 'node:path'
import type { PeerProcess } from '../../processes.ts'
import { expectAccessible, expectInside, isLive } from '../support/dashboard.ts'
import { ctl, expect, joinTab, test } from '../support/fixtures.ts'

const adminToken = async ({ folder }: PeerProcess): Promise<string> =>
  (await readFile(joinPath(folder, 'admin.token'), 'utf8')).trim()

async function post (peer: PeerProcess, path: string, body = {}): Promise<unknown> {
  const headers = { Authorization: `Bearer ${await adminToken(peer)}` }
  const response = await fetch(peer.base + path, { method: 'POST', headers, body: JSON.stringify(body) })
  const text = await response.text()
  expect(response.status, text).toBe(200)
  return JSON.parse(text)
}

for (const [name, port] of [['WebSocket', 'tcp/0/ws'], ['WebRTC', 'udp/0/webrtc-direct']]) {
  test(`one of eight browser peers joins over ${name}, and reloads without the issuer`, async ({ browser, cluster, tabs }) => {
    const node = await cluster.peer('node', { env: { CLUSTER_LISTENMULTIADDRESS: `/ip4/127.0.0.1/${port}` } })
    const { fragment: join } = await post(node, '/invitations') as { fragment: string }
    const page = await tabs.open(browser)
    const stores = Array.from({ length: 8 }, (_, index) => `peer-${index}`)
    const results = await page.evaluate(
      async ({ join, stores }) =>
        await Promise.all(stores.map(async (store) => await lab.join({ join, store }).catch(String))),
      { join, stores }
    )
    const winner = results.findIndex((result) => result.startsWith('12D3'))
    expect(results.filter((_, index) => index !== winner)).toEqual(
      Array(7).fill(expect.stringMatching(/^InvitationError: .*already been used/))
    )
    await page.evaluate(async () => await lab.peer.connected())

    await node.stop()
    await page.reload()
    await expect(page.locator('body[data-ready=yes]')).toBeAttached()
    expect(await page.evaluate(async (options) => await lab.join(options), { join, store: stores[winner] })).toBe(
      results[winner]
    )
  })
}

test('a tab that joined with the secret keeps its identity when it uses an invitation', async ({ browser, cluster, tabs }) => {
  const node = await cluster.peer('node')
  const page = await tabs.open(browser)
  const id = await joinTab(page, { join: await cluster.link([node]) })
  await page.evaluate(async () => await lab.peer.stop())
  const { key } = await post(node, '/members/key') as { key: string }
  const { fragment: join } = await post(node, '/invitations') as { fragment: string }
  expect(await joinTab(page, { join })).toBe(id)
  expect(await page.evaluate(() => lab.peer.joined.memberListKey)).toBe(key)
})

for (const [state, role] of [['no', 'member'], ['its own', 'reader']]) {
  test(`a tab with ${state} ignored changes returns to a closed cluster as a ${role}`, async ({ browser, cluster, tabs }) => {
    const node = await cluster.peer('node')
    const page = await tabs.open(browser)
    const id = await joinTab(page, { join: await cluster.link([node]) })
    const cid = await page.evaluate(async () => String(await lab.peer.put('text', { name: 'accepted' })))
    await expect.poll(async () => await ctl(node, 'pin', 'ls')).toContain('accepted')
    // The first invitation creates the list, because this server has met only tabs.
    const { fragment: join } = await post(node, '/invitations') as { fragment: string }
    await post(node, '/members/mode', { mode: 'closed', unlisted: [id] })
    if (role === 'reader') await page.evaluate(async (pin) => void await lab.peer.client.unpin(pin), cid)
    await page.evaluate(async () => await lab.peer.stop())
    await joinTab(page, { join })
    const { peers } = await (await fetch(`${node.base}/members/list`)).json() as { peers: unknown[] }
    expect(peers).toContainEqual(expect.objectContaining({ id, role }))
  })
}

test('the dashboard invites one device to a closed cluster, and opening the link does not use it up', async ({ browser, cluster, page }) => {
  const node = await cluster.peer('node')
  await post(node, '/members/key')
  await post(node, '/members/mode', { mode: 'closed' })
  const click = async (name: string, on = page): Promise<void> =>
    await on.getByRole('button', { name, exact: true }).click()
  await page.goto(`${node.base}/webui/`)
  await click('Invite')
  await click('Create invitation')
  await page.getByLabel('Admin link or token').fill(await adminToken(node))
  await click('Unlock')
  const link = await page.getByTestId('join-link').textContent() ?? ''
  await expect(page.getByRole('region', { name: 'The join command' })).toContainText('pinswarm join eyJ2Ijoz')
  await expectAccessible(page)

  await using scanner = await browser.newPage()
  await scanner.goto(link)
  await expect(scanner.getByRole('button', { name: 'Join' })).toBeVisible()
  await using guest = await browser.newPage()
  await guest.goto(link)
  await click('Join', guest)
  await isLive(guest)
  await guest.reload()
  await isLive(guest)
  await click('Join', scanner)
  await expect(scanner.getByText('already been used')).toBeVisible()

  await click('All invitations')
  const rows = page.getByRole('list', { name: 'Open invitations' }).getByRole('listitem')
  await expect(page.getByRole('button', { name: 'Create invitation' })).toBeVisible()
  await expect(rows).toHaveCount(0)
  await page.setViewportSize({ width: 360, height: 740 })
  await click('Create invitation')
  await click('All invitations')
  await expect(rows).toHaveText([/Admits 1 member until/])
  await expectInside(page)
  await expectAccessible(page)
  await click('Cancel invitation')
  await expect(rows).toHaveCount(0)
})
