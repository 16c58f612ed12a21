/** Playwright fixtures: peer processes, tabs in separate browser profiles, and join links. */
import type { Browser, Page } from '@playwright/test'
import { expect, test as base } from '@playwright/test'
import { randomBytes } from 'node:crypto'
import { join } from 'node:path'
import { raceSignal } from '../../../src/base/async/signals.ts'
import { errorText } from '../../../src/base/component.ts'
import type { WebPeerOptions } from '../../../web/web-peer.ts'
import { joinLinkOf } from '../../join-link.ts'
import type { PeerProcess, PeerSettings } from '../../processes.ts'
import { createPeerProcess } from '../../processes.ts'
import { startCpuTimer } from '../../runner/times.ts'
import { pagesVariable } from './build-pages.ts'
import { Machines } from './machines.ts'
import type { StaticSite } from './static-site.ts'
import { serveFolder } from './static-site.ts'
import type {} from '../page/main.ts'

export interface Cluster {
  readonly secret: string
  /** Starts a peer process, with the embedded store by default. The peer is removed after the test. */
  readonly peer: (name: string, settings?: Partial<PeerSettings>, args?: readonly string[]) => Promise<PeerProcess>
  /** Returns a join link that connects a tab to the cluster through `members`. */
  readonly link: typeof joinLinkOf
}

export interface Tabs {
  /** Opens the test page in a new browser profile. */
  readonly open: (browser: Browser) => Promise<Page>
  /** Opens the test page again in the same profile as `page`. */
  readonly another: (page: Page) => Promise<Page>
}

/** Runs ipfs-cluster-ctl in this process, and returns its stdout. Fails the test if the command fails. */
export const ctl = async (peer: PeerProcess, ...args: string[]): Promise<string> => await peer.ctlInProcess(...args)

interface Status {
  readonly peer_map: Record<string, { readonly peername: string, readonly status: string, readonly error: string }>
}

/** Returns the status of a CID by peer ID. */
export const statusesOf = async (peer: PeerProcess, cid: string): Promise<Record<string, string>> => {
  const response = await fetch(`${peer.base}/pins/${cid}`)
  expect(response.status).toBe(200)
  const status = await response.json() as Status
  return Object.fromEntries(Object.entries(status.peer_map).map(([id, info]) => [id, info.status]))
}

/** Starts the peer in a tab and waits until it is connected to a cluster peer. */
export async function joinTab (page: Page, options: WebPeerOptions): Promise<string> {
  const id = await page.evaluate(async (given) => await lab.join(given), options)
  await page.evaluate(async () => {
    await lab.peer.connected({ signal: AbortSignal.timeout(20_000) })
  })
  return id
}

/** The time in ms that a peer or a tab gets to report its state after a failed test. */
const reportTimeout = 3000

/** Prints the end of a peer's log, and whether its API responds. This tells a crashed peer from a hung one. */
async function printPeerLog ({ base, log }: PeerProcess): Promise<void> {
  const state = await fetch(`${base}/id`, { signal: AbortSignal.timeout(reportTimeout) }).then(
    ({ status }) => `HTTP ${status}`,
    (error: Error) => errorText(error.cause ?? error)
  )
  process.stderr.write(`--- peer at ${base} (${state})\n${log().slice(-3000)}\n`)
}

async function printTabLog (page: Page, index: number): Promise<void> {
  const log = await raceSignal(page.evaluate(() => lab.logs.slice(-50).join('\n')), AbortSignal.timeout(reportTimeout))
    .catch(String)
  process.stderr.write(`--- tab ${index + 1}\n${log}\n`)
}

interface Fixtures {
  readonly cluster: Cluster
  readonly machines: Machines
  readonly tabs: Tabs
  /** Records the CPU time of each test for `test/runner/playwright.ts`. */
  readonly cpuTime: undefined
}

export const test = base.extend<Fixtures, { site: StaticSite }>({
  cpuTime: [async ({}, use, info) => {
    const elapsed = startCpuTimer()
    await use(undefined)
    const seconds = elapsed()
    if (seconds !== undefined) info.annotations.push({ type: 'cpu', description: String(seconds) })
  }, { auto: true }],
  site: [async ({}, use) => {
    const site = await serveFolder(process.env[pagesVariable] ?? '')
    await use(site)
    await site.close()
  }, { scope: 'worker' }],
  cluster: async ({}, use, info) => {
    const secret = randomBytes(32).toString('hex')
    const peers: PeerProcess[] = []
    await use({
      secret,
      peer: async (name, settings = {}, args = []) => {
        const peer = await createPeerProcess({ name, secret, ipfs: 'helia', ...settings })
        peers.push(peer)
        await peer.start(args)
        return peer
      },
      link: joinLinkOf
    })
    if (info.status !== 'passed') await Promise.all(peers.map(printPeerLog))
    for (const peer of peers) await peer.stop()
    for (const peer of peers) await peer.remove()
  },
  machines: async ({}, use, info) => {
    const machines = new Machines()
    await use(machines)
    if (info.status !== 'passed') machines.printLogs()
    await machines.remove()
  },
  tabs: async ({ site }, use, info) => {
    const opened: Page[] = []
    const visit = async (page: Page): Promise<Page> => {
      opened.push(page)
      await page.goto(`${site.url}lab/`)
      await expect(page.locator('body[data-ready=yes]')).toBeAttached()
      return page
    }
    await use({
      open: async (browser) => await visit(await (await browser.newContext()).newPage()),
      another: async (page) => await visit(await page.context().newPage())
    })
    if (info.status !== 'passed') await Promise.all(opened.map(printTabLog))
    for (const context of new Set(opened.map((page) => page.context()))) await context.close()
  }
})

export { expect } from '@playwright/test'

/** The repository root. */
export const root = join(import.meta.dirname, '../../..')
