/** A tab stores at most `copyMax` bytes of other peers' pins. The limit does not apply to content added in the tab. */
import { randomBytes } from 'node:crypto'
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { ctl, expect, joinTab, statusesOf, test } from '../support/fixtures.ts'

test('stops replicating at copyMax, but still adds and reads content in the tab', async ({ browser, cluster, tabs }) => {
  const node = await cluster.peer('node')
  const folder = await mkdtemp(join(tmpdir(), 'pinswarm-spec-'))
  const pins: string[] = []
  const size = 700_000
  try {
    for (let count = 0; count < 5; count++) {
      const file = join(folder, `${count}.bin`)
      await writeFile(file, randomBytes(size))
      pins.push((await ctl(node, 'add', '-Q', file)).trim())
    }
  } finally {
    await rm(folder, { recursive: true, force: true })
  }
  const page = await tabs.open(browser)
  const copyMax = 1_500_000n
  const tab = await joinTab(page, { join: await cluster.link([node]), copyMax })
  const countPinned = async (): Promise<number> =>
    (await Promise.all(pins.map(async (cid) => (await statusesOf(node, cid))[tab]))).filter((status) =>
      status === 'pinned'
    ).length
  await expect.poll(countPinned).toBe(2)
  const own = await page.evaluate(async () => await lab.addBytes('own.bin', new Uint8Array(2_000_000).fill(8)))
  await expect.poll(async () => (await statusesOf(node, own))[tab]).toBe('pinned')
  for (const cid of pins) expect((await page.evaluate(async (read) => await lab.digest(read), cid)).size).toBe(size)
  expect(await countPinned()).toBeLessThanOrEqual(2)
})
