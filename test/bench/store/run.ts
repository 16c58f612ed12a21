/**
 * Measures a daemon whose embedded store holds many block files: startup, the recount after a crash, garbage
 * collection and scrubbing. Prints a Markdown table. Smaller stores are extrapolated to 8 million files. Linux only.
 *
 * node test/bench/store/run.ts [--files 100000,1000000] [--only start,recount,gc,scrub] [--program DAEMON]
 *   [--keep FOLDER]
 *
 * With `--keep`, the stores stay in that folder, and later runs reuse them.
 */
import { cp, mkdtemp, rm, symlink, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { parseArgs } from 'node:util'
import { readIfExists } from '../../../node/system/files.ts'
import { newSecret } from '../../interop/programs.ts'
import { createPeerProcess, editConfig, type PeerProcess } from '../../processes.ts'
import { median } from '../load/load.ts'
import { cpuTime, privateMemory, residentMemory } from '../process/proc.ts'
import { builtProgram } from '../servers/kinds.ts'
import { BlockWriter, fill } from './fill.ts'

const { values: flags } = parseArgs({
  options: {
    files: { type: 'string', default: '100000,1000000' },
    only: { type: 'string', default: 'start,recount,gc,scrub' },
    program: { type: 'string', default: builtProgram },
    keep: { type: 'string' }
  }
})
const sizes = flags.files.split(',').map(Number)
const starts = 3
const targetFiles = 8_000_000

interface Run {
  readonly peer: PeerProcess
  /** The folder of the store. */
  readonly folder: string
  readonly files: number
  /** Total size of the pinned blocks. */
  readonly bytes: number
  readonly record: (figure: string, value: number) => void
}

async function until (peer: PeerProcess, isDone: () => boolean | Promise<boolean>): Promise<void> {
  while (!await isDone()) {
    if (residentMemory(peer.pid()) === undefined) throw new Error(`the daemon has exited: ${peer.log().slice(-2000)}`)
    await sleep(100)
  }
}

/** Returns the bytes in use that the peer announces, or undefined if it has not announced them yet. */
async function announcedSize ({ base }: PeerProcess): Promise<number | undefined> {
  const metrics = await (await fetch(`${base}/monitor/metrics/reposize`)).json() as Array<{ value: string }> | null
  return metrics?.[0] === undefined ? undefined : Number(metrics[0].value)
}

/** Starts the daemon, and returns the time and CPU time in seconds until it has announced its used space. */
async function startPeer (peer: PeerProcess): Promise<{ readonly time: number, readonly cpu: number }> {
  const begin = performance.now()
  await peer.start()
  await until(peer, async () => await announcedSize(peer) !== undefined)
  return { time: (performance.now() - begin) / 1000, cpu: cpuTime(peer.pid()) }
}

/** Puts the store in the state that a graceful shutdown leaves. */
async function markClosed (folder: string, bytes: number): Promise<void> {
  await writeFile(join(folder, 'helia/blocks/size'), String(bytes))
}

/** Records the CPU time, the peak memory and the longest stall of the daemon during `work`. */
async function measure ({ peer, record }: Run, name: string, work: () => Promise<void>): Promise<void> {
  const [logged, cpu] = [peer.log().length, cpuTime(peer.pid())]
  let [ownPeak, residentPeak] = [0, 0]
  // Sample the memory, because the kernel's peak value includes startup, when LevelDB replays the new store's log.
  const sampling = setInterval(() => {
    ownPeak = Math.max(ownPeak, privateMemory(peer.pid()) ?? 0)
    residentPeak = Math.max(residentPeak, residentMemory(peer.pid()) ?? 0)
  }, 50)
  await work().finally(() => clearInterval(sampling))
  // Let the probe report a stall at the end of the work.
  await sleep(200)
  const stalls = [...peer.log().slice(logged).matchAll(/^stall (\d+) ms$/gm)]
  record(`${name}: CPU time, s`, cpuTime(peer.pid()) - cpu)
  record(`${name}: peak memory, MB`, ownPeak)
  record(`${name}: peak memory with mapped files, MB`, residentPeak)
  record(`${name}: longest stall, ms`, stalls.reduce((longest, [, ms]) => Math.max(longest, Number(ms)), 0))
}

async function start ({ peer, folder, bytes, record }: Run): Promise<void> {
  await markClosed(folder, bytes)
  await startPeer(peer)
  for (const [name, signal] of [['a clean stop', 'SIGTERM'], ['kill -9', 'SIGKILL']] as const) {
    const samples = []
    for (let round = 0; round < starts; round++) {
      await peer.stop(signal)
      samples.push(await startPeer(peer))
    }
    record(`ready after ${name}: time, s`, median(samples.map(({ time }) => time)))
    record(`ready after ${name}: CPU time, s`, median(samples.map(({ cpu }) => cpu)))
  }
}

async function recount (run: Run): Promise<void> {
  const { peer, folder, bytes } = run
  await markClosed(folder, bytes)
  await startPeer(peer)
  await peer.stop('SIGKILL')
  // Add a block that the killed daemon has not counted, so that the exact size differs from the estimate.
  const writer = new BlockWriter(folder)
  writer.leaf('garbage 0')
  await peer.start()
  await measure(run, 'recount', async () => {
    await until(peer, async () => await announcedSize(peer) === bytes + writer.bytes)
  })
}

async function gc (run: Run): Promise<void> {
  const { peer, folder, files, bytes } = run
  const writer = new BlockWriter(folder)
  const garbage = new Set(Array.from({ length: files / 100 }, (_, index) => String(writer.leaf(`garbage ${index}`))))
  await markClosed(folder, bytes + writer.bytes)
  await startPeer(peer)
  await measure(run, 'garbage collection', async () => {
    const report = await (await fetch(`${peer.base}/ipfs/gc?local=true`, { method: 'POST' })).text()
    const removed = report.match(/bafk\w+/g) ?? []
    if (removed.some((cid) => !garbage.has(cid))) throw new Error('garbage collection removed a pinned block')
    if (removed.length < garbage.size * 0.999) throw new Error(`garbage was left: ${report.slice(-500)}`)
  })
}

async function scrub (run: Run): Promise<void> {
  const { peer, folder, bytes } = run
  await editConfig(peer, 'cluster', { replication: { scrub_interval: '10s' } })
  await markClosed(folder, bytes)
  await startPeer(peer)
  await measure(run, 'scrub', async () => {
    await until(peer, () => peer.log().includes('scrub completed'))
  })
  if (!peer.log().includes(` ${bytes} bytes checked, 0 damaged, 0 skipped`)) throw new Error('the scrub is incomplete')
}

async function measureStore (folder: string, files: number, record: Run['record']): Promise<void> {
  const filled = join(folder, 'bytes')
  const bytes = Number(await readIfExists(filled) ?? await fill(folder, files))
  await writeFile(filled, String(bytes))
  for (const [name, phase] of Object.entries({ start, recount, gc, scrub })) {
    if (!flags.only.split(',').includes(name)) continue
    const peer = await createPeerProcess({
      name: 'store',
      secret: newSecret(),
      ipfs: 'helia',
      program: flags.program,
      env: { IPFS_CLUSTER_LOG_LEVEL: 'info', NODE_OPTIONS: `--import ${import.meta.resolve('./stall-probe.ts')}` }
    })
    try {
      await editConfig(peer, 'ipfs_connector.helia', { storage_max: '4TB' })
      await editConfig(peer, 'informer.disk', { metric_type: 'reposize', metric_ttl: '2s' })
      await editConfig(peer, 'allocator.balanced', { allocate_by: ['reposize'] })
      await cp(join(folder, 'leveldb'), join(peer.folder, 'leveldb'), { recursive: true })
      await symlink(join(folder, 'helia'), join(peer.folder, 'helia'))
      await phase({ peer, folder, files, bytes, record })
    } finally {
      await peer.stop()
      await peer.remove()
    }
  }
}

const format = (value: number): string => value.toFixed(value < 20 ? 1 : 0)

/** Extends the line through the last two measurements. A falling line is noise, and counts as level. */
function extrapolate (values: readonly number[]): number {
  const [[low = 0, high = 0], [few = 0, many = 0]] = [values.slice(-2), sizes.slice(-2)]
  return high + Math.max(0, high - low) / (many - few) * (targetFiles - many)
}

const figures = new Map<string, number[]>()
const root = flags.keep ?? await mkdtemp(join(tmpdir(), 'pinswarm-store-'))
try {
  for (const files of sizes) {
    await measureStore(join(root, String(files)), files, (figure, value) => {
      figures.set(figure, [...figures.get(figure) ?? [], value])
      process.stderr.write(`${files} files, ${figure}: ${format(value)}\n`)
    })
  }
} finally {
  if (flags.keep === undefined) await rm(root, { recursive: true, force: true })
}
const hasTrend = sizes.length > 1 && Math.max(...sizes) < targetFiles
const columns = [...sizes, ...hasTrend ? [targetFiles] : []].map((files) => files.toLocaleString('en'))
console.log(`| Block files | ${columns.join(' | ')}${hasTrend ? ', extrapolated' : ''} |`)
console.log(`|---|${'---|'.repeat(columns.length)}`)
for (const [figure, values] of figures) {
  console.log(`| ${figure} | ${[...values, ...hasTrend ? [extrapolate(values)] : []].map(format).join(' | ')} |`)
}
