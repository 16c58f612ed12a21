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
import { parseArgs } from 'node:util'
import { readIfExists } from '../../../node/system/files.ts'
import { editConfig } from '../../processes.ts'
import { median } from '../load/load.ts'
import { builtProgram } from '../servers/kinds.ts'
import { announcedSize, createDaemon, measure, type Measured, startPeer, until } from './daemon.ts'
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

interface Run extends Measured {
  /** The folder of the store. */
  readonly folder: string
  readonly files: number
  /** Total size of the pinned blocks. */
  readonly bytes: number
}

/** Puts the store in the state that a graceful shutdown leaves. */
async function markClosed (folder: string, bytes: number): Promise<void> {
  await writeFile(join(folder, 'helia/blocks/size'), String(bytes))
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
    const peer = await createDaemon('files', flags.program)
    try {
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
