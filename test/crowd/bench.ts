/** `npm run bench -- --crowd`: measures real peers among many members: idle, in a scenario, with pins and in nights. */
import { once } from 'node:events'
import { mkdir, writeFile } from 'node:fs/promises'
import { join, resolve } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { profileLines } from '../bench/process/profile.ts'
import { count } from '../bench/servers/options.ts'
import { goProgram } from '../prerequisites.ts'
import { programPath } from '../processes.ts'
import { buildRelease } from '../releases.ts'
import { type ClusterSettings, type CrowdCluster, untilListed, withCluster } from './cluster.ts'
import { type IdleResult, measureIdle } from './idle.ts'
import { neighborCount } from './members/options.ts'
import { graceFor, nightFor, runNights, serverFor, shortcomingsOf } from './nights.ts'
import { measurePins } from './pins.ts'
import { countsText, nightsLines, pinsLines, tableLines } from './report.ts'
import { runScenario, type StepResult, timersFor } from './scenario.ts'

/** The options of the command line. */
export interface CrowdFlags {
  readonly members: string
  readonly seconds?: string | undefined
  readonly rate?: string | undefined
  readonly nights: string
  readonly night?: string | undefined
  readonly release: boolean
  readonly cold: boolean
  readonly 'from-hub': boolean
  readonly only: string
  readonly nat: string
  readonly addresses: string
  readonly unpaced: boolean
  readonly tab: boolean
  readonly hold: boolean
  readonly 'no-go': boolean
  readonly 'step-limit'?: string | undefined
  readonly program?: string | undefined
  readonly profile?: string | undefined
}

const longestHold = 3_600_000
const restartLimit = 300_000
/** The longest wait for the server to list all members before pins arrive, and the pause after that, in ms. */
const listingLimit = 60_000
const settlingTime = 15_000

const print = (...lines: readonly string[]): void => void process.stdout.write(`${lines.join('\n')}\n`)

/** Returns a function that prints a line with the time since this call. */
function progressPrinter (): (text: string) => void {
  const start = performance.now()
  return (text) => print(`${((performance.now() - start) / 1000).toFixed(0).padStart(5)} s  ${text}`)
}

function rateOf ({ rate }: CrowdFlags, standard: number): number {
  const value = Number(rate ?? standard)
  if (value > 0 && Number.isFinite(value)) return value
  throw new Error(`--rate must be a positive number, got ${rate}`)
}

const about = ({ nat, addresses, unpaced, release, 'from-hub': fromHub }: CrowdFlags): readonly string[] => [
  'Real: the peers in the tables, and their encrypted connections to the members over loopback.',
  'Simulated: the members share one process, and have no gossipsub, DHT or disk.',
  "- They fetch the changes of the pinset from real peers with the product's code, but do not index them.",
  fromHub || release
    ? '- Each fetches every change from the hub.'
    : '- In a large cluster, those that hear of a change from another member take it from that member.',
  `- They sign metrics ${unpaced ? 'every 15 s' : "at the pace for the cluster's size"}, and serve polls and audits.`,
  `- ${Number(nat) * 100} % listen only through a relay, and half announce ${addresses} IPFS addresses.`,
  `- All dial the trusted server, and ${neighborCount} dial each other daemon. A tab selects its own neighbors.`,
  "- Every member in a real peer's mesh forwards every message to it, and ignores IDONTWANT.",
  '- Transfers between members take no time.',
  'Traffic is TCP payload, without headers. Nothing is extrapolated.',
  "A tab's CPU time is that of all of Chromium, and its memory is that of the renderer."
]

function idleLines ({ peers, crowd, counts }: IdleResult): readonly string[] {
  const head = ['', 'CPU %', 'kB/s in', 'kB/s out', 'memory MB', 'connections', 'mesh', 'listed']
  const rows = peers.map(({ name, cpu, received, sent, memory, connections, mesh, listed }) => [
    name,
    ...[cpu * 100, received / 1000, sent / 1000].map((value) => value.toFixed(1)),
    ...[memory, connections, mesh, listed].map((value) => value.toFixed(0))
  ])
  const ofCrowd = ['all members', (crowd.cpu * 100).toFixed(1), '', '', crowd.memory.toFixed(0)]
  return [
    ...tableLines([head, ...rows, ofCrowd]),
    `counted by the members: ${countsText(counts)}`
  ]
}

const stepLine = (step: StepResult): string =>
  `${step.name.padEnd(40)}${step.seconds.toFixed(1).padStart(7)} s  ${
    'failure' in step ? `FAILED: ${step.failure.slice(0, 400)}` : countsText(step.counts)
  }`

async function restartLine (cluster: CrowdCluster): Promise<string> {
  await cluster.server.process.stop()
  const start = performance.now()
  await cluster.server.process.start()
  const listed = await untilListed(cluster, cluster.server, restartLimit)
  return `The restarted server lists ${listed} members after ${((performance.now() - start) / 1000).toFixed(0)} s.`
}

async function hold ({ peers, server, signal }: CrowdCluster): Promise<void> {
  for (const { name, api } of peers) if (api !== undefined) print(`${name}: ${api}`)
  print(`The folder of the server is ${server.process.folder}. Press Ctrl-C to stop, or wait for an hour.`)
  const end = AbortSignal.any([signal, AbortSignal.timeout(longestHold)])
  if (!end.aborted) await once(end, 'abort')
}

/** Creates the folder for the profiles of one run, if profiles are wanted. */
async function profileFolder ({ profile }: CrowdFlags, name: string): Promise<string | undefined> {
  if (profile === undefined) return undefined
  await mkdir(join(profile, name), { recursive: true })
  return resolve(profile, name)
}

