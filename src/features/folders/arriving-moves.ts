/** Finds the arriving files whose bytes the folder already has at a path that they leave. */
import * as dagPb from '@ipld/dag-pb'
import { splitPath } from '../../content/ipfs/dag/path-below.ts'
import { StoredNode } from '../../content/versions/merge/nodes.ts'
import { findMoves, type KeyedFile } from './moves.ts'
import type { Base, SentEntry } from './record.ts'
import type { Arrival, Comparison, Incoming } from './types.ts'

export interface Leaving {
  /** The local files that the name no longer has at their path. */
  readonly files: readonly string[]
  readonly base: Base
  /** Those of them that are sent under the name of a copy. */
  readonly copies: readonly SentEntry[]
}

/** The number of files of the same size with which an arriving one is compared. */
const maxCompared = 4

/**
 * Returns a function that finds a file by its bytes. A renamed file has another CID if its sender has uploaded it again
 * with another mode, time or layout.
 */
function finderAmong ({ local }: Comparison, files: readonly string[], base: Base) {
  const bySize = new Map<number, string[]>()
  for (const path of local.isEncrypted ? [] : files) {
    const size = Number.parseInt(base.get(path)?.digest ?? '')
    if (size > 0 && bySize.get(size)?.push(path) === undefined) bySize.set(size, [path])
  }
  return async ({ path, node }: Arrival, isFree: (from: string) => boolean): Promise<string | undefined> => {
    if (bySize.size === 0 || !(node instanceof StoredNode)) return undefined
    // Reading a raw block would download the file.
    const content = node.cid.code === dagPb.code ? await node.content().catch(() => undefined) : undefined
    const similar = (bySize.get(content?.kind === 'file' ? Number(content.size) : node.size) ?? []).filter(isFree)
    const named = similar.filter((from) => splitPath(from)[1] === splitPath(path)[1])
    for (const from of (named.length > 0 ? named : similar).slice(0, maxCompared)) {
      if (from !== path && await local.isSameFile(from, node)) return from
    }
    return undefined
  }
}

export async function findArrivingMoves (
  input: Comparison,
  { files, base, copies }: Leaving,
  arrivals: readonly Arrival[]
): Promise<Incoming['moves']> {
  const own = new Map(copies.map(({ storedAt, path }) => [storedAt, path]))
  const edited = new Set(own.values())
  const unchanged = files.filter((path) => !edited.has(path))
  const byCid = findMoves(
    unchanged.map((path): KeyedFile => [path, [base.get(path)?.cid, input.hashed.entries.get(path)?.toString()]]),
    arrivals.map(({ path, node }): KeyedFile => [path, [node.cid?.toString()]])
  )
  const [moves, taken] = [new Map<Arrival, string>(), new Set<string>()]
  function add (arrival: Arrival, from: string | undefined): void {
    if (from === undefined || taken.has(from)) return
    moves.set(arrival, from)
    taken.add(from)
  }
  for (const arrival of arrivals) add(arrival, own.get(arrival.storedAt) ?? byCid.get(arrival.path))
  const [leaving, find] = [new Set(files), finderAmong(input, unchanged.filter((path) => !taken.has(path)), base)]
  for (const arrival of arrivals.filter((each) => !moves.has(each) && !leaving.has(each.path))) {
    add(arrival, await find(arrival, (from) => !taken.has(from)))
  }
  return Array.from(moves, ([arrival, from]) => ({ ...arrival, from }))
}
