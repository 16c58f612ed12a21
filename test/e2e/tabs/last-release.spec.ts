/** Tabs and servers of this version and of the last release connect over each transport. */
import { type Browser, chromium, type Page } from '@playwright/test'
import { join } from 'node:path'
import { chromiumOptions, chromiumWithoutVersion1 } from '../../launch-options.ts'
import { needs } from '../../prerequisites.ts'
import { buildRelease, lastRelease } from '../../releases.ts'
import { isLive } from '../support/dashboard.ts'
import { watchForDirectConnection } from '../support/direct-connection.ts'
import { direct, recordVersions } from '../support/direct-versions.ts'
import { expect, joinTab, test } from '../support/fixtures.ts'
import { serveFolder } from '../support/static-site.ts'

test.skip(needs('history') !== '', 'needs the history of the repository')

let programs: string
let site: Awaited<ReturnType<typeof serveFolder>>
test.beforeAll(async () => {
  test.setTimeout(600_000)
  programs = await buildRelease(lastRelease)
  site = await serveFolder(join(programs, '../webui'))
})
test.afterAll(async () => await site.close())

/** Opens a join link in the dashboard of the last release. */
async function openOldTab (browser: Browser, link: string): Promise<Page> {
  const page = await browser.newPage()
  await page.goto(`${site.url}#${link}`)
  return page
}

async function joinOldTab (page: Page): Promise<void> {
  await page.getByRole('button', { name: 'Join' }).click()
  await isLive(page)
}

const udp = { listen: '/ip4/127.0.0.1/udp/0/webrtc-direct', only: direct }
const transports = [
  { name: 'WebSocket', listen: '/ip4/127.0.0.1/tcp/0/ws', only: /\/ws\//, launch: chromiumOptions, versions: [] },
  { name: 'version 1 of WebRTC Direct', ...udp, launch: chromiumOptions, versions: ['v1'] },
  { name: 'version 2 of WebRTC Direct', ...udp, launch: chromiumWithoutVersion1, versions: ['v2'] }
]

for (const { name, listen, only, launch, versions } of transports) {
  const env = { CLUSTER_LISTENMULTIADDRESS: listen }

  test(`a tab joins a server of the last release over ${name}`, async ({ cluster, tabs }) => {
    const node = await cluster.peer('node', { env, program: join(programs, 'ipfs-cluster-service.js') })
    await using browser = await chromium.launch(launch)
    const page = await tabs.open(browser)
    const used = await recordVersions(page)
    await joinTab(page, { join: await cluster.link([node], { only }) })
    expect(await used()).toEqual(versions)
  })

  test(`a tab of the last release joins a server over ${name}`, async ({ cluster }) => {
    const node = await cluster.peer('node', { env })
    await using browser = await chromium.launch(launch)
    const page = await openOldTab(browser, await cluster.link([node], { only }))
    const used = await recordVersions(page)
    await joinOldTab(page)
    await expect.poll(used).toEqual(versions)
  })
}

test('a tab connects to a tab of the last release over WebRTC', async ({ browser, cluster, tabs }) => {
  const link = await cluster.link([await cluster.peer('relay')])
  await using old = await openOldTab(browser, link)
  const current = await tabs.open(browser)
  const connectedDirectly = await watchForDirectConnection(old, current)
  await joinOldTab(old)
  await joinTab(current, { join: link })
  await connectedDirectly()
})
