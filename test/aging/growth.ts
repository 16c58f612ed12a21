/** Decides whether the growth of the records between two checkpoints has a reason. */
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { table } from '../../node/commands/ctl/format/table.ts'
import { maxDays, maxPerSubject } from '../../src/features/alerts/history.ts'
import { maxSamples } from '../../src/features/customers/samples.ts'
import type { Amount, Census } from './census.ts'

/** The records that are never deleted, by the change that leaves them. `row` begins its line in the manual. */
const permanent = {
  files: { row: 'A file or version', kinds: ['leveldb /c/b', 'leveldb /c/o', 'leveldb /c/e'] },
  links: { row: 'A private link', kinds: ['leveldb /private-links'] },
  names: { row: 'A name', kinds: ['leveldb /names/last'] },
  machines: {
    row: 'A machine or browser',
    kinds: [
      'file members',
      'leveldb /member-list',
      'leveldb /member',
      'leveldb /listed-tab',
      'leveldb /listed-seen',
      'leveldb /withdrawals'
    ]
  }
}

type Change = keyof typeof permanent

export interface Checkpoint {
  /** The census of each server. */
  readonly servers: readonly Census[]
  /** The number of changes of each kind since the cluster was created. */
  readonly changes: Readonly<Record<Change, number>>
}

const amountOf = (census: Census, kind: string): Amount => census.get(kind) ?? { count: 0, bytes: 0 }
const blocksIn = (census: Census): number => amountOf(census, 'live blocks').count

/** The records that grow or vary up to a limit, and that limit for one server. */
const bounded: Readonly<Record<string, (census: Census, changes: Checkpoint['changes']) => Partial<Amount>>> = {
  // The last announcements of 96 authors, and those of the current heads.
  'leveldb /c/announcements': () => ({ bytes: 64_000 }),
  // The subjects are files, machines, alerts and settings.
  'leveldb /history/entry': () => ({ count: 4 * maxPerSubject }),
  'leveldb /history/day': () => ({ count: maxDays }),
  'leveldb /customers/usage': () => ({ count: maxSamples }),
  // A customer has one counter until the next sample takes it. These servers are rarely steady for long enough.
  'leveldb /customers/downloads': (_, { names }) => ({ count: names }),
  // Each of 256 files keeps its expired tokens until its next write, and few get two tokens in one month.
  'file upload-tokens/': () => ({ count: 300 }),
  // A running pass marks each pin and each block.
  'leveldb /scrub/': (census) => ({ count: 2 * blocksIn(census) }),
  // The sizes of removed files stay in this cache until new ones are added.
  'leveldb /size': (census) => ({ count: 3 * amountOf(census, 'leveldb /c/v').count }),
  // A pack is compacted when half of its bytes are deleted. `helia/index pack` counts the packs.
  'file helia/blocks/packs': (census) => ({ bytes: 2 * amountOf(census, 'live blocks').bytes + 10_000 }),
  'helia/index dead': (census) => ({ count: 3 * blocksIn(census) })
}

/** Returns the bytes that the manual allows for one change. */
function documentedCost (row: string): number {
  const manual = readFileSync(new URL('../../docs/reference/performance.md', import.meta.url), 'utf8')
  const [, bytes] = new RegExp(`^\\| ${row}.*\\| ([\\d,]+) \\|$`, 'm').exec(manual) ?? []
  return Number((bytes ?? assert.fail(`performance.md has no cost for "${row}"`)).replace(',', ''))
}

const totalOf = ({ servers }: Checkpoint, kind: string, field: keyof Amount): number =>
  servers.reduce((sum, census) => sum + amountOf(census, kind)[field], 0)

const kindsOf = (...checkpoints: readonly Checkpoint[]): readonly string[] =>
  [...new Set(checkpoints.flatMap(({ servers }) => servers.flatMap((census) => [...census.keys()])))].toSorted()

/** Returns the bytes that each change has added to a server. */
function costsPerChange (before: Checkpoint, after: Checkpoint): ReadonlyArray<readonly [row: string, bytes: number]> {
  return (Object.keys(permanent) as Change[]).map((change) => {
    const { row, kinds } = permanent[change]
    // Only the server that publishes a name records its number.
    const bytesAt = (at: Checkpoint): number =>
      kinds.reduce((sum, kind) => sum + totalOf(at, kind, 'bytes'), 0) / (change === 'names' ? 1 : at.servers.length)
    return [row, Math.round((bytesAt(after) - bytesAt(before)) / (after.changes[change] - before.changes[change]))]
  })
}

/** The amount by which a flat total may differ by chance, in addition to a quarter. */
const noise: Amount = { count: 15, bytes: 3000 }

/** Returns a message for each kind of record that is neither flat, nor within its limit or its documented cost. */
export function unexplainedGrowth (before: Checkpoint, after: Checkpoint): readonly string[] {
  const costly = costsPerChange(before, after).filter(([row, bytes]) => bytes > documentedCost(row))
  const growing = kindsOf(after).filter((kind) => {
    if (Object.values(permanent).some(({ kinds }) => kinds.includes(kind))) return false
    const limit = bounded[kind]
    return (['count', 'bytes'] as const).some((field) =>
      limit === undefined
        ? totalOf(after, kind, field) > 1.25 * totalOf(before, kind, field) + noise[field]
        : after.servers.some((census) =>
          amountOf(census, kind)[field] > (limit(census, after.changes)[field] ?? Infinity)
        )
    )
  })
  return [
    ...costly.map(([row, bytes]) => `${row} costs ${bytes} bytes, which is more than the manual says`),
    ...growing.map((kind) => `${kind} grows`)
  ]
}

export function growthReport (before: Checkpoint, after: Checkpoint): string {
  const rows = kindsOf(before, after).map((kind) => [
    kind,
    ...[before, after].flatMap((at) => [totalOf(at, kind, 'count'), totalOf(at, kind, 'bytes')]).map(String)
  ])
  return [
    ...table(['RECORDS OF ALL SERVERS', 'HALFWAY', 'BYTES', 'AT THE END', 'BYTES'], rows),
    '\n',
    ...table(['CHANGE', 'BYTES'], costsPerChange(before, after).map(([row, bytes]) => [row, String(bytes)]))
  ].join('')
}
