/**
 * Requests to the servers of the public DHT. The library's `provide` is not used, because it makes one
 * lookup and 20 streams per key, and does not check that a server has stored the record.
 */
import type { Libp2p, PeerId } from '@libp2p/interface'
import type { Multiaddr } from '@multiformats/multiaddr'
import { equals } from 'multiformats/bytes'
import { setMaxListeners } from 'node:events'
import { TimeoutError, within } from '../../../src/base/async/signals.ts'
import type { AbortOptions } from '../../../src/base/component.ts'
import { systemClock } from '../../../src/base/component.ts'
import { multiaddrFromBytes, peerIdFromBytes, peerIdToBytes } from '../../../src/base/encoding/peer-ids.ts'
import type { ProviderNetwork, Region } from '../../../src/features/sharing/announcer.ts'
import { sharedRadius } from '../../../src/features/sharing/keyspace.ts'
import { isRelayed } from '../../../src/network/transport/addresses.ts'
import type { Ask, Closest } from './lookup.ts'
import { findClosest } from './lookup.ts'
import type { EncodedPeer } from './messages.ts'
import {
  decodeCloser,
  decodeProviders,
  decodeValue,
  dhtProtocol,
  encodeAddProvider,
  encodeFindNode,
  encodeGetProviders,
  encodeGetValue,
  encodePeer,
  encodePutValue,
  request
} from './messages.ts'

type DhtNode = Pick<Libp2p, 'peerId' | 'getPeers' | 'dialProtocol'>

/** Durations in ms. */
const lookupTimeout = 90_000
const joinTimeout = 15_000
const joinPoll = 250

/** Returns the direct addresses of a peer, or its ID if there are none. The node dials only public addresses. */
function targetOf ({ id, addresses }: EncodedPeer): PeerId | Multiaddr[] {
  const peer = peerIdFromBytes(id)
  const direct = addresses.flatMap((bytes) => {
    try {
      const address = multiaddrFromBytes(bytes)
      return isRelayed(address) ? [] : address.encapsulate(`/p2p/${peer.toString()}`)
    } catch {
      // The address has a protocol that this version does not know.
      return []
    }
  })
  return direct.length === 0 ? peer : direct
}

export function regionOf ({ responding, known }: Closest): Region {
  const reached = known.filter(({ state }) => state === 'responded').length
  // Compute the radius from `known` if failed requests have shortened `responding`. Given a short list, `sharedRadius`
  // would assume that the network is small and that the list contains all its servers.
  const bounds = responding.length < known.length ? known : responding
  return {
    servers: responding.map(({ id }) => peerIdFromBytes(id)),
    radius: sharedRadius(bounds.map(({ distance }) => distance)),
    shortfall: reached * 2 < known.length
      ? `only ${reached} of the ${known.length} closest DHT servers responded`
      : undefined
  }
}

export class DhtClient implements ProviderNetwork {
  readonly #node: DhtNode

  constructor (node: DhtNode) {
    this.#node = node
  }

  /** Finds the servers that are closest to a key. Throws if too few respond. */
  async lookup (key: Uint8Array, options: AbortOptions): Promise<Region> {
    const node = this.#node
    // A node that has just started is still dialing its bootstrappers.
    for (let waited = 0; waited < joinTimeout && node.getPeers().length === 0; waited += joinPoll) {
      await systemClock.sleep(joinPoll, options)
    }
    const seeds = node.getPeers().map((peer) => ({ id: peerIdToBytes(peer), addresses: [] }))
    const ended = new AbortController()
    setMaxListeners(0, ended.signal)
    const ask: Ask = async (peer) => await this.#findNode(peer, key, ended.signal)
    const closest = await within(systemClock, lookupTimeout, options, async () => await findClosest(key, seeds, ask))
      .catch((cause: unknown) => {
        throw cause instanceof TimeoutError ? new Error('a DHT lookup timed out', { cause }) : cause
      })
      .finally(() => ended.abort(new Error('the lookup has ended')))
    return regionOf(closest)
  }

  /**
   * Sends provider records to each server on one stream, and returns the number of servers that confirmed them.
   * ADD_PROVIDER has no confirmation of its own, so a GET_PROVIDERS request for the last key follows. Its response
   * confirms all records, because a server handles the messages of a stream in order, and resets the stream after an
   * error.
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

  /** Sends a value to the closest servers, and returns the number of them that confirmed it by echoing it. */
  async put (key: Uint8Array, value: Uint8Array, options: AbortOptions): Promise<number> {
    const { servers } = await this.lookup(key, options)
    const echoes = await this.#askEach(servers, [encodePutValue(key, value)], decodeValue, options)
    return echoes.filter((echo) => echo !== undefined && equals(echo, value)).length
  }

  async #findNode (peer: EncodedPeer, key: Uint8Array, signal: AbortSignal): ReturnType<Ask> {
    signal.throwIfAborted()
    const self = peerIdToBytes(this.#node.peerId)
    try {
      const response = await request(this.#node, targetOf(peer), dhtProtocol, [encodeFindNode(key)], { signal })
      return decodeCloser(response).filter(({ id }) => !equals(id, self))
    } catch (error) {
      if (error instanceof Error && error.name === 'UnsupportedProtocolError') return undefined
      throw error
    }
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
