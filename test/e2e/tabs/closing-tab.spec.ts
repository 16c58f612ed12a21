/** Closing a tab causes no pin errors, and the browser asks for confirmation while the tab holds the only copy. */
import { randomBytes } from 'node:crypto'
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { ctl, expect, joinTab, statusesOf, test } from '../support/fixtures.ts'

test('reports no pin errors after a tab closes, and add --wait still completes', async ({ browser, cluster, tabs }) => {
  const node = await cluster.peer('node')
  const page = await tabs.open(browser)
  const tab = await joinTab(page, { join: await cluster.link([node]) })
  const folder = await mkdtemp(join(tmpdir(), 'pinswarm-spec-'))
  try {
    const file = join(folder, 'shared.bin')
    await writeFile(file, randomBytes(1000))
    const before = (await ctl(node, 'add', '-Q', file)).trim()
    await expect.poll(async () => (await statusesOf(node, before))[tab]).toBe('pinned')
    await page.close()
    // A closing tab sends a final ping. If that ping is lost, the tab still appears to be online for a while. The
    // checks in this loop must pass in both cases.
    for (let count = 0; count < 5; count++) {
      expect(Object.values(await statusesOf(node, before))).toEqual(expect.not.arrayContaining(['cluster_error']))
      await writeFile(file, randomBytes(1000))
      await ctl(node, 'add', '--wait', '--wait-timeout', '30s', file)
    }
    await expect.poll(async () => await ctl(node, 'peers', 'ls'), { timeout: 20_000 }).not.toContain(tab)
  } finally {
    await rm(folder, { recursive: true, force: true })
  }
})

test('the browser asks for confirmation before closing a page that holds the only copy', async ({ browser, cluster, tabs }) => {
  const node = await cluster.peer('node')
  const page = await tabs.open(browser)
  await joinTab(page, { join: await cluster.link([node]) })
  // Browsers show the beforeunload prompt only after a user interaction.
  await page.mouse.click(5, 5)
  await node.stop('SIGKILL')
  // Tolerate an error from the add, because the content may still be allocated to the Node peer that was just killed.
  const cid = await page.evaluate(async () => {
    let root = ''
    try {
      for await (const { cid: added, durable } of lab.peer.add([{
        kind: 'file',
        path: 'only-here.txt',
        content: new Blob(['only here'])
      }])) root = `${added?.toString()} ${durable}`
    } catch (error) {
      if (root === '') throw error
    }
    return root.replace(' false', '')
  })
  const prompt = page.waitForEvent('dialog')
  await page.close({ runBeforeUnload: true })
  const dialog = await prompt
  expect(dialog.type()).toBe('beforeunload')
  await dialog.dismiss()

  await node.start()
  await page.evaluate(async (added) => {
    await lab.peer.client.waitFor(added, 'pinned', { durable: true, signal: AbortSignal.timeout(60_000) })
  }, cid)
  expect(Object.values(await statusesOf(node, cid))).toContain('pinned')
  await expect.poll(async () =>
    await page.evaluate(() => globalThis.dispatchEvent(new Event('beforeunload', { cancelable: true })))
  ).toBe(true)
})
