/** The measurements. Each returns rows of a table, and a cell is NaN if it was not measured. */
import { setTimeout as sleep } from 'node:timers/promises'
import { programFolder } from '../../built.ts'
import { untilIdle } from '../process/proc.ts'
import { type Cluster, type Metered, type Scope, startCluster } from './cluster.ts'
import { openTab, publishName, type Tab, type TabKind } from './tab.ts'

export interface LightSettings {
  /** The `dist` folder of 0.6.0, unless it is left out. */
  readonly release?: { readonly title: string, readonly dist: string } | undefined
  readonly hasGo: boolean
  /** The path of Chromium. */
  readonly chromium: string
  /** The number of servers around the idle tabs, and in each cluster of idle servers. Undefined omits the rows. */
  readonly servers: { readonly tab?: number | undefined, readonly server?: number | undefined }
  readonly visits: ReadonlyArray<{ readonly pins: number, readonly pinset: string }>
  /** The seconds before and during a measurement of idle peers. */
  readonly settle: number
  readonly seconds: number
}

export type Row = readonly [title: string, cells: readonly number[]]

/** Above this size, only the tab that does not sync the pinset visits. */
const largestSync = 100_000
/** A visit includes these seconds after its last call, so that work in the background counts. */
const longestLinger = 5
const listingLimit = 60_000

const dist = `${programFolder}/..`

export const tabKinds = ({ release }: LightSettings): readonly TabKind[] => [
  { title: "`pinset: 'used'`", dist, pinset: 'used' },
  { title: "`pinset: 'all'`", dist, pinset: 'all' },
  ...release === undefined ? [] : [{ ...release, pinset: 'all' as const }]
]

export const serverKinds = (
  { release, hasGo }: LightSettings
): ReadonlyArray<{ readonly title: string, readonly dist: string | undefined }> => [
  { title: 'pinswarm', dist },
  ...release === undefined ? [] : [release],
  ...hasGo ? [{ title: 'Go', dist: undefined }] : []
]

/**
 * Measures idle peers in one window, and returns their percentages of a core and their kB/s. Rejects unless the
 * clusters have all their members before and afterwards, because a peer that has lost its connections is cheap too.
 */
async function measureIdle (
  peers: readonly Metered[],
  members: ReadonlyMap<Cluster, number>,
  { settle, seconds }: LightSettings,
  { signal }: Scope
): Promise<{ readonly cpu: readonly number[], readonly traffic: readonly number[] }> {
  const settled = performance.now() + settle * 1000
  for (const [cluster, count] of members) await cluster.untilListed(count, listingLimit)
  await sleep(Math.max(0, settled - performance.now()), undefined, { signal })
  const starts = peers.map((peer) => ({ peer, cpu: peer.cpu(), bytes: peer.bytes() }))
  await sleep(seconds * 1000, undefined, { signal })
  const cpu = starts.map((start) => (start.peer.cpu() - start.cpu) / seconds * 100)
  const traffic = starts.map((start) => (start.peer.bytes() - start.bytes) / seconds / 1000)
  for (const [cluster, count] of members) await cluster.untilListed(count, 5000)
  return { cpu, traffic }
}

/** The tabs of a build share a cluster of that build's servers. */
export async function idleTabs (size: number, settings: LightSettings, scope: Scope): Promise<readonly Row[]> {
  const members = new Map<Cluster, number>()
  const tabs: Tab[] = []
  for (const [build, kinds] of Map.groupBy(tabKinds(settings), (kind) => kind.dist)) {
    const cluster = await startCluster({ dist: build, size }, scope)
    await publishName(cluster, size)
    for (const kind of kinds) tabs.push(await openTab(settings.chromium, kind, cluster, scope))
    members.set(cluster, size + kinds.length)
  }
  const { cpu, traffic } = await measureIdle(tabs, members, settings, scope)
  return [[`Idle among ${size} servers: traffic, kB/s`, traffic], ['The same: CPU time, % of a core', cpu]]
}

/** Measures the first visit of one tab to a new server of the same build. */
async function firstVisit (kind: TabKind, pinset: string, settings: LightSettings, scope: Scope): Promise<number[]> {
  const cluster = await startCluster({ dist: kind.dist, size: 1, pinset }, scope)
  await publishName(cluster, 1)
  await untilIdle(cluster.cpu, scope.signal)
  const tab = await openTab(settings.chromium, kind, cluster, scope)
  await sleep(Math.min(settings.settle, longestLinger) * 1000, undefined, { signal: scope.signal })
  return [tab.bytes() / 1e6, tab.cpu(), tab.storedAfter]
}

/** `inScope` ends the processes of each visit before the next one. */
export async function firstVisits (
  { pins, pinset }: LightSettings['visits'][number],
  settings: LightSettings,
  inScope: <T>(run: (scope: Scope) => Promise<T>) => Promise<T | undefined>
): Promise<readonly Row[]> {
  const columns: Array<readonly number[] | undefined> = []
  for (const kind of tabKinds(settings)) {
    const isSkipped = kind.pinset === 'all' && pins > largestSync
    columns.push(
      isSkipped ? undefined : await inScope(async (scope) => await firstVisit(kind, pinset, settings, scope))
    )
  }
  return [
    `First visit with ${pins.toLocaleString('en')} pins: traffic with the code, MB`,
    'The same: CPU time, s',
    'The same: time until the file is stored, s'
  ].map((title, index) => [title, columns.map((column) => column?.[index] ?? Number.NaN)])
}

export async function idleServers (size: number, settings: LightSettings, scope: Scope): Promise<readonly Row[]> {
  const clusters: Cluster[] = []
  for (const kind of serverKinds(settings)) clusters.push(await startCluster({ dist: kind.dist, size }, scope))
  const { cpu, traffic } = await measureIdle(clusters, new Map(clusters.map((each) => [each, size])), settings, scope)
  const relative = (values: readonly number[]): readonly Row[] =>
    settings.hasGo ? [["The same, as a multiple of Go's", values.map((value) => value / (values.at(-1) ?? 0))]] : []
  return [['CPU time, % of a core', cpu], ...relative(cpu), ['Traffic, kB/s', traffic], ...relative(traffic)]
}
