/** Tests that what one tab writes reaches the others, and stays readable there without a server. */
import type { Page } from '@playwright/test'
import { ClusterClient } from '../../../src/api/client.ts'
import { expect, joinTab, test } from '../support/fixtures.ts'

/** Reloads a tab, and starts its peer with the saved settings. */
async function restart (page: Page): Promise<void> {
  await page.reload()
  await expect(page.locator('body[data-ready=yes]')).toBeAttached()
  await page.evaluate(async () => await lab.join({}))
}

/** Watches the list until it has 100 items. */
const fullList = async (page: Page): Promise<string[]> =>
  await page.evaluate(async () => {
    for await (const state of lab.peer.names.watch('list')) {
      const items = state === undefined ? [] : (await (await lab.peer.names.read(state.current)).text()).split(',')
      if (items.length >= 100) return items.sort()
    }
    return []
  })

test('two tabs share a file and append to a list 50 times each, and keep both offline', async ({ browser, cluster, tabs }) => {
  test.setTimeout(300_000)
  const node = await cluster.peer('node')
  const pages = { Ana: await tabs.open(browser), Ben: await tabs.open(browser) }
  for (const page of Object.values(pages)) await joinTab(page, { join: await cluster.link([node]) })
  const client = new ClusterClient({ url: node.base })
  await expect.poll(async () => await client.members()).toHaveLength(3)
  const file = await pages.Ben.evaluate(async () => await lab.addBytes('photo', new Uint8Array([1, 2, 3])))

  const itemsOf = (person: string): string[] => Array.from({ length: 50 }, (_, index) => `${person} ${index + 1}`)
  const append = async (page: Page, items: string[]): Promise<unknown> =>
    await page.evaluate(async (given) => {
      const { names } = lab.peer
      await Promise.all(
        given.map(async (item) =>
          await names.update('list', async ([head]) => head ? `${await (await names.read(head)).text()},${item}` : item)
        )
      )
    }, items)
  const [ofAna, ofBen] = await Promise.all([
    ...Object.values(pages).map(fullList),
    ...Object.entries(pages).map(async ([person, page]) => await append(page, itemsOf(person)))
  ])
  const expected = Object.keys(pages).flatMap(itemsOf).sort()
  expect([ofAna, ofBen]).toEqual([expected, expected])
  expect((await client.names.get('list'))?.versions).toHaveLength(100)
  await expect.poll(async () => Object.values(await pages.Ana.evaluate(async (cid) => await lab.statuses(cid), file)))
    .toEqual(['pinned', 'pinned', 'pinned'])

  await node.stop()
  await pages.Ben.close()
  await restart(pages.Ana)
  expect(await pages.Ana.evaluate(async (cid) => await lab.digest(cid), file)).toMatchObject({ size: 3 })
  expect(await fullList(pages.Ana)).toEqual(expected)
  await expect(append(pages.Ana, ['Lighthouse'])).rejects.toThrow('needs a server')
})
