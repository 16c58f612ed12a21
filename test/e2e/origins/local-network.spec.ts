/**
 * Local Network Access in Chromium. All servers listen on loopback, and `--ip-address-space-overrides` makes the browser
 * treat some of their ports as public or as part of the local network.
 */
import { multiaddr } from '@multiformats/multiaddr'
import type { Page } from '@playwright/test'
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { decodeJoinLink, encodeJoinFragment } from '../../../src/network/join/join-link.ts'
import { joinLinkTo } from '../../join-link.ts'
import { certificate } from '../../node/http/certificate.ts'
import type { PeerProcess } from '../../processes.ts'
import { idOf } from '../../processes.ts'
import { pagesVariable } from '../support/build-pages.ts'
import { expect, joinTab, root, test as base } from '../support/fixtures.ts'
import { serveFolder } from '../support/static-site.ts'

interface Visit {
  readonly page: Page
  /** Sets the permissions of the page's origin, as its user would. */
  readonly set: (settings: Readonly<Record<string, 'granted' | 'denied'>>) => Promise<void>
}

interface PublicSite {
  readonly origin: string
  /** Opens a page in a browser for which `localPorts` are in the local network. */
  readonly open: (localPorts?: readonly string[]) => Promise<Visit>
}

type Serve = (page: 'lab' | 'dashboard', protocol?: 'http' | 'https') => Promise<PublicSite>

const test = base.extend<{ readonly publicSite: Serve }>({
  publicSite: async ({ playwright, launchOptions }, use) => {
    const opened: Array<{ readonly close: () => Promise<void> }> = []
    await use(async (name, protocol = 'https') => {
      const folder = name === 'lab' ? join(process.env[pagesVariable] ?? '', 'lab') : join(root, 'dist/webui')
      const site = await serveFolder(folder, undefined, protocol === 'https' ? certificate('app.example') : undefined)
      opened.push(site)
      const { port } = new URL(site.url)
      const origin = `${protocol}://app.example:${port}`
      const open = async (localPorts: readonly string[] = []): Promise<Visit> => {
        const spaces = [`127.0.0.1:${port}=public`, ...localPorts.map((each) => `127.0.0.1:${each}=local`)]
        const browser = await playwright.chromium.launch({
          ...launchOptions,
          args: [
            ...launchOptions.args ?? [],
            '--host-resolver-rules=MAP * 127.0.0.1',
            `--ip-address-space-overrides=${spaces.join(',')}`
          ]
        })
        opened.push(browser)
        const page = await browser.newPage({ ignoreHTTPSErrors: true })
        await page.goto(origin)
        const { targetInfo } = await (await page.context().newCDPSession(page)).send('Target.getTargetInfo')
        const { browserContextId = '' } = targetInfo
        const session = await browser.newBrowserCDPSession()
        const set: Visit['set'] = async (settings) => {
          for (const [name, setting] of Object.entries(settings)) {
            await session.send('Browser.setPermission', { permission: { name }, setting, origin, browserContextId })
          }
        }
        return { page, set }
      }
      return { origin, open }
    })
    for (const each of opened.toReversed()) await each.close()
  }
})

const allowing = (origin: string) => ({
  env: {
    CLUSTER_ALLOWEDAPIHOSTS: 'nas.local,nas.example',
    CLUSTER_RESTAPI_CORSALLOWEDORIGINS: origin,
    CLUSTER_RESTAPI_CORSALLOWEDMETHODS: 'GET,POST'
  }
})

/** Returns the errors of a request with fetch and of an upload with XMLHttpRequest, or '' for a success. */
const errorsOf = async (page: Page, url: string): Promise<readonly string[]> =>
  await page.evaluate(async (given) => {
    const client = new lab.ClusterClient({ url: given })
    const calls = [client.id(), client.names.publish('a', new Blob(['a']).stream(), { isPlainName: true })]
    const describe = ({ name, code, cause, message }: Error & { code: number }): string =>
      `${name} ${code} ${(cause as Error).name} ${message}`
    return await Promise.all(calls.map(async (call) => await call.then(() => '', describe)))
  }, url)

