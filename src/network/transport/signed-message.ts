/**
 * A pubsub message in the form in which its author signed it: the protobuf `Message` of the pubsub specification. Any
 * peer can store it and pass it on, and the receiver can verify it.
 */
import { publicKeyForPeer, publicKeyToProtobuf } from '@libp2p/crypto/keys'
import { RPC } from '@libp2p/gossipsub/message'
import type { PeerId } from '@libp2p/interface'
import { peerIdFromMultihash } from '@libp2p/peer-id'
import * as Digest from 'multiformats/hashes/digest'
import { concat } from '../../base/encoding/bytes.ts'
import type { PubSubMessage } from './transport.ts'

export interface SignedMessage {
  readonly author: PeerId
  /** Go and JavaScript peers count up from the time at which their process started, in Unix nanoseconds. */
  readonly sequenceNumber: bigint
  /** The encoded message. */
  readonly bytes: Uint8Array
}

const signaturePrefix = new TextEncoder().encode('libp2p-pubsub:')

function signedFields ({ from, topic, data }: PubSubMessage, sequenceNumber: bigint): RPC.Message {
  const seqno = new Uint8Array(8)
  new DataView(seqno.buffer).setBigUint64(0, sequenceNumber)
  return { from: from.toMultihash().bytes, data, seqno, topic }
}

/** Returns the bytes that the author of a pubsub message signs. */
export const signedBytes = (message: PubSubMessage, sequenceNumber: bigint): Uint8Array =>
  concat([signaturePrefix, RPC.Message.encode(signedFields(message, sequenceNumber))])

/** Encodes a message that pubsub has verified. Returns undefined if it is unsigned. */
export function signedMessageOf (message: PubSubMessage): SignedMessage | undefined {
  const { from, signed } = message
  if (signed === undefined) return undefined
  const { sequenceNumber, signature } = signed
  // Other kinds of peer ID contain their key.
  const key = from.type === 'RSA' ? { key: publicKeyToProtobuf(signed.key) } : {}
  const bytes = RPC.Message.encode({ ...signedFields(message, sequenceNumber), signature, ...key })
  // Copy the bytes, because the encoder returns a view of a larger buffer.
  return { author: from, sequenceNumber, bytes: new Uint8Array(bytes) }
}

/** Decodes a message without verifying its signature. Throws if it is malformed. */
export function decodeSignedMessage (bytes: Uint8Array): SignedMessage & { readonly data: Uint8Array } {
  const { from, data, seqno } = RPC.Message.decode(bytes)
  if (from === undefined || data === undefined || seqno?.length !== 8) throw new Error('a field is missing')
  return {
    author: peerIdFromMultihash(Digest.decode(from)),
    sequenceNumber: new DataView(seqno.buffer, seqno.byteOffset, 8).getBigUint64(0),
    data,
    bytes
  }
}

/** Returns true if the author signed the message for this topic. */
export async function isSignedFor ({ author, sequenceNumber, bytes }: SignedMessage, topic: string): Promise<boolean> {
  const { data = new Uint8Array(0), signature = new Uint8Array(0), key } = RPC.Message.decode(bytes)
  return await publicKeyForPeer(author, key)
    .then(async (found) => await found.verify(signedBytes({ from: author, topic, data }, sequenceNumber), signature))
    .catch(() => false)
}
