/** Runs a real peer in a tab of headless Chromium. Its code is built from the sources of this repository. */
import { peerIdFromString } from '@libp2p/peer-id'
import { multiaddr } from '@multiformats/multiaddr'
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { chromium } from 'playwright'
import { raceSignal } from '../../src/base/async/signals.ts'
import { encodeJoinFragment } from '../../src/network/join/join-link.ts'
import { openTab, rendererMemory } from '../bench/browser/tabs.ts'
import { needBrowser } from '../browser.ts'
import { buildInto } from '../e2e/support/build-pages.ts'
import { serveFolder } from '../e2e/support/static-site.ts'
import { chromiumOptions } from '../launch-options.ts'
import { type Defer, portOf, type RealPeer } from './real-peers.ts'

export interface TabSettings {
  readonly secret: string
  readonly trusted: string
  /** The WebSocket addresses of the peers that the tab may dial. */
  readonly addresses: readonly string[]
}

export async function startTab ({ secret, trusted, addresses }: TabSettings, defer: Defer): Promise<RealPeer> {
  const pages = await mkdtemp(join(tmpdir(), 'pinswarm-crowd-'))
  defer(async () => await rm(pages, { recursive: true, force: true }))
  await buildInto(pages, true)
  const site = await serveFolder(pages)
  defer(site.close)
  const executablePath = needBrowser({ prefersShell: true })
  const browser = await chromium.launch({ ...chromiumOptions, executablePath, handleSIGINT: false })
  defer(async () => await browser.close())
  const page = await openTab(browser, `${site.url}lab/`)
  const link = encodeJoinFragment({
    clusterName: 'ipfs-cluster',
    secret,
    addresses: addresses.map((address) => multiaddr(address)),
    role: 'reader',
    trustedPeers: [peerIdFromString(trusted)],
    allowLightPeers: false
  })
  await page.waitForFunction(() => document.body.dataset['ready'] === 'yes')
  // Without `logger: undefined`, the page would keep every debug message.
  const id = await page.evaluate(async (join) => await lab.join({ join, iceServers: [], logger: undefined }), link)
  const session = await browser.newBrowserCDPSession()
  return {
    name: 'tab',
    id,
    api: undefined,
    otherPorts: [portOf(site.url)],
    pids: async () => (await session.send('SystemInfo.getProcessInfo')).processInfo.map((process) => process.id),
    memory: async () => (await rendererMemory(browser, page)).now,
    listed: async (signal) =>
      await raceSignal(
        page.evaluate(async () => (await lab.peer.client.metrics('ping')).map(({ peer }) => peer.toString())),
        signal
      )
  }
}
