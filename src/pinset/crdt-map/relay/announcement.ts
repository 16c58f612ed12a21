/**
 * A head announcement in the form in which its author signed it: a pubsub message. Any peer can store it and pass it
 * on, and the receiver can verify it.
 */
import { publicKeyForPeer, publicKeyToProtobuf } from '@libp2p/crypto/keys'
import { RPC } from '@libp2p/gossipsub/message'
import type { PeerId } from '@libp2p/interface'
import { peerIdFromMultihash } from '@libp2p/peer-id'
import type { CID } from 'multiformats/cid'
import * as Digest from 'multiformats/hashes/digest'
import { concat } from '../../../base/encoding/bytes.ts'
import { decoding } from '../../../base/encoding/decoding.ts'
import { DecodeError } from '../../../base/errors.ts'
import type { PubSubMessage } from '../../../network/transport/transport.ts'
import { decodeBroadcast } from '../../crdt/broadcast.ts'

/** Maximum size of an encoded announcement in bytes, enough for about 200 heads. */
export const maxAnnouncementBytes = 8192

export interface Announcement {
  readonly author: PeerId
  /** Go and JavaScript peers count up from the time at which their process started, in Unix nanoseconds. */
  readonly sequenceNumber: bigint
  readonly heads: readonly CID[]
  /** The protobuf `Message` of the pubsub specification. */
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

/** Converts a message that pubsub has verified. Returns undefined if it is unsigned or too large. */
export function announcementOf (message: PubSubMessage): Announcement | undefined {
  const { from, data, signed } = message
  if (signed === undefined) return undefined
  const { sequenceNumber, signature } = signed
  // Other kinds of peer ID contain their key.
  const key = from.type === 'RSA' ? { key: publicKeyToProtobuf(signed.key) } : {}
  const bytes = RPC.Message.encode({ ...signedFields(message, sequenceNumber), signature, ...key })
  if (bytes.length > maxAnnouncementBytes) return undefined
  // Copy the bytes, because the encoder returns a view of a larger buffer.
  return { author: from, sequenceNumber, heads: decodeBroadcast(data), bytes: new Uint8Array(bytes) }
}

/** Decodes an announcement without verifying its signature. Throws DecodeError. */
export function decodeAnnouncement (bytes: Uint8Array): Announcement {
  if (bytes.length > maxAnnouncementBytes) throw new DecodeError(`the announcement is too large: ${bytes.length} bytes`)
  return decoding('invalid announcement', () => {
    const { from, data, seqno } = RPC.Message.decode(bytes)
    if (from === undefined || data === undefined || seqno?.length !== 8) throw new Error('a field is missing')
    return {
      author: peerIdFromMultihash(Digest.decode(from)),
      sequenceNumber: new DataView(seqno.buffer, seqno.byteOffset, 8).getBigUint64(0),
      heads: decodeBroadcast(data),
      bytes
    }
  })
}

/** Throws DecodeError unless the announcement's author signed it for this topic. */
export async function verifyAnnouncement (
  { author, sequenceNumber, bytes }: Announcement,
  topic: string
): Promise<void> {
  const { data = new Uint8Array(0), signature = new Uint8Array(0), key } = RPC.Message.decode(bytes)
  const isSigned = await publicKeyForPeer(author, key)
    .then(async (found) => await found.verify(signedBytes({ from: author, topic, data }, sequenceNumber), signature))
    .catch(() => false)
  if (!isSigned) throw new DecodeError('the announcement has an invalid signature')
}
