/**
 * The Kademlia lookup. The library's lookup skips every server that is farther from the key than the one that named
 * it. It can therefore miss some of the closest servers, and many keys share the result of one lookup here.
 */
import { distance, positionOf, replication } from '../../../src/features/sharing/keyspace.ts'
import type { EncodedPeer } from './messages.ts'

export interface Candidate extends EncodedPeer {
  readonly distance: bigint
  state: 'new' | 'asked' | 'responded' | 'failed' | 'not a server'
}

/** The result of a lookup. Both lists have up to 20 servers, in ascending order of distance from the key. */
export interface Closest {
  readonly responding: readonly Candidate[]
  /** The closest servers, whether or not they responded. */
  readonly known: readonly Candidate[]
}

/** Returns the servers that a peer knows near the key, or undefined if it is not a DHT server. */
export type Ask = (peer: EncodedPeer) => Promise<readonly EncodedPeer[] | undefined>

const concurrency = 10
/** Limits a lookup among hostile servers that keep naming closer ones. */
const maxRequests = 500
/** A lookup fails if a smaller share of the servers near its key responds. The local link is then probably down. */
const minResponseRate = 0.25

/** Finds the servers that are closest to a key. Throws if too few respond. */
export async function findClosest (key: Uint8Array, seeds: readonly EncodedPeer[], ask: Ask): Promise<Closest> {
  const target = positionOf(key)
  const seen = new Set<string>()
  const candidates: Candidate[] = []
  const running = new Set<Promise<unknown>>()
  const add = (peers: readonly EncodedPeer[]): void => {
    for (const peer of peers) {
      const position = positionOf(peer.id)
      if (!seen.has(position)) candidates.push({ ...peer, distance: distance(target, position), state: 'new' })
      seen.add(position)
    }
    candidates.sort((a, b) => a.distance < b.distance ? -1 : 1)
  }
  const query = async (candidate: Candidate): Promise<void> => {
    candidate.state = 'asked'
    try {
      const closer = await ask(candidate)
      candidate.state = closer === undefined ? 'not a server' : 'responded'
      add(closer ?? [])
    } catch {
      candidate.state = 'failed'
    }
  }
  add(seeds)
  for (let requests = 0; requests <= maxRequests;) {
    const closest = candidates.filter(({ state }) => state !== 'failed' && state !== 'not a server').slice(
      0,
      replication
    )
    if (closest.every(({ state }) => state === 'responded')) return checked(closest, candidates)
    for (const candidate of closest.filter(({ state }) => state === 'new').slice(0, concurrency - running.size)) {
      const request = query(candidate).finally(() => running.delete(request))
      running.add(request)
      requests++
    }
    await Promise.race(running)
  }
  throw new Error(`a DHT lookup did not end after ${maxRequests} requests`)
}

function checked (closest: Candidate[], candidates: readonly Candidate[]): Closest {
  if (closest.length === 0) throw new Error('no DHT server responded')
  const limit = closest[replication - 1]?.distance ?? Infinity
  const near = closest.length + candidates.filter((each) => each.state === 'failed' && each.distance < limit).length
  if (closest.length < near * minResponseRate) {
    throw new Error(`only ${closest.length} of ${near} DHT servers responded`)
  }
  return {
    responding: closest,
    known: candidates.filter(({ state }) => state !== 'not a server').slice(0, replication)
  }
}
