/** The messages of the DHT and AutoNAT v1 protocols that this peer sends itself. libp2p does not export their codecs. */
import type { Libp2p, PeerId } from '@libp2p/interface'
import { lpStream } from '@libp2p/utils'
import type { Multiaddr } from '@multiformats/multiaddr'
import { withTimeout } from '../../../src/base/async/signals.ts'
import type { AbortOptions } from '../../../src/base/component.ts'
import { errorText, systemClock } from '../../../src/base/component.ts'
import { concat } from '../../../src/base/encoding/bytes.ts'
import { multiaddrFromBytes, peerIdToBytes } from '../../../src/base/encoding/peer-ids.ts'
import type { FieldHandler } from '../../../src/base/encoding/protobuf.ts'
import { MessageWriter, readCheckedMessage } from '../../../src/base/encoding/protobuf.ts'
import { varintBytes } from '../../../src/base/encoding/varint.ts'
import { DecodeError } from '../../../src/base/errors.ts'

export const dhtProtocol = '/ipfs/kad/1.0.0'
export const autonatProtocol = '/libp2p/autonat/1.0.0'

const maxResponseBytes = 1_048_576
/** A js-libp2p server can add the requested peer to its 20 closest ones. */
const maxCloser = 21
const maxAddresses = 32
/** In ms. An AutoNAT server reports a failed dial only after 15 s. */
const requestTimeout = 30_000

const addProviderType = 2

/** Returns true if a response is an echoed ADD_PROVIDER message. The specification allows that; kubo sends no echo. */
function isEcho (response: Uint8Array): boolean {
  let type = 0
  read(response, (field, reader) => {
    if (field === 1) type = reader.int32()
  })
  return type === addProviderType
}

/**
 * Sends messages on a new stream, and returns the response to the last one. All earlier messages must be ADD_PROVIDER.
 */
export async function request (
  node: Pick<Libp2p, 'dialProtocol'>,
  server: PeerId | Multiaddr[],
  protocol: string,
  messages: readonly Uint8Array[],
  options: AbortOptions
): Promise<Uint8Array> {
  return await withTimeout(systemClock, requestTimeout, options, async (options) => {
    const stream = await node.dialProtocol(server, protocol, options)
    try {
      const reader = lpStream(stream, { maxDataLength: maxResponseBytes })
      stream.send(concat(messages.flatMap((message) => [varintBytes(message.length), message])))
      let response = await reader.read(options)
      for (let left = messages.length - 1; left > 0 && isEcho(response.subarray()); left--) {
        response = await reader.read(options)
      }
      await stream.close(options)
      return response.subarray()
    } catch (cause) {
      stream.abort(new Error('the request failed', { cause }))
      throw cause
    }
  })
}

function read (bytes: Uint8Array, handle: FieldHandler): void {
  try {
    readCheckedMessage(bytes, handle)
  } catch (cause) {
    throw new DecodeError(`invalid response: ${errorText(cause)}`, { cause })
  }
}

/** Returns the values of a length-delimited field. */
function valuesOf (bytes: Uint8Array, wanted: number): Uint8Array[] {
  const values: Uint8Array[] = []
  read(bytes, (field, reader) => {
    if (field === wanted) values.push(reader.bytes())
  })
  return values
}

/** Encodes a peer with its addresses. Both protocols use this form. */
export const encodePeer = (id: PeerId, addresses: readonly Multiaddr[]): Uint8Array =>
  new MessageWriter().bytes(1, peerIdToBytes(id)).repeatedBytes(2, addresses.map(({ bytes }) => bytes)).finish()

const dhtMessage = (type: number, key: Uint8Array): MessageWriter => new MessageWriter().int32(1, type).bytes(2, key)

export const encodePutValue = (key: Uint8Array, value: Uint8Array): Uint8Array =>
  dhtMessage(0, key).bytes(3, new MessageWriter().bytes(1, key).bytes(2, value).finish()).finish()
export const encodeGetValue = (key: Uint8Array): Uint8Array => dhtMessage(1, key).finish()
/** `provider` is the result of `encodePeer`. */
export const encodeAddProvider = (key: Uint8Array, provider: Uint8Array): Uint8Array =>
  dhtMessage(addProviderType, key).bytes(9, provider).finish()
export const encodeGetProviders = (key: Uint8Array): Uint8Array => dhtMessage(3, key).finish()

export const encodeFindNode = (key: Uint8Array): Uint8Array => dhtMessage(4, key).finish()

/** A peer whose ID and addresses are not yet validated. Most peers in a response are never dialed. */
export interface EncodedPeer {
  readonly id: Uint8Array
  readonly addresses: readonly Uint8Array[]
}

/** Returns the servers in a response to FIND_NODE. */
export const decodeCloser = (bytes: Uint8Array): EncodedPeer[] =>
  valuesOf(bytes, 8).slice(0, maxCloser).map((peer) => ({
    id: valuesOf(peer, 1).at(-1) ?? new Uint8Array(),
    addresses: valuesOf(peer, 2).slice(0, maxAddresses)
  }))

/** Returns the value in a response to GET_VALUE or PUT_VALUE, if it has one. */
export const decodeValue = (bytes: Uint8Array): Uint8Array | undefined =>
  valuesOf(bytes, 3).flatMap((record) => valuesOf(record, 2)).at(-1)

/** Returns the binary peer IDs in a response to GET_PROVIDERS. */
export const decodeProviders = (bytes: Uint8Array): Uint8Array[] =>
  valuesOf(bytes, 9).flatMap((provider) => valuesOf(provider, 1))

/** `peer` is the result of `encodePeer`. */
export const encodeDial = (peer: Uint8Array): Uint8Array =>
  new MessageWriter().bytes(2, new MessageWriter().bytes(1, peer).finish()).finish()

/** The address at which an AutoNAT server reached the peer, `failed` if it could not, or `refused` if it did not try. */
export type DialResult = Multiaddr | 'failed' | 'refused'

const dialStatus = { ok: 0, dialError: 100 }

export function decodeDialResponse (bytes: Uint8Array): DialResult {
  const response = valuesOf(bytes, 3).at(-1) ?? new Uint8Array()
  let status = dialStatus.ok
  read(response, (field, reader) => {
    if (field === 1) status = reader.int32()
  })
  if (status === dialStatus.dialError) return 'failed'
  const address = valuesOf(response, 3).at(-1)
  return status === dialStatus.ok && address !== undefined ? multiaddrFromBytes(address) : 'refused'
}
