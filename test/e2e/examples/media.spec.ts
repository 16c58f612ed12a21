/** Tests `peer.url` with the page of the library guide, which loads the built package without a bundler. */
import type { Page } from '@playwright/test'
import { copyFile, mkdir, readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { build } from 'vite'
import { expect, root, test as base } from '../support/fixtures.ts'
import { serveFolder } from '../support/static-site.ts'

const [, example = ''] = /```html\n([^]*?)```/.exec(await readFile(join(root, 'docs/library.md'), 'utf8')) ?? []

/** A site with the example as its index page. */
const test = base.extend<{ app: { readonly folder: string, readonly url: string, readonly link: string } }>({
  app: async ({ cluster }, use, { outputDir: folder }) => {
    await mkdir(folder, { recursive: true })
    await writeFile(join(folder, 'index.html'), example)
    for (const name of ['web.js', 'media-worker.js']) await copyFile(join(root, 'dist', name), join(folder, name))
    const { url, close } = await serveFolder(folder)
    await use({ folder, url, link: await cluster.link([await cluster.peer('server')]) })
    await close()
  }
})

async function choose (page: Page, mimeType: string, buffer: Buffer): Promise<void> {
  await expect(page.locator('input')).toBeEnabled()
  await page.locator('input').setInputFiles({ name: 'chosen', mimeType, buffer })
}

/** Uploads an image, waits until the page shows it, and returns its URL. */
async function showImage (page: Page): Promise<string> {
  // The padding makes the image larger than the response to a range request.
  const svg = `<svg xmlns="http://www.w3.org/2000/svg" width="7" height="7">${' '.repeat(2_200_000)}</svg>`
  await choose(page, 'image/svg+xml', Buffer.from(svg))
  await expect(page.locator('img')).toHaveJSProperty('naturalWidth', 7)
  return await page.locator('img').getAttribute('src') ?? ''
}

/** Records at least 3 MB of noise as a WebM video, and returns it in base64. Runs in the page. */
async function recordVideo (): Promise<string> {
  const canvas = document.createElement('canvas')
  const context = canvas.getContext('2d')
  const recorder = new MediaRecorder(canvas.captureStream(), { mimeType: 'video/webm', videoBitsPerSecond: 1e8 })
  const parts: Blob[] = []
  recorder.addEventListener('dataavailable', ({ data }) => parts.push(data))
  recorder.start(100)
  while (new Blob(parts).size < 3e6) {
    const noise = new Uint8ClampedArray(4 * canvas.width * canvas.height).map(() => Math.random() * 256)
    context?.putImageData(new ImageData(noise, canvas.width), 0, 0)
    await new Promise(requestAnimationFrame)
  }
  recorder.stop()
  await new Promise((resolve) => recorder.addEventListener('stop', resolve))
  return btoa(Array.from(await new Blob(parts).bytes(), (byte) => String.fromCharCode(byte)).join(''))
}

test('shows an image, and plays a video in ranges in a second tab', async ({ app, page, context }) => {
  await page.goto(`${app.url}#${app.link}`)
  const image = await showImage(page)
  expect([page.url(), image]).toEqual([app.url, expect.stringContaining(`${app.url}media/`)])
  await expect(page.locator('progress')).toHaveJSProperty('value', 1)

  const second = await context.newPage()
  const ranges: string[] = []
  second.on('response', (response) => ranges.push(response.headers()['content-range'] ?? ''))
  await second.goto(app.url)
  await choose(second, 'video/webm', Buffer.from(await second.evaluate(recordVideo), 'base64'))
  await second.locator('video').evaluate(async (video: HTMLVideoElement) => {
    await Object.assign(video, { muted: true, playbackRate: 8 }).play()
  })
  await expect(second.locator('video')).toHaveJSProperty('ended', true)
  expect(ranges).toContainEqual(expect.stringMatching(/^bytes [1-9]/))
  // The image must never open as a page, which could run its scripts.
  const framed = page.waitForResponse(image)
  await page.evaluate((src) => document.body.append(Object.assign(document.createElement('iframe'), { src })), image)
  expect((await framed).status()).toBe(404)
})

test('works with a bundler that serves the worker as a static file', async ({ app, page }) => {
  await writeFile(join(app.folder, 'index.html'), example.replace('./web.js', 'pinswarm/web'))
  await mkdir(join(app.folder, 'public'))
  await copyFile(join(root, 'dist/media-worker.js'), join(app.folder, 'public/media-worker.js'))
  await build({ root: app.folder, base: './', configFile: false, logLevel: 'error', build: { minify: false } })
  await page.goto(`${app.url}dist/#${app.link}`)
  expect(await showImage(page)).toContain(`${app.url}dist/media/`)
})

test("never replaces the app's service worker, but can be a part of it", async ({ app, page }) => {
  await writeFile(join(app.folder, 'own.js'), "importScripts('media-worker.js')")
  await page.goto(`${app.url}#${app.link}`)
  await page.evaluate(async () => void await navigator.serviceWorker.register('own.js'))
  const warning = page.waitForEvent('console', (message) => message.text().includes('already uses'))
  expect((await showImage(page)).slice(0, 18)).toBe('data:image/svg+xml')
  await warning

  await writeFile(join(app.folder, 'index.html'), example.replace('media-worker.js', 'own.js'))
  await page.reload()
  expect(await showImage(page)).toContain(`${app.url}media/`)
})
