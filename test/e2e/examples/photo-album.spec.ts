/** Tests the example app, and that its users are isolated from each other in a real browser. */
import type { Browser, Page } from '@playwright/test'
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { createInterface } from 'node:readline'
import { createBackend, type Session } from '../../../examples/photo-album/backend.ts'
import { createNodePeer } from '../../../node/peer.ts'
import { ClusterClient } from '../../../src/api/client.ts'
import { pinsvcRoutes } from '../../../src/api/pinsvc/routes.ts'
import { commands as embeddedCommands } from '../../../src/api/proxy/embedded.ts'
import { commands as proxyCommands } from '../../../src/api/proxy/proxy.ts'
import { toArray } from '../../../src/base/async/to-array.ts'
import { expectAccessible } from '../support/dashboard.ts'
import { expect, root, test as base } from '../support/fixtures.ts'

/** A PNG of one red pixel, in base64. */
const png = 'iVBORw0KGgoAAAANSUhEUgAAAAEAAAABCAYAAAAfFcSJAAAADUlEQVR42mP8z8BQDwAEhQGAhKmMIQAAAABJRU5ErkJggg=='

type Album = Readonly<Record<'url' | 'api' | 'pinsvc' | 'proxy', string>> & { readonly admin: ClusterClient }

const test = base.extend<{ album: Album }>({
  /** The album with a server that has all three APIs. CORS allows the page everything, so it hides no response. */
  // eslint-disable-next-line no-empty-pattern -- Playwright requires a pattern here
  album: async ({}, use, info) => {
    const server = createServer().listen(0, '127.0.0.1')
    await once(server, 'listening')
    const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`
    const anyPort = '/ip4/127.0.0.1/tcp/0'
    const apiSettings = (section: string) => ({
      [`CLUSTER_${section}_HTTPLISTENMULTIADDRESS`]: anyPort,
      [`CLUSTER_${section}_BASICAUTHCREDENTIALS`]: 'root:password',
      [`CLUSTER_${section}_CORSALLOWEDORIGINS`]: url,
      [`CLUSTER_${section}_CORSALLOWEDMETHODS`]: 'GET,HEAD,POST,PUT,DELETE',
      [`CLUSTER_${section}_CORSALLOWEDHEADERS`]: '*'
    })
    const environment = {
      CLUSTER_MDNSINTERVAL: '0s',
      CLUSTER_LISTENMULTIADDRESS: anyPort,
      CLUSTER_IPFSPROXY_LISTENMULTIADDRESS: anyPort,
      ...apiSettings('RESTAPI'),
      ...apiSettings('PINSVCAPI')
    }
    const peer = await createNodePeer({ folder: info.outputPath('peer'), environment })
    await peer.start()
    await peer.ready()
    const urlOf = ([address]: readonly string[]): string => `http://127.0.0.1:${address?.split('/').at(-1)}`
    const [api, credentials] = [urlOf(peer.restAddresses()), { user: 'root', password: 'password' }]
    server.on(
      'request',
      await createBackend({ api, credentials, gateway: '', accountsFolder: info.outputPath('users') })
    )
    const admin = new ClusterClient({ url: api, credentials })
    await use({ url, api, admin, pinsvc: urlOf(peer.pinsvcAddresses()), proxy: urlOf(peer.proxyAddresses()) })
    server.close().closeAllConnections()
    await peer.stop()
  }
})

test.afterEach(async ({ browser }) => {
  for (const context of browser.contexts()) await context.close()
})

async function signIn (browser: Browser, url: string, user: string, password = `password of ${user}`): Promise<Page> {
  const page = await (await browser.newContext()).newPage()
  page.on('dialog', (dialog) => void dialog.accept())
  await page.goto(url)
  await page.getByLabel('Name').fill(user)
  await page.getByLabel('Password').fill(password)
  await page.getByRole('button', { name: 'Sign in' }).click()
  return page
}