const twice = (pattern: RegExp): readonly unknown[] => [expect.stringMatching(pattern), expect.stringMatching(pattern)]
const refusal = (name: string): readonly unknown[] =>
  twice(new RegExp(`^ApiError 0 TypeError (?!.*cors_).*Local Network Access.*"${name}".*site settings`))

test('the client names the denied permission that applies to the address, and otherwise CORS', async ({ cluster, publicSite }) => {
  const site = await publicSite('lab')
  const [here, nas, closed] = await Promise.all([
    cluster.peer('here', allowing(site.origin)),
    cluster.peer('nas', allowing(site.origin)),
    cluster.peer('closed')
  ])
  const { port } = new URL(nas.base)
  const inNetwork = `http://nas.local:${port}`
  const { page, set } = await site.open([port])

  expect(await errorsOf(page, here.base)).toEqual(twice(/Local Network Access.*"loopback-network"/))

  await set({ 'loopback-network': 'denied', 'local-network': 'granted' })
  expect(await errorsOf(page, here.base)).toEqual(refusal('loopback-network'))
  expect(await errorsOf(page, inNetwork)).toEqual(['', ''])

  await set({ 'loopback-network': 'granted', 'local-network': 'denied' })
  expect(await errorsOf(page, here.base)).toEqual(['', ''])
  expect(await errorsOf(page, inNetwork)).toEqual(refusal('local-network'))
  expect(await errorsOf(page, closed.base)).toEqual(twice(/cors_allowed_origins.*cors_allowed_headers$/))
  // The page cannot know where a public name leads, so the error has both causes.
  expect(await errorsOf(page, `https://nas.example:${port}`)).toEqual(twice(/cors_allowed_origins.*"local-network"/))

  const knowOnly = async (known: string): Promise<void> => {
    await page.reload()
    await page.evaluate((only) => {
      const query = navigator.permissions.query.bind(navigator.permissions)
      navigator.permissions.query = async ({ name }) =>
        await query({ name: (name === only ? 'local-network' : 'unknown') as PermissionName })
    }, known)
  }
  await knowOnly('local-network-access')
  expect(await errorsOf(page, inNetwork)).toEqual(refusal('local-network-access'))
  await knowOnly('')
  expect(await errorsOf(page, inNetwork)).toEqual(twice(/cors_allowed_origins.*cors_allowed_headers$/))
})

test('an insecure public page is told to use HTTPS, because it cannot get the permission', async ({ cluster, publicSite }) => {
  const site = await publicSite('lab', 'http')
  const node = await cluster.peer('node', allowing(site.origin))
  const { page } = await site.open()
  const error = await page.evaluate(async (url) => await new lab.ClusterClient({ url }).id().catch(String), node.base)
  expect(error).toMatch(/Local Network Access.*Open the page over HTTPS/)
})

test('a hosted dashboard names the permission, also after a reload', async ({ cluster, publicSite }) => {
  const site = await publicSite('dashboard')
  const node = await cluster.peer('node', allowing(site.origin))
  const { page, set } = await site.open()
  const problem = page.getByText('Local Network Access')
  await set({ 'loopback-network': 'denied' })
  await page.getByLabel('REST API URL').fill(node.base)
  await page.getByRole('button', { name: 'Connect' }).click()
  await expect(problem).toContainText('site settings')
  await expect(problem).not.toContainText('cors_')

  await set({ 'loopback-network': 'granted' })
  await page.getByRole('button', { name: 'Connect' }).click()
  await expect(page.getByLabel('REST API URL')).toBeHidden()
  await set({ 'loopback-network': 'denied' })
  await page.reload()
  await expect(problem).toContainText(node.base)
})