async function benchIdle (settings: ClusterSettings, flags: CrowdFlags): Promise<boolean> {
  const seconds = count('seconds', flags.seconds ?? '120')
  print(`\n${settings.size} members, idle for ${seconds} s`)
  const profile = await profileFolder(flags, `idle-${settings.size}`)
  await withCluster({ ...settings, profile }, async (cluster) => {
    print(...idleLines(await measureIdle(cluster, seconds)))
    print(await restartLine(cluster))
  })
  if (profile !== undefined) print(...await profileLines(profile))
  return true
}

/** Returns true if all steps have succeeded. */
async function benchScenario (settings: ClusterSettings, flags: CrowdFlags): Promise<boolean> {
  const { grace, slot } = timersFor(settings.size)
  print(`\n${settings.size} members, with a grace period of ${grace} s and epochs of two slots of ${slot} s`)
  const profile = await profileFolder(flags, `scenario-${settings.size}`)
  const { steps, counts, log } = await runScenario({
    ...settings,
    profile,
    stepLimit: flags['step-limit'] === undefined ? undefined : Number(flags['step-limit']),
    onStep: (step) => print(stepLine(step))
  })
  print(`counted by the members: ${countsText(counts)}`)
  if (profile !== undefined) {
    print(...await profileLines(profile))
    await writeFile(join(profile, 'server.log'), log)
  }
  return steps.every((step) => 'counts' in step)
}

/** Returns true if every pin was accepted, and has reached every follower. */
async function benchPins (settings: ClusterSettings, flags: CrowdFlags): Promise<boolean> {
  const [rate, seconds] = [rateOf(flags, 10), count('seconds', flags.seconds ?? '60')]
  print(`\n${settings.size} members, with ${rate} pins a second for ${seconds} s`)
  const [profile, onProgress] = [await profileFolder(flags, `pins-${settings.size}`), progressPrinter()]
  const result = await withCluster({ ...settings, profile, onProgress }, async (cluster) => {
    await untilListed(cluster, cluster.server, listingLimit)
    await sleep(settlingTime, undefined, { signal: cluster.signal })
    return await measurePins(cluster, { rate, seconds, onProgress })
  })
  print(...pinsLines(result), ...profile === undefined ? [] : await profileLines(profile))
  return result.failures.length === 0 && result.lags.every(({ hasCaughtUp }) => hasCaughtUp)
}

/** Returns true if the run has no shortcomings. */
async function benchNights (settings: ClusterSettings, flags: CrowdFlags): Promise<boolean> {
  const night = flags.night === undefined ? nightFor(settings.size) : count('night', flags.night)
  const [rate, nights] = [rateOf(flags, 2), count('nights', flags.nights)]
  print(
    `\n${settings.size} members, with ${rate} uploads a second, and ${nights} nights of ${night} s`,
    `A day lasts ${2 * night} s, the grace period ${graceFor(night)} s, and an epoch ${3 * night} s.`
  )
  const [profile, onProgress] = [await profileFolder(flags, `nights-${settings.size}`), progressPrinter()]
  const cluster = { ...settings, ...serverFor(night), others: [], profile, onProgress }
  const result = await withCluster(cluster, async (started) => {
    try {
      return await runNights(started, { nights, night, rate, isCold: flags.cold, onProgress })
    } finally {
      print(`counted by the members: ${countsText(await started.crowd.call('counts'))}`)
      if (profile !== undefined) await writeFile(join(profile, 'server.log'), started.server.process.log())
    }
  })
  print(...nightsLines(result), ...profile === undefined ? [] : await profileLines(profile))
  return shortcomingsOf(result).length === 0
}

const parts = { idle: benchIdle, scenario: benchScenario, pins: benchPins, nights: benchNights }

/** Runs the benchmark. Returns false if a part has failed. */
export async function benchCrowd (flags: CrowdFlags): Promise<boolean> {
  const selected = (flags.only === '' ? 'idle,scenario' : flags.only).split(',')
  if (!selected.every((name) => Object.hasOwn(parts, name))) {
    throw new Error(`--only takes ${Object.keys(parts).join(', ')}`)
  }
  if (!(Number(flags.nat) >= 0 && Number(flags.nat) <= 1)) throw new Error('--nat takes a share from 0 to 1')
  if (flags.release && flags.program !== undefined) throw new Error('--release and --program exclude each other')
  const sizes = flags.members.split(',').map(Number)
  if (!sizes.every((size) => Number.isInteger(size) && size >= 20)) throw new Error('--members takes numbers from 20')
  const program = flags.release ? programPath('ipfs-cluster-service', await buildRelease('0.6.0')) : flags.program
  const interrupt = new AbortController()
  for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => interrupt.abort())
  const hasGo = !flags['no-go'] && goProgram('ipfs-cluster-service') !== undefined
  const settingsFor = (size: number): ClusterSettings => ({
    size,
    others: ['follower', ...hasGo ? ['go' as const] : [], ...flags.tab ? ['tab' as const] : []],
    program: program === undefined ? undefined : resolve(program),
    isUnpaced: flags.unpaced,
    fetchesFromServer: flags['from-hub'] || flags.release,
    natShare: Number(flags.nat),
    ipfsAddresses: Number(flags.addresses),
    signal: interrupt.signal
  })
  if (flags.hold) return await withCluster(settingsFor(sizes[0] ?? 0), hold).then(() => true)
  print(...about(flags))
  let hasPassed = true
  for (const size of sizes) {
    for (const [name, run] of Object.entries(parts)) {
      if (selected.includes(name) && !await run(settingsFor(size), flags)) hasPassed = false
      interrupt.signal.throwIfAborted()
    }
  }
  return hasPassed
}
