/** Measures the time from page navigation to joining the cluster, with a fresh profile and on reload. */
import { joinLinkOf } from '../../join-link.ts'
import type { Figures } from './figures.ts'
import type { BrowserHarness } from './tabs.ts'
import { openTab } from './tabs.ts'

export async function benchMember (stage: BrowserHarness, figures: Figures, rounds: number): Promise<void> {
  const peer = await stage.peer({ name: 'entry' })
  const link = await joinLinkOf([peer])
  for (let round = 0; round < rounds; round++) {
    const browser = await stage.browser()
    const page = await openTab(browser, `${stage.lab}?auto#${link}`)
    const connected = async (): Promise<number> => {
      await page.waitForFunction(() => lab.times.connected > 0)
      return await page.evaluate(() => lab.times.connected)
    }
    figures.note('page load until connected, first visit, ms', await connected())
    await page.reload()
    figures.note('page load until connected, reload, ms', await connected())
    await browser.close()
  }
  await peer.stop()
}
