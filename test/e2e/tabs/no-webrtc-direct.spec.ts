/** Tabs in a Chromium that rejects the SDP changes on which /webrtc-direct version 1 depends. */
import { multiaddr } from '@multiformats/multiaddr'
import { decodeJoinLink, encodeJoinFragment } from '../../../src/network/join/join-link.ts'
import { chromiumOptions } from '../../launch-options.ts'
import { expectAccessible, expectInside, isLive } from '../support/dashboard.ts'
import { expect, joinTab, test } from '../support/fixtures.ts'

test.use({
  launchOptions: {
    ...chromiumOptions,
    args: [...chromiumOptions.args, '--force-fieldtrials=WebRTC-NoSdpMangleUfrag/Enabled/']
  }
})

const listeners = {
  env: { CLUSTER_LISTENMULTIADDRESS: '/ip4/127.0.0.1/tcp/0,/ip4/127.0.0.1/tcp/0/ws,/ip4/127.0.0.1/udp/0/webrtc-direct' }
}
const direct = /\/webrtc-direct\//
const both = /\/(webrtc-direct|ws)\//

test('a tab continues with the next address after the browser rejects the dial', async ({ browser, cluster, tabs }) => {
  const node = await cluster.peer('node', listeners)
  const page = await tabs.open(browser)
  const rejections = await page.evaluateHandle(() => {
    const names: string[] = []
    globalThis.RTCPeerConnection = class extends RTCPeerConnection {
      override async setLocalDescription (description?: RTCLocalSessionDescriptionInit): Promise<void> {
        await super.setLocalDescription(description).catch((error: unknown) => {
          names.push((error as Error).name)
          throw error
        })
      }
    }
    return names
  })
  // Loopback IP addresses are dialed last, so a host name puts the webrtc-direct address first.
  const link = decodeJoinLink(await cluster.link([node], { only: both }))
  if (link === undefined) throw new Error('not a join link')
  const addresses = link.addresses.map((address) =>
    multiaddr(address.toString().replace('/ip4/127.0.0.1/udp/', '/dns4/localhost/udp/'))
  )
  await joinTab(page, { join: encodeJoinFragment({ ...link, addresses }) })
  expect(await rejections.jsonValue()).toContain('InvalidModificationError')
  await expect.poll(async () => await page.evaluate(async () => await lab.members())).toHaveLength(2)
})

test('without another address, the dashboard and connected() report the cause, and a new link works', async ({ browser, cluster, page, tabs }) => {
  const node = await cluster.peer('node', listeners)
  const join = await cluster.link([node], { only: direct })
  const leader = await tabs.open(browser)
  const id = await leader.evaluate(async (options) => await lab.join(options), { join })
  const follower = await tabs.another(leader)
  await follower.evaluate(async () => await lab.join({}))
  const failures = Promise.all(
    [leader, follower].map(async (tab) => await tab.evaluate(async () => await lab.peer.connected().catch(String)))
  )

  await page.goto(`${node.base}/webui/#${join}`)
  await page.getByRole('button', { name: 'Join' }).click()
  const banner = page.getByRole('status').filter({ hasText: 'does not support WebRTC Direct' })
  await expect(banner).toContainText('/tls/ws')
  await expect(page.getByRole('banner').getByRole('status')).toHaveText('Cannot connect')
  await expectAccessible(page)
  await page.setViewportSize({ width: 360, height: 740 })
  await expectInside(page)
  for (const failure of await failures) expect(failure).toMatch(/^WebRtcDirectUnsupportedError: .*\/tls\/ws/)

  const better = await cluster.link([node], { only: both })
  await page.goto(`${node.base}/webui/#${better}`)
  await page.getByRole('button', { name: 'Join' }).click()
  await isLive(page)
  await expect(banner).toBeHidden()
  await follower.close()
  await leader.reload()
  await expect(leader.locator('body[data-ready=yes]')).toBeAttached()
  expect(await joinTab(leader, { join: better })).toBe(id)
})
