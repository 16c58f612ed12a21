/** Positions in the keyspace of the DHT, and the keys that one lookup is valid for. */
import { sha256 } from '@noble/hashes/sha2.js'
import { toHex } from 'multiformats/bytes'

/** The number of servers that store each record. */
export const replication = 20
/** A record must be sent to at least this many of the servers that are closest to its key. */
const minClosest = 10

/** Returns the position of a key or a binary peer ID, as 64 hexadecimal digits. */
export const positionOf = (key: Uint8Array): string => toHex(sha256(key))

export const distance = (one: string, other: string): bigint => BigInt(`0x${one}`) ^ BigInt(`0x${other}`)

/**
 * Takes the distances of the servers closest to a key, in ascending order. Returns the distance below which other keys
 * can use the same servers, because these include their `minClosest` closest ones.
 */
export function sharedRadius (distances: readonly bigint[]): bigint {
  const [inner, farthest] = [distances[minClosest - 1], distances[replication - 1]]
  // A smaller result contains all servers of the network.
  if (inner === undefined || farthest === undefined) return 2n ** 256n
  // All unknown servers are beyond the farthest one. For a key that differs only in the bits after the first one that
  // tells these two distances apart, they remain farther away than the inner servers.
  return 2n ** BigInt((inner ^ farthest).toString(2).length - 1)
}
