/** Tabs in a Chromium that rejects version 1 of WebRTC Direct meet a server of 0.6.0, which lacks version 2. */
import { multiaddr } from '@multiformats/multiaddr'
import { join as joinPath } from 'node:path'
import { decodeJoinLink, encodeJoinFragment } from '../../../src/network/join/join-link.ts'
import { chromiumWithoutVersion1 } from '../../launch-options.ts'
import { needs } from '../../prerequisites.ts'
import type { PeerProcess } from '../../processes.ts'
import { buildRelease } from '../../releases.ts'
import { expectAccessible, expectInside, isLive } from '../support/dashboard.ts'
import { direct, invitationOf } from '../support/direct-versions.ts'
import type { Cluster } from '../support/fixtures.ts'
import { expect, joinTab, test } from '../support/fixtures.ts'

test.use({ launchOptions: chromiumWithoutVersion1 })
test.skip(needs('history') !== '', 'needs the history of the repository')
test.beforeAll(async () => {
  test.setTimeout(600_000)
  await buildRelease('0.6.0')
})

const udp = '/ip4/127.0.0.1/udp/0/webrtc-direct'
const both = /\/(webrtc-direct|ws)\//
const upgrade = /^WebRtcDirectUnsupportedError: .*Upgrade the server to pinswarm 0\.7\.0/

const oldServer = async (cluster: Cluster, listen = `/ip4/127.0.0.1/tcp/0/ws,${udp}`): Promise<PeerProcess> =>
  await cluster.peer('old', {
    env: { CLUSTER_LISTENMULTIADDRESS: listen },
    program: joinPath(await buildRelease('0.6.0'), 'ipfs-cluster-service.js')
  })

test('a tab continues with the next address', async ({ browser, cluster, tabs }) => {
  const node = await oldServer(cluster)
  const page = await tabs.open(browser)
  // Loopback IP addresses are dialed last, so a host name puts the webrtc-direct address first.
  const link = decodeJoinLink(await cluster.link([node], { only: both }))
  if (link === undefined) throw new Error('not a join link')
  const addresses = link.addresses.map((address) =>
    multiaddr(address.toString().replace('/ip4/127.0.0.1/udp/', '/dns4/localhost/udp/'))
  )
  await joinTab(page, { join: encodeJoinFragment({ ...link, addresses }) })
  await expect.poll(async () => await page.evaluate(async () => await lab.members())).toHaveLength(2)
})

test('an invitation fails with the advice to upgrade the server', async ({ browser, cluster, tabs }) => {
  const join = await invitationOf(await oldServer(cluster, udp))
  const page = await tabs.open(browser)
  expect(await page.evaluate(async (options) => await lab.join(options).catch(String), { join })).toMatch(upgrade)
})

test('without another address, the dashboard and connected() report the cause, and a new link works', async ({ browser, cluster, page, tabs }) => {
  const node = await oldServer(cluster)
  // This server only serves the current dashboard.
  const { base } = await cluster.peer('host')
  const join = await cluster.link([node], { only: direct })
  const leader = await tabs.open(browser)
  const id = await leader.evaluate(async (options) => await lab.join(options), { join })
  const follower = await tabs.another(leader)
  await follower.evaluate(async () => await lab.join({}))
  const failures = Promise.all(
    [leader, follower].map(async (tab) => await tab.evaluate(async () => await lab.peer.connected().catch(String)))
  )

  await page.goto(`${base}/webui/#${join}`)
  await page.getByRole('button', { name: 'Join' }).click()
  const banner = page.getByRole('status').filter({ hasText: 'needs version 2 of WebRTC Direct' })
  await expect(banner).toContainText('upgrade the server to pinswarm 0.7.0')
  await expect(page.getByRole('banner').getByRole('status')).toHaveText('Cannot connect')
  await expectAccessible(page)
  await page.setViewportSize({ width: 360, height: 740 })
  await expectInside(page)
  for (const failure of await failures) expect(failure).toMatch(upgrade)

  const better = await cluster.link([node], { only: both })
  await page.goto(`${base}/webui/#${better}`)
  await page.getByRole('button', { name: 'Continue' }).click()
  await isLive(page)
  await expect(banner).toBeHidden()
  await follower.close()
  await leader.reload()
  await expect(leader.locator('body[data-ready=yes]')).toBeAttached()
  expect(await joinTab(leader, { join: better })).toBe(id)
})
