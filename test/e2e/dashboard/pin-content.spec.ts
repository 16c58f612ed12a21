/** Browses a pinned folder in the two sessions that cannot use plain URLs: with credentials, and in a tab peer. */
import type { Page } from '@playwright/test'
import { readFile } from 'node:fs/promises'
import { ClusterClient } from '../../../src/api/client.ts'
import { expectAccessible, isLive } from '../support/dashboard.ts'
import { expect, test } from '../support/fixtures.ts'

const png = Buffer.from(
  'iVBORw0KGgoAAAANSUhEUgAAAAEAAAABCAYAAAAfFcSJAAAADUlEQVR42mNk+M9QDwADhgGAWjR9awAAAABJRU5ErkJggg==',
  'base64'
)
const script = `<script>localStorage.setItem('ran', 'yes')</script>`

/** Five minutes of silence, which is more than the service worker sends in one response. */
function wav (): Buffer {
  const header = Buffer.from(
    'RIFF....WAVEfmt \x10\0\0\0\x01\0\x01\0\x40\x1f\0\0\x40\x1f\0\0\x01\0\x08\0data....',
    'latin1'
  )
  header.writeUInt32LE(2_400_036, 4)
  header.writeUInt32LE(2_400_000, 40)
  return Buffer.concat([header, Buffer.alloc(2_400_000, 128)])
}

const files: ReadonlyArray<readonly [string, Buffer | string]> = [
  ['drawing.svg', `<svg xmlns="http://www.w3.org/2000/svg">${script}<text y="20">picture</text></svg>`],
  ['page.html', `<!doctype html>${script}<p>page</p>`],
  ['silence.wav', wav()],
  // The index after each image's data gives it a CID of its own.
  ...Array.from({ length: 60 }, (_, index) => [`${index + 1}%.png`, Buffer.concat([png, Buffer.of(index)])] as const)
]

async function open (page: Page, album: string, name: string): Promise<void> {
  await page.evaluate((hash) => void (location.hash = hash), `#/pins/${album}?path=${name}`)
}

async function expectImages (page: Page, album: string): Promise<void> {
  await open(page, album, '')
  const links = page.getByRole('list', { name: 'Images' }).getByRole('link')
  await expect(links.nth(1)).toHaveText('2%.png')
  await expect(links.first().locator('img')).toHaveJSProperty('naturalWidth', 360)
  await expect(links.last().locator('img')).toHaveCount(0)
  await links.nth(8).click()
  await expect(page.getByRole('img', { name: '9%.png' })).toHaveJSProperty('naturalWidth', 1)
  await page.keyboard.press('ArrowRight')
  await expect(page.getByRole('img', { name: '10%.png' })).toHaveJSProperty('naturalWidth', 1)
  await page.goBack()
  await expect(links.nth(9)).toBeFocused()
}

async function expectArchive (page: Page): Promise<void> {
  const download = page.waitForEvent('download')
  await page.getByRole('button', { name: 'Download as ZIP' }).click()
  expect((await download).suggestedFilename()).toBe('album.zip')
  const zip = await readFile(await (await download).path())
  for (const [name, content] of files) {
    expect(zip.includes(Buffer.concat([Buffer.from(`album/${name}`), Buffer.from(content)])), name).toBe(true)
  }
}

/** Seeks to the end of the recording, and returns the player's URL. */
async function play (page: Page, album: string): Promise<string> {
  await open(page, album, 'silence.wav')
  const player = page.locator('audio')
  await expect(player).toHaveJSProperty('duration', 300)
  return await player.evaluate(async (audio: HTMLAudioElement) => {
    audio.currentTime = 299
    await new Promise((resolve) => audio.addEventListener('seeked', resolve))
    return audio.currentTime === 299 ? audio.src : 'not seekable'
  })
}

/** Opens the HTML and the SVG file as documents, in a tab without the dashboard's Content-Security-Policy. */
async function expectNoScripts (page: Page, album: string): Promise<void> {
  const other = await page.context().newPage()
  await open(page, album, 'page.html')
  await expect(page.getByRole('region', { name: 'Text of page.html' })).toContainText('<script>')
  await other.goto(await page.getByRole('link', { name: 'Open' }).getAttribute('href') ?? '')
  await expect(other.locator('body')).toContainText('page')
  expect(await other.evaluate(() => origin === 'null' || document.contentType === 'text/plain')).toBe(true)
  await open(page, album, 'drawing.svg')
  await other.goto(await page.getByRole('img', { name: 'drawing.svg' }).getAttribute('src') ?? '')
  expect(await other.evaluate(() => [origin, document.contentType])).toEqual(['null', 'image/svg+xml'])
  await other.close()
  expect(await page.evaluate(() => localStorage.getItem('ran'))).toBeNull()
}

test('shows, plays and downloads a folder with credentials and in a tab peer', async ({ page, cluster }) => {
  test.slow()
  const node = await cluster.peer('node', { env: { CLUSTER_RESTAPI_BASICAUTHCREDENTIALS: 'ada:analytical' } })
  const client = new ClusterClient({ url: node.base, credentials: { user: 'ada', password: 'analytical' } })
  const entries = files.map((
    [path, bytes]
  ) => ({ kind: 'file', path, content: new Blob([bytes as BlobPart]) } as const))
  let album = ''
  for await (const { cid } of client.add(entries, { name: 'album', wrapWithDirectory: true })) album = String(cid)

  await test.step('with credentials', async () => {
    const urls: string[] = []
    page.on('request', (request) => urls.push(request.url()))
    await page.goto(`${node.base}/webui/`)
    await page.getByLabel('Username').fill('ada')
    await page.getByLabel('Password').fill('analytical')
    await page.getByRole('button', { name: 'Log in' }).click()
    await isLive(page)
    await expectImages(page, album)
    await expectAccessible(page)
    await expectArchive(page)
    const range = page.waitForResponse((response) => response.status() === 206)
    expect(await play(page, album)).toBe((await range).url())
    await expectNoScripts(page, album)
    expect(urls.filter((url) => url.includes('analytical') || url.includes(btoa('ada:analytical').slice(0, 16))))
      .toEqual([])
  })

  await test.step('in a tab peer', async () => {
    await page.goto('about:blank')
    await page.goto(`${node.base}/webui/#${(await client.invite()).fragment}`)
    await page.getByRole('button', { name: 'Join' }).click()
    await isLive(page)
    await expectImages(page, album)
    await expectArchive(page)
    expect(await play(page, album)).toContain('/webui/media/')
    await expectNoScripts(page, album)
    await page.evaluate(() => Reflect.deleteProperty(Navigator.prototype, 'serviceWorker'))
    expect(await play(page, album)).toMatch(/^blob:/)
  })
})
