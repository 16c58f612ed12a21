/** Tests the example app: its photos and its list are replicated to every open tab. */
import { ClusterClient } from '../../../src/api/client.ts'
import { expect, test } from '../support/fixtures.ts'

// A PNG of one red pixel
const png = Buffer.from(
  'iVBORw0KGgoAAAANSUhEUgAAAAEAAAABCAYAAAAfFcSJAAAADUlEQVR42mP8z8BQDwAEhQGAhKmMIQAAAABJRU5ErkJggg==',
  'base64'
)

test('replicates a dropped photo to every open tab', async ({ browser, cluster, site }) => {
  const node = await cluster.peer('node')
  const link = await cluster.link([node])
  const pages = await Promise.all([1, 2].map(async () => await (await browser.newContext()).newPage()))
  for (const page of pages) await page.goto(`${site.url}photos/#${link}`)
  const [first, second] = pages
  for (const page of pages) await expect(page.getByText('Drop a photo here')).toBeVisible()
  await first?.getByLabel('Drop a photo').setInputFiles({ name: 'red.png', mimeType: 'image/png', buffer: png })
  for (const page of pages) {
    const photo = page.getByRole('img', { name: 'red.png' })
    await expect(photo).toBeVisible()
    await expect.poll(async () => await photo.evaluate((image) => (image as HTMLImageElement).naturalWidth)).toBe(1)
    expect(page.url()).not.toContain('join=')
  }

  // The photo is stored locally, so it still loads after all other peers have stopped.
  await node.stop()
  await first?.close()
  await second?.reload()
  await expect.poll(async () =>
    await second?.getByRole('img', { name: 'red.png' }).evaluate((image) => (image as HTMLImageElement).naturalWidth)
  ).toBe(1)
  for (const page of pages) await page.context().close()
})

test('two tabs append to the list 50 times each, and it has 100 entries', async ({ browser, cluster, site }) => {
  test.setTimeout(300_000)
  const node = await cluster.peer('node')
  const link = await cluster.link([node])
  const open = async () => await (await browser.newContext()).newPage()
  const pages = { Ana: await open(), Ben: await open() }
  for (const page of Object.values(pages)) await page.goto(`${site.url}photos/#${link}`)
  const client = new ClusterClient({ url: node.base })
  await expect.poll(async () => await client.members()).toHaveLength(3)

  const itemsOf = (person: string): string[] => Array.from({ length: 50 }, (_, index) => `${person} ${index + 1}`)
  await Promise.all(
    Object.entries(pages).map(async ([person, page]) =>
      await page.getByLabel('New item').evaluate((input: HTMLInputElement, items) => {
        for (const item of items) {
          input.value = item
          input.form?.requestSubmit()
        }
      }, itemsOf(person))
    )
  )
  for (const page of Object.values(pages)) {
    await expect(page.getByRole('listitem')).toHaveCount(100, { timeout: 240_000 })
    expect((await page.getByRole('listitem').allTextContents()).sort()).toEqual(
      Object.keys(pages).flatMap(itemsOf).sort()
    )
  }
  // The merge would hide an update that was applied twice, but the number of versions shows it.
  expect((await client.names.get('shot-list'))?.versions).toHaveLength(100)

  // Without a server, the list can be read but not changed.
  await node.stop()
  await pages.Ben.context().close()
  await pages.Ana.reload()
  await expect(pages.Ana.getByRole('listitem')).toHaveCount(100)
  await pages.Ana.getByLabel('New item').fill('Lighthouse')
  await pages.Ana.getByRole('button', { name: 'Add' }).click()
  await expect(pages.Ana.getByRole('alert')).toContainText('needs a server')
  await pages.Ana.context().close()
})
