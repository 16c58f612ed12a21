/** Tests what a folder of photos costs on a phone, in the dashboard and on the page of a link. */
import type { Locator, Page } from '@playwright/test'
import { randomBytes } from 'node:crypto'
import { freePort } from '../../ports.ts'
import { halves, photo } from '../../src/content/media/photos.ts'
import { apiOf, uploadOf } from '../support/family-folder.ts'
import { ctl, expect, test } from '../support/fixtures.ts'

/** Returns a function that sums up the bytes of all responses with content. */
function countBytes (page: Page): () => number {
  let bytes = 0
  page.on('response', (response) => {
    if (/\/(ipfs|s)\//.test(response.url())) bytes += Number(response.headers()['content-length'] ?? 0)
  })
  return () => bytes
}

/** Returns the colors towards the top right and the bottom left corner, which tell the orientation of `halves`. */
const cornersOf = async (image: Locator): Promise<readonly string[]> => {
  const url = `data:image/png;base64,${(await image.screenshot()).toString('base64')}`
  await using page = await image.page().context().newPage()
  return await page.evaluate(async (source) => {
    const context = new OffscreenCanvas(10, 10).getContext('2d')
    context?.drawImage(await createImageBitmap(await (await fetch(source)).blob()), 0, 0, 10, 10)
    return [[6, 3], [3, 6]].map(([x = 0, y = 0]) =>
      (context?.getImageData(x, y, 1, 1).data[0] ?? 0) > 128 ? 'red' : 'blue'
    )
  }, url)
}

test.use({ viewport: { width: 390, height: 844 } })

test('a screen of 4 MB photos costs less than 2 MB, and shows them upright', async ({ page, cluster }) => {
  const port = await freePort()
  const node = await cluster.peer('node', { env: { CLUSTER_GATEWAY_LISTENMULTIADDRESS: `/ip4/127.0.0.1/tcp/${port}` } })
  const files = Array.from(
    { length: 12 },
    (_, at) => [`${at + 10}.jpg`, new Uint8Array(photo(at === 0 ? 6 : 1, randomBytes(4e6)))] as const
  )
  const entries = uploadOf({ ...Object.fromEntries(files), '12.jpg': halves })
  const { version } = await apiOf(node.base).names.publish('family', { kind: 'folder', entries })
  const bytes = countBytes(page)
  const expectPreviews = async (images: Locator): Promise<void> => {
    await page.waitForLoadState('load')
    await expect.poll(async () => await images.count()).toBeGreaterThanOrEqual(4)
    await expect.poll(async () => await cornersOf(images.nth(0))).toEqual(['red', 'blue'])
    for (const at of [1, 2]) await expect.poll(async () => await cornersOf(images.nth(at))).toEqual(['blue', 'red'])
    expect(bytes()).toBeGreaterThan(0)
    expect(bytes()).toBeLessThan(2e6)
  }
  await page.goto(`${node.base}/webui/#/names/family`)
  await expectPreviews(page.getByRole('list', { name: 'Images' }).locator('img'))

  const [link = ''] = /http\S+/.exec(await ctl(node, 'share', '--private', version.cid)) ?? []
  await page.goto(link)
  await expectPreviews(page.getByRole('img', { name: 'View' }))

  await page.goto(`${node.base}/webui/#/names/family?path=11.jpg`)
  const image = page.getByRole('region', { name: 'Content' }).getByRole('img', { name: '11.jpg' })
  await expect(image).toBeInViewport({ ratio: 1 })
  expect((await page.getByRole('button', { name: 'Share' }).boundingBox())?.y).toBeGreaterThan(
    (await image.boundingBox())?.y ?? Infinity
  )
})
