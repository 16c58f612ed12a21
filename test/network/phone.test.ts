/** Invites a phone, and shares a file with it. The phone is a browser on another host of the peer's home network. */
import { expect as expectPage } from '@playwright/test'
import { devices, type Locator } from 'playwright'
import decodeQR from 'qr/decode.js'
import { describe, expect, it } from 'vitest'
import { has, needs } from '../prerequisites.ts'
import { Cluster } from './cluster.ts'
import { Internet } from './internet.ts'
import { eventually } from './schedule.ts'
import { launchBrowser } from './tab.ts'

/** The network tests share the processor. In ms. */
const timeout = 180_000

/** Decodes a rendered QR code from its pixels, as a camera would. */
async function readCode (code: Locator): Promise<string> {
  const modules = Number((await code.getAttribute('viewBox'))?.split(' ')[2])
  const path = await code.locator('path').getAttribute('d') ?? ''
  const scale = 4
  const size = modules * scale
  const data = new Uint8Array(size * size * 4).fill(255)
  for (const [, x, y] of path.matchAll(/M(\d+) (\d+)/g)) {
    for (let row = 0; row < scale; row++) {
      const start = ((Number(y) * scale + row) * size + Number(x) * scale) * 4
      for (let at = start; at < start + scale * 4; at += 4) data.fill(0, at, at + 3)
    }
  }
  return decodeQR({ width: size, height: size, data })
}

describe.runIf(has('network'))(`the join page${needs('network')}`, () => {
  it('lets a phone join through one port that has no API, also after a restart', async ({ onTestFinished }) => {
    const cluster = new Cluster(await Internet.create(), 'crdt')
    onTestFinished(async () => await cluster.remove())
    const lan = await cluster.internet.lan('router')
    const [server, device] = [await lan.host('nas'), await lan.host('phone')]
    // Like a peer with kubo, this one has no other listener for browsers.
    const daemon = await cluster.startFirst(server, { CLUSTER_LISTENMULTIADDRESS: '/ip4/0.0.0.0/tcp/9096' })

    await using desktop = await launchBrowser(cluster.internet, server)
    const dashboard = await desktop.newPage()
    dashboard.setDefaultTimeout(timeout)
    await dashboard.goto('http://127.0.0.1:9094/webui/')
    await dashboard.getByRole('button', { name: 'Invite', exact: true }).click()
    await dashboard.getByRole('button', { name: 'Create invitation' }).click()
    await dashboard.getByLabel('Admin link or token').fill(await daemon.file('admin.token'))
    await dashboard.getByRole('button', { name: 'Unlock' }).click()
    const enable = dashboard.getByRole('button', { name: 'Turn on the join page' })
    await enable.waitFor()
    expect(await dashboard.getByTestId('join-link').count()).toBe(0)
    await enable.click()
    const link = await dashboard.getByTestId('join-link').textContent() ?? ''
    expect(link).toMatch(/^https:\/\/192\.168\.1\.2:9099\/webui\/#join=eyJ2Ijoz/)
    expect(await readCode(dashboard.getByRole('img', { name: 'The join link as a QR code' }))).toBe(link)
    await desktop.close()

    await using mobile = await launchBrowser(cluster.internet, device)
    const phone = await mobile.newPage({ ...devices['Pixel 7'], ignoreHTTPSErrors: true })
    phone.setDefaultTimeout(timeout)
    await phone.goto(link)
    await phone.getByText('Up to 50').waitFor()
    await phone.getByRole('button', { name: 'Join' }).click()
    await eventually(async () => expect(await daemon.peerNames()).toEqual(['Android phone', 'nas']))
    const statuses = await phone.evaluate(async () =>
      await Promise.all(['/id', '/pins', '/invite', '/join-page'].map(async (path) => (await fetch(path)).status))
    )
    expect(statuses).toEqual([404, 404, 404, 404])

    const certificate = await daemon.file('join-page.pem')
    await daemon.stop()
    await daemon.start()
    expect(await daemon.file('join-page.pem')).toBe(certificate)
    const page = 'https://192.168.1.2:9099/webui/#join='
    expect(await daemon.service('invite', '--phone')).toContain(`${page}eyJ2Ijox`)
    expect(await daemon.service('invite', '--phone', '--uses', '1')).toContain(`${page}eyJ2Ijoz`)
    const { cid } = await cluster.add(daemon, 0.1)
    await phone.evaluate((hash) => void (location.hash = hash), `#/pins/${cid}`)
    await expectPage(phone.getByRole('link', { name: 'large.bin' })).toBeVisible({ timeout })
    await daemon.stop()
  })
})

describe.runIf(has('network'))(`a private link${needs('network')}`, () => {
  it('gives a phone one file of a new installation, until it is revoked', async ({ onTestFinished }) => {
    const cluster = new Cluster(await Internet.create(), 'crdt')
    onTestFinished(async () => await cluster.remove())
    const lan = await cluster.internet.lan('router')
    const [server, device] = [await lan.host('nas'), await lan.host('phone')]
    const daemon = await cluster.startFirst(server)
    const { cid } = await cluster.add(daemon, 0.1)

    await using desktop = await launchBrowser(cluster.internet, server)
    const dashboard = await desktop.newPage()
    dashboard.setDefaultTimeout(timeout)
    const click = async (name: string): Promise<void> =>
      await dashboard.getByRole('button', { name, exact: true }).click()
    await dashboard.goto(`http://127.0.0.1:9094/webui/#/pins/${cid}?path=large.bin`)
    await click('Share')
    await dashboard.getByText('Every device in your network can reach it at 192.168.1.2').waitFor()
    await click('Turn on the gateway')
    await dashboard.getByLabel('Admin link or token').fill(await daemon.file('admin.token'))
    await click('Unlock')
    await click('Create private link')
    const link = await readCode(dashboard.getByRole('img', { name: 'The link as a QR code' }))
    expect(link).toMatch(/^http:\/\/192\.168\.1\.2:8090\/s\/pwl_\w{26}\?filename=large\.bin$/)
    expect(await daemon.file('service.json')).toContain('/ip4/0.0.0.0/tcp/8090')

    await using mobile = await launchBrowser(cluster.internet, device)
    const phone = await mobile.newPage(devices['Pixel 7'])
    expect((await phone.goto(new URL(`/ipfs/${cid}`, link).href))?.status()).toBe(404)
    const status = async (): Promise<number> => {
      // The navigation rejects when the browser downloads the file instead of showing it.
      const [response] = await Promise.all([phone.waitForResponse(link), phone.goto(link).catch(() => {})])
      return response.status()
    }
    expect(await status()).toBe(200)
    await click('Revoke')
    await dashboard.getByRole('list', { name: 'Private links' }).waitFor({ state: 'detached' })
    expect(await status()).toBe(404)
    await daemon.stop()
  })
})
