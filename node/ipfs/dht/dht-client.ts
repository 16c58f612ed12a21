/**
 * Requests to the servers of the public DHT. Lookups use the library. Its `provide` is not used, because it makes one
 * lookup and 20 streams per key, and does not check that a server has stored the record.
 */
import type { Libp2p, PeerId } from '@libp2p/interface'
import type { KadDHT } from '@libp2p/kad-dht'
import type { Multiaddr } from '@multiformats/multiaddr'
import { equals } from 'multiformats/bytes'
import { setMaxListeners } from 'node:events'
import { withTimeout } from '../../../src/async/signals.ts'
import type { AbortOptions } from '../../../src/component.ts'
import { systemClock } from '../../../src/component.ts'
import { peerIdToBytes } from '../../../src/encoding/peer-ids.ts'
import type { ProviderNetwork, Region } from '../../../src/sharing/announcer.ts'
import { distance, positionOf, replication, sharedRadius } from '../../../src/sharing/keyspace.ts'
import {
  decodeProviders,
  decodeValue,
  dhtProtocol,
  encodeAddProvider,
  encodeGetProviders,
  encodeGetValue,
  encodePeer,
  request
} from './messages.ts'

export type DhtNode = Libp2p<{ dht: KadDHT }>

/** In ms. Includes the wait for the first server, if the node knows none. */
const lookupTimeout = 60_000
/** A lookup fails if a smaller share of the servers near its key responds. The local link is then probably down. */
const minResponseRate = 0.25

export class DhtClient implements ProviderNetwork {
  readonly #node: DhtNode

  constructor (node: DhtNode) {
    this.#node = node
  }

  /** Finds the servers that are closest to a key. Throws if too few respond. */
  async lookup (key: Uint8Array, options: AbortOptions): Promise<Region> {
    const position = positionOf(key)
    const seen = new Map<string, { readonly id: PeerId, readonly distance: bigint, responded: boolean }>()
    const see = (id: PeerId): { responded: boolean } => {
      const server = seen.get(id.toString())
        ?? { id, distance: distance(position, positionOf(peerIdToBytes(id))), responded: false }
      seen.set(id.toString(), server)
      return server
    }
    await withTimeout(systemClock, lookupTimeout, options, async ({ signal }) => {
      for await (const event of this.#node.services.dht.getClosestPeers(key, { signal })) {
        if (event.name !== 'PEER_RESPONSE') continue
        see(event.from).responded = true
        for (const { id } of event.closer) if (!id.equals(this.#node.peerId)) see(id)
      }
    }).catch((cause: unknown) => {
      options.signal?.throwIfAborted()
      throw new Error(seen.size === 0 ? 'no DHT server responded' : 'a DHT lookup timed out', { cause })
    })
    const known = [...seen.values()].sort((a, b) => a.distance < b.distance ? -1 : 1)
    const closest = known.filter(({ responded }) => responded).slice(0, replication)
    const last = closest.at(-1)
    if (last === undefined) throw new Error('no DHT server responded')
    const near = closest.length < replication ? known.length : known.indexOf(last) + 1
    if (closest.length < near * minResponseRate) {
      throw new Error(`only ${closest.length} of ${near} DHT servers responded`)
    }
    return { servers: closest.map(({ id }) => id), radius: sharedRadius(closest.map(({ distance }) => distance)) }
  }

  /**
   * Sends the records to each server on one stream. ADD_PROVIDER has no response, but a server handles the messages of
   * a stream in order, and resets it after an error. So a final request for the last record confirms them all.
   */
  async provide (
    servers: readonly PeerId[],
    keys: readonly Uint8Array[],
    addresses: readonly Multiaddr[],
    options: AbortOptions
  ): Promise<number> {
    const { peerId } = this.#node
    const provider = encodePeer(peerId, addresses)
    const messages = [...keys.map((key) => encodeAddProvider(key, provider)), ...keys.slice(-1).map(encodeGetProviders)]
    const lists = await this.#askEach(servers, messages, decodeProviders, options)
    return lists.filter((providers) => providers.some((id) => equals(id, peerIdToBytes(peerId)))).length
  }

  /** Returns the values that the closest servers have for a key, without validating them. */
  async values (key: Uint8Array, options: AbortOptions): Promise<Uint8Array[]> {
    const { servers } = await this.lookup(key, options)
    const values = await this.#askEach(servers, [encodeGetValue(key)], decodeValue, options)
    if (values.length === 0) throw new Error('no DHT server responded')
    return values.filter((value) => value !== undefined)
  }

  /** Returns the responses of the servers that sent a valid one. */
  async #askEach<T> (
    servers: readonly PeerId[],
    messages: readonly Uint8Array[],
    decode: (response: Uint8Array) => T,
    { signal }: AbortOptions
  ): Promise<T[]> {
    if (signal !== undefined) setMaxListeners(0, signal)
    const results = await Promise.allSettled(
      servers.map(async (server) => decode(await request(this.#node, server, dhtProtocol, messages, { signal })))
    )
    signal?.throwIfAborted()
    return results.flatMap((result) => result.status === 'fulfilled' ? [result.value] : [])
  }
}
