/**
 * Measures how fast a browser tab reads content from another peer. The source is first a Node.js peer, and then
 * another tab over WebRTC, with the relay peer stopped.
 */
import type { Page } from 'playwright'
import { watchForDirectConnection } from '../../e2e/support/direct-connection.ts'
import { joinLinkOf } from '../../join-link.ts'
import { freshBytes } from './bytes.ts'
import type { Figures } from './figures.ts'
import { profiled } from './profile.ts'
import type { BrowserHarness } from './tabs.ts'
import { openTab } from './tabs.ts'

/** Adds content through a peer's API without pinning it. Returns the root CID. */
async function addUnpinned (base: string, mebibytes: number): Promise<string> {
  const form = new FormData()
  form.append('file', new Blob(freshBytes(mebibytes)), 'bench.bin')
  const response = await fetch(
    `${base}/add?no-pin=true&local=true&cid-version=1&raw-leaves=true&stream-channels=false`,
    {
      method: 'POST',
      body: form
    }
  )
  if (!response.ok) throw new Error(`POST /add returned ${response.status}: ${await response.text()}`)
  const [{ cid } = { cid: '' }] = await response.json() as Array<{ readonly cid: string }>
  return cid
}

/**
 * Reads a file in this tab, and returns the elapsed time in ms. A pin would measure the tab's throttle instead, and a
 * tab does not copy more than `copyMax`.
 */
const fetchIntoTab = async (page: Page, cid: string, mebibytes: number): Promise<number> =>
  await page.evaluate(async ([given, size]) => {
    const start = performance.now()
    let length = 0
    for await (const part of lab.peer.client.cat(given)) length += part.length
    if (length !== size) throw new Error(`read ${length} of ${size} bytes`)
    return performance.now() - start
  }, [cid, mebibytes << 20] as const)

async function joined (page: Page, join: string): Promise<void> {
  await page.evaluate(async (link) => {
    await lab.join({ join: link })
    await lab.peer.connected()
  }, join)
}

export async function benchContent (
  stage: BrowserHarness,
  figures: Figures,
  mebibytes: number,
  rounds: number,
  profile: string | undefined
): Promise<void> {
  for (let round = 0; round < rounds; round++) {
    const peer = await stage.peer({ name: 'content' })
    const link = await joinLinkOf([peer])
    const browser = await stage.browser()
    const page = await openTab(browser, stage.lab)
    await joined(page, link)
    const cid = await addUnpinned(peer.base, mebibytes)
    const took = await profiled(
      page,
      profile === undefined ? undefined : `${profile}/content-node.cpuprofile`,
      async () => await fetchIntoTab(page, cid, mebibytes)
    )
    figures.note(`${mebibytes} MiB read in a tab from a Node peer, MiB/s`, mebibytes / took * 1000)
    await browser.close()
    await peer.stop()
  }
}

export async function benchTabs (
  stage: BrowserHarness,
  figures: Figures,
  mebibytes: number,
  rounds: number,
  profile: string | undefined
): Promise<void> {
  for (let round = 0; round < rounds; round++) {
    const relay = await stage.peer({ name: 'relay' })
    const link = await joinLinkOf([relay])
    const browser = await stage.browser()
    const [one, other] = [await openTab(browser, stage.lab), await openTab(browser, stage.lab)]
    const connectedDirectly = await watchForDirectConnection(one, other)
    for (const page of [one, other]) await joined(page, link)
    await connectedDirectly()
    await relay.stop('SIGKILL')
    const cid = await one.evaluate(async (size) => {
      const parts = Array.from({ length: size }, () => {
        const part = new Uint8Array(1 << 20)
        for (let at = 0; at < part.length; at += 65_536) crypto.getRandomValues(part.subarray(at, at + 65_536))
        return part
      })
      const start = performance.now()
      let root = ''
      for await (const added of lab.peer.add([{ kind: 'file', path: 'bench.bin', content: new Blob(parts) }], {
        local: true,
        noPin: true,
        cidVersion: 1,
        rawLeaves: true
      })) root = added.cid?.toString() ?? root
      return { root, took: performance.now() - start }
    }, mebibytes)
    figures.note(`${mebibytes} MiB added in a tab, MiB/s`, mebibytes / cid.took * 1000)
    const took = await profiled(
      other,
      profile === undefined ? undefined : `${profile}/content-tab.cpuprofile`,
      async () => await fetchIntoTab(other, cid.root, mebibytes)
    )
    figures.note(`${mebibytes} MiB tab to tab over WebRTC, MiB/s`, mebibytes / took * 1000)
    await browser.close()
  }
}
