/** Measures how long the dashboard's file list takes to load, sort and search, and how long it blocks the page. */
import { setTimeout as sleep } from 'node:timers/promises'
import { ClusterClient } from '../../../src/api/client.ts'
import type { Figures } from './figures.ts'
import type { BrowserHarness } from './tabs.ts'

declare const longTasks: number[]

/** The pins must be named `pin 0`, `pin 1` and so on, and their only holder must be offline. */
export async function benchList (stage: BrowserHarness, figures: Figures, base: string, pins: number): Promise<void> {
  const label = `${pins.toLocaleString('en')} pins`
  const client = new ClusterClient({ url: base })
  const begin = performance.now()
  await client.inventory()
  figures.note(`${label}: first inventory, s`, (performance.now() - begin) / 1000)
  // A peer that has just started waits for the holder's ping.
  while ((await client.inventory()).states.unavailable.files < pins) await sleep(1000)

  const browser = await stage.browser()
  const page = await browser.newPage({ viewport: { width: 1440, height: 900 }, locale: 'en-US' })
  page.setDefaultTimeout(120_000)
  await page.addInitScript(() => {
    Object.assign(globalThis, { longTasks: [] })
    new PerformanceObserver((list) => longTasks.push(...list.getEntries().map(({ duration }) => duration)))
      .observe({ type: 'longtask' })
  })
  /** Runs an action, and waits for an element with this text. Playwright's own locators would add long tasks. */
  const measure = async (name: string, act: () => Promise<unknown>, selector: string, text: string): Promise<void> => {
    const start = performance.now()
    await act()
    await page.waitForFunction(
      (wanted) => [...document.querySelectorAll(wanted.selector)].some((each) => each.textContent === wanted.text),
      { selector, text }
    )
    figures.note(`${label}: dashboard, ${name}, s`, (performance.now() - start) / 1000)
    const tasks = await page.evaluate(() => longTasks.splice(0))
    figures.note(`${label}: dashboard, ${name}, tasks over 50 ms`, tasks.length)
    figures.note(`${label}: dashboard, ${name}, longest of them, ms`, Math.max(0, ...tasks))
  }
  const go = (query: string) => async () => await page.goto(`${base}/webui/#/pins?${query}`)
  const firstName = '.pin-rows .pin-row[style*="translateY(0px)"] a'
  await measure('load', go(''), '.chip', `At risk ${pins.toLocaleString('en')}`)
  await measure('sort by name', go('sort=name&order=desc'), firstName, `pin ${pins - 1}`)
  await page.keyboard.press('/')
  await measure('type a search', async () => await page.keyboard.type(`pin ${pins - 1}`), '.chip', 'All 1')
  await browser.close()
}