/** Chooses a photo in the file picker, padded by a number of megabytes. */
async function addPhoto (page: Page, name: string, megabytes = 0): Promise<void> {
  await expect(page.getByRole('status')).toContainText('used')
  await page.locator('[type=file]').evaluate((picker: HTMLInputElement, file) => {
    const image = Uint8Array.from(atob(file.png), (character) => character.charCodeAt(0))
    const padding = Array<Blob>(file.megabytes).fill(new Blob([new Uint8Array(1e6)]))
    const chosen = new DataTransfer()
    chosen.items.add(new File([image, ...padding], file.name))
    picker.files = chosen.files
    picker.dispatchEvent(new Event('change'))
  }, { png, name, megabytes })
}

async function expectOnlyPhoto (page: Page, name: string): Promise<void> {
  await expect(page.getByRole('img', { name })).toHaveJSProperty('naturalWidth', 1)
  await expect(page.getByRole('listitem')).toHaveCount(1)
}

/** Sends a request from the page, with its token unless `isPlain`. The status is 0 if the browser hides the response. */
const send = async (page: Page, request: { method: string, url: string, body?: string | null, isPlain?: boolean }) =>
  await page.evaluate(async ({ url, isPlain, ...init }) => {
    const { token } = JSON.parse(sessionStorage['session'] as string) as Session
    const headers: Record<string, string> = isPlain === true ? {} : { Authorization: `Bearer ${token}` }
    const response = await fetch(url, { ...init, headers }).catch(() => undefined)
    return { status: response?.status ?? 0, text: await response?.text() ?? '' }
  }, request)

test("two users cannot list, read or remove each other's photos by any route", async ({ browser, album }) => {
  const { url, api, pinsvc, proxy, admin } = album
  const [ana, ben] = [await signIn(browser, url, 'ana'), await signIn(browser, url, 'ben')]
  await addPhoto(ana, 'secret.png')
  await expectOnlyPhoto(ana, 'secret.png')
  await addPhoto(ben, 'equal.png')
  await expectOnlyPhoto(ben, 'equal.png')

  // Ben is given the name, the CID and the ID of a link, although he has no way to learn them.
  const [photo] = await toArray(admin.names.list({ prefix: 'users/ana/' }))
  const { name = '', cid = '' } = photo?.current ?? {}
  const { id } = await admin.links.create({ cid })
  const state = async () => [await toArray(admin.pins()), await toArray(admin.links.list())]
  const before = await state()
  const values: Record<string, string> = { name: encodeURIComponent(name), id }
  const { paths } = await admin.json.request('GET', '/openapi.json') as { paths: Record<string, object> }
  const routes = [
    ...Object.entries(paths).flatMap(([path, methods]) => Object.keys(methods).map((each) => [each, api, path])),
    ...pinsvcRoutes.map(([method, path]) => [method, pinsvc, path])
  ]
  const answered: string[] = []
  for (const [method = '', origin = '', pattern = ''] of routes) {
    const path = pattern.replaceAll(/[{:](\w+)\}?/g, (_, key: string) => values[key] ?? cid)
    const body = /post|put/i.test(method) ? JSON.stringify({ cid }) : null
    const { status, text } = await send(ben, { method, url: `${origin}${path}?path=${cid}`, body })
    expect(text, `${method} ${pattern}`).not.toMatch(new RegExp(`secret\\.png|PNG|${cid}`))
    if (status !== 403 && status !== 404) answered.push(`${method.toUpperCase()} ${pattern}`)
  }
  expect(answered.sort()).toEqual([
    'GET /account',
    'GET /account/files',
    'GET /health',
    'GET /health',
    'GET /health/ready',
    'GET /names',
    'GET /pins',
    'GET /rewards/enabled',
    'GET /sharing',
    'GET /sharing/links',
    'POST /account/erase',
    'POST /login',
    'POST /sharing/parents'
  ])

  // The proxy admits only admins, and is closed to web pages.
  expect((await fetch(`${proxy}/api/v0/pin/ls`, { method: 'POST' })).status).toBe(401)
  for (const command of [...proxyCommands.keys(), ...embeddedCommands.keys()]) {
    for (const [method, isPlain] of [['POST', false], ['POST', true], ['GET', true]] as const) {
      const response = await send(ben, { method, isPlain, url: `${proxy}/api/v0/${command}?arg=${cid}` })
      expect(response.status, command).toBe(0)
    }
  }
  expect(await state()).toEqual(before)

  await ben.getByRole('button', { name: 'Remove' }).click()
  await expect(ben.getByText('No photos yet')).toBeVisible()
  await ana.reload()
  await expectOnlyPhoto(ana, 'secret.png')
})

