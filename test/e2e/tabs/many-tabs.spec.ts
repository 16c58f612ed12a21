/** Tests many tabs on one relay. */
import { ctl, expect, joinTab, statusesOf, test } from '../support/fixtures.ts'

/**
 * The number of tabs to open. Every tab connects to every other tab, so 20 tabs keep two CPU cores busy for minutes.
 */
const tabCount = Number(process.env['TABS'] ?? 10)

test(`${tabCount} tabs on one relay all join the cluster and share the pinset`, async ({ browser, cluster, tabs }) => {
  test.setTimeout(480_000)
  const relay = await cluster.peer('relay')
  const link = await cluster.link([relay])
  const pages = await Promise.all(Array.from({ length: tabCount }, async () => await tabs.open(browser)))
  const ids = await Promise.all(pages.map(async (page) => await joinTab(page, { join: link })))
  await expect.poll(async () => (await ctl(relay, 'peers', 'ls')).match(/12D3KooW\w+ \| /g)?.length, {
    timeout: 120_000
  }).toBe(tabCount + 1)
  const cid = await pages[0]?.evaluate(async () => await lab.addBytes('for-all.txt', new Uint8Array([1, 2, 3, 4])))
  for (const page of pages) {
    await expect.poll(async () => await page.evaluate(async () => await lab.pins()), { timeout: 180_000 }).toEqual([
      cid
    ])
  }
  await expect.poll(
    async () =>
      Object.entries(await statusesOf(relay, cid ?? '')).filter(([id, status]) =>
        ids.includes(id) && status === 'pinned'
      ).length,
    { timeout: 200_000 }
  ).toBe(tabCount)
})
