/** Measures what a cluster costs, with the real clock and the default periods. */
import assert from 'node:assert/strict'
import { stat } from 'node:fs/promises'
import { setTimeout as sleep } from 'node:timers/promises'
import { type BrowserHarness, openTab } from '../bench/browser/tabs.ts'
import { cpuTime, residentMemory } from '../bench/process/proc.ts'
import type { Machine } from '../e2e/support/machines.ts'
import { filesIn } from './census.ts'
import type { AgingCluster } from './cluster.ts'
import { packsOf } from './copies.ts'
import { inviteBrowser } from './visitor.ts'
import { waitUntil } from './wait.ts'

/** The time in ms in which the work of a start ends, and the time for which the idle servers are then watched. */
const [warmUpTime, idleTime] = [30_000, 60_000]

const sum = (numbers: readonly number[]): number => numbers.reduce((total, number) => total + number, 0)

const megabytesOf = async (files: readonly string[]): Promise<number> =>
  sum(await Promise.all(files.map(async (file) => (await stat(file)).blocks * 512))) / 1e6

async function secondsFor (work: () => Promise<unknown>): Promise<number> {
  const begin = performance.now()
  await work()
  return (performance.now() - begin) / 1000
}

/** Returns the figures by their labels. The cluster has an additional server afterwards. */
export async function measureCosts (
  cluster: AgingCluster,
  pages: BrowserHarness
): Promise<ReadonlyMap<string, number>> {
  const { servers, manager } = cluster
  const figures = new Map<string, number>()
  const mean = async (measure: (server: Machine) => Promise<number> | number): Promise<number> => {
    let total = 0
    for (const server of servers) total += await measure(server)
    return total / servers.length
  }

  await cluster.stopAll()
  figures.set('Disk space, MB', await mean(async ({ folder }) => await megabytesOf(await filesIn(folder))))
  figures.set('Disk space of the packs, MB', await mean(async (server) => await megabytesOf(await packsOf(server))))
  figures.set('Number of packs', await mean(async (server) => (await packsOf(server)).length))
  cluster.useRealTime()
  figures.set('Start, s', await mean(async (server) => await secondsFor(async () => await cluster.start(server))))

  await sleep(warmUpTime)
  const cpuSeconds = async (): Promise<number> => await mean(({ pid }) => cpuTime(pid() ?? 0))
  const before = await cpuSeconds()
  await sleep(idleTime)
  figures.set('Idle CPU time, % of a core', 100 * (await cpuSeconds() - before) / (idleTime / 1000))
  figures.set('Resident memory, MB', await mean(({ pid }) => residentMemory(pid() ?? 0) ?? NaN))

  const { synced, pins } = await manager.client.sync()
  const hasPinset = async (progress: () => Promise<{ synced: number, pins: number }>): Promise<void> =>
    await waitUntil('a new peer does not get the pinset', async () => {
      assert.partialDeepStrictEqual(await progress(), { synced, pins })
    })
  const [browser, fragment] = [await pages.browser(), await inviteBrowser(cluster)]
  const joinTab = async (): Promise<void> => {
    const page = await openTab(browser, `${pages.lab}?auto#${fragment}`)
    await hasPinset(async () => await page.evaluate(async () => await lab.peer.client.sync()))
  }
  figures.set('A tab joins and has the pinset, s', await secondsFor(joinTab))
  await browser.close()

  const invitation = await manager.pinswarm('invite --uses 1')
  const joinServer = async (): Promise<void> => {
    const { client } = await cluster.join(invitation)
    await hasPinset(async () => await client.sync())
  }
  figures.set('A server joins and has the pinset, s', await secondsFor(joinServer))
  return figures.set('Pins', pins).set('Blocks in the history of the pinset', synced)
}
