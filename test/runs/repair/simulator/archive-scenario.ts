/**
 * Peers with disks from 50 GB to 4 TB hold pins from 1 kB to 200 GB, at factor 3 and 60% full. A fifth of the peers die
 * one after another within a month, and as many join. Both kinds of sizes are uniform on a logarithmic scale.
 */
import { Archive, type Disk } from './archive.ts'
import { day, hour } from './world.ts'

export interface ArchiveOptions {
  readonly peers: number
  readonly seed: number
  readonly rebalance: boolean
}

/** Amounts are in bytes. */
export interface ArchiveResult {
  readonly pins: number
  readonly stored: number
  /** The complete copies on the peers that died. */
  readonly lost: number
  readonly repaired: number
  /** Moved by rebalancing before the first death, to even out the random placement. */
  readonly evenedOut: number
  /** Moved by rebalancing after that. */
  readonly rebalanced: number
  readonly refusals: number
  /** The used fraction of each disk at the start and at the end, in ascending order. */
  readonly initialFullness: readonly number[]
  readonly fullness: readonly number[]
}

const factor = 3
const step = hour

const sum = (numbers: readonly number[]): number => numbers.reduce((total, each) => total + each, 0)
const between = ({ random }: Archive, least: number, most: number): number =>
  Math.round(least * (most / least) ** random())
const join = (archive: Archive): void => archive.join(between(archive, 50e9, 4e12))
const freeOf = ({ capacity, used }: Disk): number => capacity - used
const fullnessOf = ({ alive }: Archive): number[] =>
  alive.map(({ used, capacity }) => used / capacity).sort((a, b) => a - b)

/** Places pins as the allocator does: on peers that can fit them, at random by free space. Returns the stored bytes. */
function fill (archive: Archive): number {
  const { alive, random } = archive
  const wanted = 0.6 * sum(alive.map(freeOf))
  let stored = 0
  while (stored < wanted) {
    const size = between(archive, 1e3, 200e9)
    const fitting = alive.filter((disk) => freeOf(disk) >= size)
    if (fitting.length < factor) throw new Error('the peers are too few to hold this archive')
    const holders = Array.from({ length: factor }).flatMap(() => {
      let draw = random() * sum(fitting.map(freeOf))
      return fitting.splice(fitting.findIndex((disk) => (draw -= freeOf(disk)) < 0), 1)
    })
    archive.store(size, holders)
    stored += factor * size
  }
  return stored
}

/** Runs the archive for a while. Steps are longer while nothing is being transferred. */
async function run (archive: Archive, until: number): Promise<void> {
  while (archive.now < until) {
    const { transfers, findings } = archive.reconciler
    const isBusy = transfers.length > 0 || findings?.offline.size !== 0
    await archive.step(Math.min(until - archive.now, isBusy ? step : 6 * hour))
  }
}

/** Waits for three days without a write. A removed holder is eligible again after one, so an oscillation would show. */
async function settle (archive: Archive): Promise<void> {
  const deadline = archive.now + 30 * day
  for (let writes = -1; writes !== archive.writes;) {
    if (archive.now > deadline) throw new Error('the writes do not stop')
    writes = archive.writes
    await run(archive, archive.now + 3 * day)
  }
}

/** Throws unless every pin ends with exactly three replicas, and repair has moved at most 1.2 times the lost bytes. */
export async function runArchive ({ peers, seed, rebalance }: ArchiveOptions): Promise<ArchiveResult> {
  const archive = new Archive(seed, rebalance)
  for (let count = 0; count < peers; count++) join(archive)
  const stored = fill(archive)
  const initialFullness = fullnessOf(archive)
  await settle(archive)
  const evenedOut = archive.moved.rebalance
  const [mortal, deaths, start] = [archive.alive.slice(1), Math.floor(peers / 5), archive.now]
  let lost = 0
  for (let death = 1; death <= deaths; death++) {
    for (const disk of mortal.splice(Math.floor(archive.random() * mortal.length), 1)) {
      disk.isDead = true
      lost += sum(Array.from(disk.copies, (cid) => archive.sizeOf(cid)))
    }
    join(archive)
    await run(archive, start + death * 30 * day / deaths)
  }
  await settle(archive)
  for (const cid of archive.pins.keys()) {
    const [copies, holders] = [archive.copiesOf(cid), archive.holdersOf(cid).length]
    if (copies !== factor || holders !== factor) throw new Error(`${cid} has ${copies} copies on ${holders} holders`)
  }
  const { moved: { repair: repaired, rebalance: moved }, refusals, pins: { size: pins } } = archive
  if (repaired > 1.2 * lost) throw new Error(`repair moved ${repaired} bytes, but only ${lost} were lost`)
  const fullness = fullnessOf(archive)
  return { pins, stored, lost, repaired, evenedOut, rebalanced: moved - evenedOut, refusals, initialFullness, fullness }
}

export function describeArchive (result: ArchiveResult): string {
  const { pins, stored, lost, repaired, evenedOut, rebalanced, refusals, initialFullness, fullness } = result
  const tb = (bytes: number): string => `${(bytes / 1e12).toFixed(1)} TB`
  const spread = (sorted: readonly number[]): string =>
    [0, 0.05, 0.5, 0.95, 1].map((at) => `${Math.round(100 * (sorted[Math.round(at * (sorted.length - 1))] ?? 0))}%`)
      .join(' ')
  return [
    `${fullness.length} peers, ${pins} pins, ${tb(stored)} of replicas. Every pin ended with ${factor} replicas`,
    `lost: ${tb(lost)}`,
    `moved by repair: ${tb(repaired)} (${(repaired / lost).toFixed(3)} times the loss)`,
    `moved by rebalancing: ${tb(evenedOut)} before the first death, ${tb(rebalanced)} after it`,
    `replicas that did not fit: ${refusals}`,
    'fullness (minimum, 5th percentile, median, 95th percentile, maximum)',
    `  at the start: ${spread(initialFullness)}`,
    `  at the end:   ${spread(fullness)}`
  ].join('\n')
}
