/**
 * Tests a tab that runs out of storage: the browser reports a 10 GiB quota but rejects writes beyond 24 MB. Chromium
 * behaves the same way at its real limit. The tab must still restart and keep the content that its user added.
 */
import { randomBytes } from 'node:crypto'
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { ctl, expect, joinTab, statusesOf, test } from '../support/fixtures.ts'

test("a tab whose storage is full of other peers' content keeps its own content and can restart", async ({ browser, cluster, tabs }) => {
  test.setTimeout(300_000)
  const node = await cluster.peer('node')
  const page = await tabs.open(browser)
  const { origin } = new URL(page.url())
  const devtools = await page.context().newCDPSession(page)
  await devtools.send('Storage.overrideQuotaForOrigin', { origin, quotaSize: 24_000_000 })
  const tab = await joinTab(page, { join: await cluster.link([node]) })

  const folder = await mkdtemp(join(tmpdir(), 'pinswarm-full-tab-'))
  const others: string[] = []
  for (let index = 0; index < 8; index++) {
    const file = join(folder, `copy-${index}.bin`)
    await writeFile(file, randomBytes(4_000_000))
    others.push((await ctl(node, 'add', '--quieter', file)).trim().split('\n').at(-1) ?? '')
  }
  await rm(folder, { recursive: true })
  // Only some of the pins fit in the tab's quota.
  await expect.poll(
    async () =>
      (await Promise.all(others.map(async (cid) => (await statusesOf(node, cid))[tab]))).filter((status) =>
        status === 'pinned'
      ).length,
    { timeout: 60_000 }
  ).toBeGreaterThan(1)

  const own = await page.evaluate(async () => {
    const bytes = new Uint8Array(3_000_000)
    for (let at = 0; at < bytes.length; at += 65_536) {
      crypto.getRandomValues(bytes.subarray(at, Math.min(at + 65_536, bytes.length)))
    }
    return await lab.addBytes('own.bin', bytes)
  })
  await expect.poll(async () => (await statusesOf(node, own))[tab], { timeout: 120_000 }).toBe('pinned')
  const before = await page.evaluate(async () => await lab.pins())
  expect(before).toHaveLength(9)

  await node.stop('SIGKILL')
  await page.reload()
  await expect(page.locator('body[data-ready=yes]')).toBeAttached()
  expect(await page.evaluate(async () => await lab.join({}))).toBe(tab)
  expect(await page.evaluate(async () => await lab.pins())).toEqual(before)
  expect((await page.evaluate(async (cid) => await lab.digest(cid), own)).size).toBe(3_000_000)
})
