/**
 * Measures how long a browser tab takes to sync a pinset from a Node.js peer, with one CRDT delta per pin. Also
 * measures how long the tab takes to list the pinset after a reload, while the Node.js peer is suspended.
 */
import { generateKeyPair } from '@libp2p/crypto/keys'
import { peerIdFromPrivateKey } from '@libp2p/peer-id'
import { join } from 'node:path'
import { joinLinkOf } from '../../join-link.ts'
import { fillStore } from '../components/sync.ts'
import type { Figures } from './figures.ts'
import { benchList } from './list.ts'
import { profiled } from './profile.ts'
import { benchScroll } from './scroll.ts'
import type { BrowserHarness } from './tabs.ts'
import { openTab, rendererMemory } from './tabs.ts'

export interface PinsCase {
  readonly pins: number
  readonly rounds: number
}

export interface PinsOptions {
  readonly profile?: string | undefined
  readonly scroll: boolean
}

/** For each pinset size, starts a peer with a prefilled store and lets new tabs join it. */
export async function benchPins (
  stage: BrowserHarness,
  figures: Figures,
  cases: readonly PinsCase[],
  { profile, scroll }: PinsOptions
): Promise<void> {
  for (const { pins, rounds } of cases) {
    const label = `${pins.toLocaleString('en')} pins`
    // Allocate each pin to a peer that does not exist, so that the measurement does not include fetching content.
    const holder = peerIdFromPrivateKey(await generateKeyPair('Ed25519'))
    const peer = await stage.peer({ name: 'pins' }, async (folder) => {
      await fillStore(join(folder, 'leveldb'), pins, 1, holder)
    })
    const link = await joinLinkOf([peer])
    for (let round = 0; round < rounds; round++) {
      const browser = await stage.browser()
      const page = await openTab(browser, stage.lab)
      await page.waitForSelector('body[data-ready=yes]')
      const took = await profiled(
        page,
        profile === undefined ? undefined : `${profile}/sync-${pins}.cpuprofile`,
        async () =>
          await page.evaluate(async ({ join, wanted }) => {
            const start = performance.now()
            await lab.join({ join })
            for (;;) {
              const { pins, synced, known } = await lab.peer.client.sync()
              if (pins === wanted && synced === known) return performance.now() - start
              await new Promise((resolve) => setTimeout(resolve, 50))
            }
          }, { join: link, wanted: pins })
      )
      figures.note(`${label}: sync into the tab, s`, took / 1000)
      const used = await rendererMemory(browser, page)
      figures.note(`${label}: renderer memory, peak resident MB`, used.peak)
      figures.note(`${label}: renderer memory, JavaScript heap MB`, used.heap)
      if (round === rounds - 1) {
        process.kill(peer.pid(), 'SIGSTOP')
        try {
          for (let again = 0; again < 3; again++) {
            if (again === 0) await page.goto(`${stage.lab}?auto`)
            else {
              await profiled(
                page,
                profile === undefined ? undefined : `${profile}/reload-${pins}.cpuprofile`,
                async () => {
                  await page.reload()
                  await page.waitForFunction(() => lab.times.listed > 0, undefined, { timeout: 120_000 })
                }
              )
            }
            await page.waitForFunction(() => lab.times.listed > 0, undefined, { timeout: 120_000 })
            const { started, first, listed } = await page.evaluate(() => lab.times)
            const count = await profiled(
              page,
              profile === undefined ? undefined : `${profile}/list-${pins}.cpuprofile`,
              async () => await page.evaluate(async () => (await lab.pins()).length)
            )
            if (count !== pins) throw new Error(`only ${count} of ${pins} pins were listed after a reload`)
            figures.note(`${label}: offline reload, peer started, ms`, started)
            figures.note(`${label}: offline reload, first pin listed, ms`, first)
            figures.note(`${label}: offline reload, all pins listed, ms`, listed)
          }
        } finally {
          process.kill(peer.pid(), 'SIGCONT')
        }
      }
      await browser.close()
    }
    if (scroll && pins === Math.max(...cases.map((each) => each.pins))) {
      await benchList(stage, figures, peer.base, pins)
      await benchScroll(stage, figures, peer.base, pins, profile)
    }
    await peer.stop()
  }
}
