/** Measures how long the dashboard takes to show its first heading on a slow link, with an empty cache. */
import { randomBytes } from 'node:crypto'
import { parseArgs } from 'node:util'
import { chromium } from 'playwright'
import { ClusterClient } from '../../../src/api/client.ts'
import { needBrowser } from '../../browser.ts'
import { chromiumOptions } from '../../launch-options.ts'
import { createPeerProcess } from '../../processes.ts'

const { values } = parseArgs({
  options: {
    kbits: { type: 'string', default: '400' },
    latency: { type: 'string', default: '150' },
    runs: { type: 'string', default: '3' }
  }
})
const bytesPerSecond = Number(values.kbits) * 125

await using cleanup = new AsyncDisposableStack()
const peer = await createPeerProcess({ name: 'nas', secret: randomBytes(32).toString('hex'), ipfs: 'helia' })
cleanup.defer(peer.remove)
cleanup.defer(async () => await peer.stop())
await peer.start()
const browser = cleanup.use(await chromium.launch({ ...chromiumOptions, executablePath: needBrowser() }))
const { fragment } = await new ClusterClient({ url: peer.base }).invite()

for (const [name, hash] of Object.entries({ start: '', files: '#/pins', join: `#${fragment}` })) {
  const results: string[] = []
  for (let run = 0; run < Number(values.runs); run++) {
    await using page = await browser.newPage()
    const devTools = await page.context().newCDPSession(page)
    await devTools.send('Network.enable')
    await devTools.send('Network.emulateNetworkConditions', {
      offline: false,
      latency: Number(values.latency),
      downloadThroughput: bytesPerSecond,
      uploadThroughput: bytesPerSecond
    })
    await page.addInitScript(() => {
      new MutationObserver((_, observer) => {
        if (document.querySelector('h1') === null) return
        performance.mark('heading')
        observer.disconnect()
      }).observe(document, { childList: true, subtree: true })
    })
    await page.goto(`${peer.base}/webui/${hash}`, { waitUntil: 'commit' })
    await page.locator('h1').waitFor({ timeout: 120_000 })
    results.push(
      await page.evaluate(() => {
        const time = performance.getEntriesByName('heading')[0]?.startTime ?? NaN
        const bytes = (performance.getEntriesByType('resource') as PerformanceResourceTiming[])
          .reduce((sum, { responseEnd, transferSize }) => responseEnd <= time ? sum + transferSize : sum, 0)
        return `${(time / 1000).toFixed(2)} s (${Math.round(bytes / 1000)} kB)`
      })
    )
  }
  console.log(`${name}: ${results.join(', ')}`)
}