async function webSocketOf (peer: PeerProcess): Promise<{ readonly address: string, readonly port: string }> {
  const address = (await idOf(peer)).addresses.find((each) => each.includes('/ws/')) ?? ''
  return { address, port: address.split('/')[4] ?? '' }
}

test('a public page dials no loopback address, neither from its link nor from its peers', async ({ cluster, publicSite }) => {
  const nas = await cluster.peer('nas')
  const { address, port } = await webSocketOf(nas)
  const other = await cluster.peer('other', {}, ['--bootstrap', address])
  const inNetwork = address.replace('/ip4/127.0.0.1/', '/dns4/nas.local/')
  const { page, set } = await (await publicSite('lab')).open([port])
  // With both permissions, only the peer's own rule can prevent a connection.
  await set({ 'loopback-network': 'granted', 'local-network': 'granted' })
  const hosts = new Set<string>()
  page.on('websocket', (socket) => hosts.add(new URL(socket.url()).host))

  const link = joinLinkTo([address, inNetwork], { secret: cluster.secret })
  const token = await readFile(join(nas.folder, 'admin.token'), 'utf8')
  const headers = { Authorization: `Bearer ${token.trim()}` }
  const response = await fetch(`${nas.base}/invitations`, { method: 'POST', headers, body: '{}' })
  const invitation = decodeJoinLink((await response.json() as { fragment: string }).fragment)
  if (invitation?.invitation === undefined) throw new Error('not an invitation')
  const invited = (...addresses: string[]): string =>
    encodeJoinFragment({ ...invitation, addresses: addresses.map((each) => multiaddr(each)) })

  for (const refused of [await cluster.link([nas]), invited(address)]) {
    expect(await page.evaluate(async (options) => await lab.join(options).catch(String), { join: refused }))
      .toMatch(/^InvalidJoinLinkError: .*only loopback addresses.*app\.example.*on localhost/)
  }
  await joinTab(page, { join: invited(address, inNetwork), store: 'invited' })
  await page.evaluate(async () => await lab.peer.leave())
  await joinTab(page, { join: link })
  // The tab learns the loopback address of the other server, and can list that server only through the relay.
  const { id } = await idOf(other)
  await expect.poll(async () => await page.evaluate(async () => await lab.members()), { timeout: 90_000 }).toContain(id)
  expect([...hosts]).toEqual([`nas.local:${port}`])
})

test('a saved link with only loopback addresses still opens, and connected() names the cause', async ({ cluster, publicSite }) => {
  const join = await cluster.link([await cluster.peer('node')])
  const { page } = await (await publicSite('lab')).open()
  // Saves the link as 0.6.0 did, which had no such rule.
  await page.evaluate(async (options) => {
    globalThis.origin = 'http://localhost'
    await lab.createWebPeer(options)
  }, { join })
  await page.reload()
  await page.evaluate(async () => await lab.join({}))
  expect(await page.evaluate(async () => await lab.peer.connected().catch(String))).toMatch(/only loopback addresses/)
})

test('a tab whose WebRTC address stays silent names the denied permission', async ({ cluster, publicSite }) => {
  const { address } = await webSocketOf(await cluster.peer('nas'))
  const certhash = 'uEiAkH5a4DPGKUuOBjYw0CgwjvcJCJMD2K_1aluKR_tpevQ'
  const direct = `/dns4/nas.local/udp/9/webrtc-direct/certhash/${certhash}/p2p/${address.split('/').at(-1)}`
  const { page, set } = await (await publicSite('lab')).open()
  await set({ 'local-network': 'denied' })
  await page.evaluate(async (options) => await lab.join(options), {
    join: joinLinkTo([direct], { secret: cluster.secret })
  })
  expect(await page.evaluate(async () => await lab.peer.connected().catch(String)))
    .toMatch(/^WebRtcDirectUnsupportedError: .*Local Network Access.*"local-network".*site settings/)
})
