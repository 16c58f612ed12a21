/** Tests the connections of tabs in a cluster with more servers than they need. */
import type { Page } from '@playwright/test'
import { expect, joinTab, test } from '../support/fixtures.ts'

declare global {
  var neighbors: Set<string>
  var dials: number
}

/** Joins, and follows the connections of the tab with a subscription that does not count as use. */
async function joinAndCount (page: Page, join: string): Promise<string> {
  return await page.evaluate(async (link) => {
    const id = await lab.join({ join: link })
    Object.assign(globalThis, { neighbors: new Set(), dials: 0 })
    void (async () => {
      for await (const { type, data } of lab.peer.client.events({ types: ['peer:connected', 'peer:disconnected'] })) {
        if (type === 'peer:connected') globalThis.dials++
        if (type === 'peer:connected') neighbors.add(data)
        if (type === 'peer:disconnected') neighbors.delete(data)
      }
    })().catch(() => {})
    await lab.peer.connected()
    return id
  }, join)
}

test('an idle tab closes all but three connections, and dials another tab for its content', async ({ browser, machines, tabs }) => {
  test.setTimeout(300_000)
  const first = await machines.start('one')
  for (const name of ['two', 'three', 'four', 'five']) await machines.join(name, first)
  const join = /#join=[\w-]+/.exec(await first.pinswarm('invite --with-secret'))?.[0] ?? ''
  const [reader, holder] = [await tabs.open(browser), await tabs.open(browser)]
  const sockets = new Set<object>()
  reader.on('websocket', (socket) => {
    sockets.add(socket.on('close', () => sockets.delete(socket)))
  })
  await joinAndCount(reader, join)
  const holderId = await joinTab(holder, { join })
  // No server learns of a block that is not pinned.
  const cid = await holder.evaluate(async () => {
    const bytes = new TextEncoder().encode('only in this tab')
    const digest = new Uint8Array(await crypto.subtle.digest('SHA-256', bytes))
    const block = lab.CID.decode(Uint8Array.of(1, 0x55, 0x12, 32, ...digest))
    await (await lab.peer.helia()).blockstore.put(block, bytes)
    return block.toString()
  })
  const hasHolder = async (): Promise<boolean> => await reader.evaluate((id) => neighbors.has(id), holderId)

  // Listing the peers connects to all of them.
  await expect.poll(async () => await reader.evaluate(async () => await lab.members()), { timeout: 60_000 })
    .toHaveLength(7)
  expect(await hasHolder()).toBe(true)
  await expect.poll(async () => [sockets.size, await hasHolder()], { timeout: 120_000 }).toEqual([3, false])
  // Each server looks for more peers every 30 s.
  const dials = await reader.evaluate(() => globalThis.dials)
  await reader.waitForTimeout(35_000)
  expect(await reader.evaluate(() => globalThis.dials)).toBe(dials)

  expect(await reader.evaluate(async (given) => await lab.digest(given), cid)).toMatchObject({ size: 16 })
  expect(await hasHolder()).toBe(true)
})