test('an upload beyond the quota stops with a clear error', { tag: '@firefox' }, async ({ browser, album }) => {
  const page = await signIn(browser, album.url, 'ana')
  await addPhoto(page, 'huge.png', 80)
  await expect(page.getByRole('alert')).toContainText('Could not add huge.png: the upload exceeds the quota')

  // With a false size, the server stops in the middle of the upload. Firefox reads the response to a plain
  // `fetch` only if the server has discarded the rest.
  const refusal = await page.evaluate(async (megabytes) => {
    const { api, token } = JSON.parse(sessionStorage['session'] as string) as Session
    const body = new FormData()
    body.append('file', new Blob(Array<Blob>(megabytes).fill(new Blob([new Uint8Array(1e6)]))))
    const headers = { Authorization: `Bearer ${token}` }
    return await (await fetch(`${api}/names/users%2Fana%2Fa?size=1`, { method: 'POST', headers, body })).text()
  }, test.info().project.name.startsWith('firefox') ? 55 : 400)
  expect(refusal).toContain('quota_exceeded')
  await addPhoto(page, 'small.png')
  await expectOnlyPhoto(page, 'small.png')
})

test('the dashboard finds and revokes an upload token, which signs its user out', async ({ browser, page, album }) => {
  const { url, api, admin } = album
  for (let index = 0; index < 20; index++) {
    await admin.tokens.create({ owner: `user${index}`, scopes: ['publish'], maxBytes: 1e9 })
  }
  const ana = await signIn(browser, url, 'ana')
  await expect(ana.getByText('No photos yet')).toBeVisible()
  await page.setExtraHTTPHeaders({ Authorization: `Basic ${btoa('root:password')}` })
  await page.goto(`${api}/webui/#/settings`)
  await expect(page.getByText('Showing 20 of 21 tokens')).toBeVisible()
  await page.getByLabel('Find a token').fill('ana')
  await expect(page.getByText('Upload and share in users/ana/ · at most 50.0 MB')).toBeVisible()
  await page.getByRole('button', { name: 'Revoke ana' }).click()
  await page.getByRole('dialog').getByRole('button', { name: 'Revoke' }).click()
  await expect(page.getByText('Showing 0 of 20 tokens')).toBeVisible()
  await ana.reload()
  await expect(ana.getByRole('button', { name: 'Sign in' })).toBeVisible()
})

test('the example starts by itself, checks passwords, and shares a photo', async ({ browser }, info) => {
  const env = { ...process.env, PORT: '0', ALBUM_DATA: info.outputPath('data') }
  const app = spawn('node', ['examples/photo-album/start.ts'], {
    cwd: root,
    env,
    stdio: ['ignore', 'pipe', 'inherit']
  })
  const exited = once(app, 'exit')
  try {
    const [line] = await once(createInterface(app.stdout), 'line') as [string]
    const url = line.replace('The album is at ', '')
    const ana = await signIn(browser, url, 'ana')
    await addPhoto(ana, 'red.png')
    await expectOnlyPhoto(ana, 'red.png')
    const visitor = await signIn(browser, url, 'ana', 'a wrong password')
    await expect(visitor.getByRole('alert')).toContainText('Wrong password')
    for (const page of [ana, visitor]) await expectAccessible(page)

    await ana.getByRole('button', { name: 'Share' }).click()
    const link = await ana.getByRole('textbox', { name: 'Link' }).inputValue()
    expect((await visitor.goto(link))?.headers()['content-type']).toBe('image/png')
    await ana.keyboard.press('Escape')
    await ana.getByRole('button', { name: 'Unshare' }).click()
    await expect.poll(async () => (await fetch(link)).status).toBe(404)
  } finally {
    app.kill('SIGINT')
    await exited
  }
  expect(app.exitCode).toBe(0)
})
