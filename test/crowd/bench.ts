/** `npm run bench -- --crowd`: prints the idle cost of real peers among many members, and runs the scenario. */
import { once } from 'node:events'
import { mkdir, writeFile } from 'node:fs/promises'
import { join, resolve } from 'node:path'
import { profileLines } from '../bench/process/profile.ts'
import { goProgram } from '../prerequisites.ts'
import { type ClusterSettings, type CrowdCluster, untilListed, withCluster } from './cluster.ts'
import { type IdleResult, measureIdle } from './idle.ts'
import { neighborCount } from './members/options.ts'
import { runScenario, type StepResult, timersFor } from './scenario.ts'

/** The options of the command line. */
export interface CrowdFlags {
  readonly members: string
  readonly seconds: string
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

const parts = ['idle', 'scenario']
const longestHold = 3_600_000
const restartLimit = 300_000

const print = (...lines: readonly string[]): void => void process.stdout.write(`${lines.join('\n')}\n`)

const about = ({ nat, addresses, unpaced }: CrowdFlags): readonly string[] => [
  'Real: the peers in the tables, and their encrypted connections to the members over loopback.',
  'Simulated: the members share one process, and have no gossipsub, DHT, Bitswap, CRDT or disk.',
  `- They sign metrics ${unpaced ? 'every 15 s' : "at the pace for the cluster's size"}, and serve polls and audits.`,
  `- ${Number(nat) * 100} % listen only through a relay, and half announce ${addresses} IPFS addresses.`,
  `- All dial the trusted server, and ${neighborCount} dial each other daemon. A tab selects its own neighbors.`,
  "- Every member in a real peer's mesh forwards every message to it, and ignores IDONTWANT.",
  '- Transfers between members take no time.',
  'Traffic is TCP payload, without headers. Nothing is extrapolated.',
  "A tab's CPU time is that of all of Chromium, and its memory is that of the renderer."
]

const countsText = (counts: Readonly<Record<string, number>>): string =>
  Object.entries(counts).map(([name, count]) => `${name} ${count}`).join(', ')

function idleLines ({ peers, crowd, counts }: IdleResult): readonly string[] {
  const head = ['', 'CPU %', 'kB/s in', 'kB/s out', 'memory MB', 'connections', 'mesh', 'listed']
  const rows = peers.map(({ name, cpu, received, sent, memory, connections, mesh, listed }) => [
    name,
    ...[cpu * 100, received / 1000, sent / 1000].map((value) => value.toFixed(1)),
    ...[memory, connections, mesh, listed].map((value) => value.toFixed(0))
  ])
  const ofCrowd = ['all members', (crowd.cpu * 100).toFixed(1), '', '', crowd.memory.toFixed(0)]
  return [
    ...[head, ...rows, ofCrowd].map((row) =>
      row.map((cell, index) => index === 0 ? cell.padEnd(12) : cell.padStart(12)).join('')
    ),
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

async function benchIdle (settings: ClusterSettings, flags: CrowdFlags): Promise<void> {
  print(`\n${settings.size} members, idle for ${flags.seconds} s`)
  const profile = await profileFolder(flags, `idle-${settings.size}`)
  await withCluster({ ...settings, profile }, async (cluster) => {
    print(...idleLines(await measureIdle(cluster, Number(flags.seconds))))
    print(await restartLine(cluster))
  })
  if (profile !== undefined) print(...await profileLines(profile))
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

/** Runs the benchmark. Returns false if a step of the scenario has failed. */
export async function benchCrowd (flags: CrowdFlags): Promise<boolean> {
  const selected = flags.only === '' ? parts : flags.only.split(',')
  if (!selected.every((name) => parts.includes(name))) throw new Error(`--only takes ${parts.join(' or ')}`)
  const sizes = flags.members.split(',').map(Number)
  if (!sizes.every((size) => Number.isInteger(size) && size >= 20)) throw new Error('--members takes numbers from 20')
  const interrupt = new AbortController()
  for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => interrupt.abort())
  const hasGo = !flags['no-go'] && goProgram('ipfs-cluster-service') !== undefined
  const settingsFor = (size: number): ClusterSettings => ({
    size,
    others: ['follower', ...hasGo ? ['go' as const] : [], ...flags.tab ? ['tab' as const] : []],
    program: flags.program === undefined ? undefined : resolve(flags.program),
    isUnpaced: flags.unpaced,
    natShare: Number(flags.nat),
    ipfsAddresses: Number(flags.addresses),
    signal: interrupt.signal
  })
  if (flags.hold) return await withCluster(settingsFor(sizes[0] ?? 0), hold).then(() => true)
  print(...about(flags))
  let hasPassed = true
  for (const size of sizes) {
    if (selected.includes('idle')) await benchIdle(settingsFor(size), flags)
    if (selected.includes('scenario') && !await benchScenario(settingsFor(size), flags)) hasPassed = false
    interrupt.signal.throwIfAborted()
  }
  return hasPassed
}
