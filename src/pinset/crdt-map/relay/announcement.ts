/** A head announcement in the form in which its author signed it, so that any peer can store it and pass it on. */
import type { CID } from 'multiformats/cid'
import { decoding } from '../../../base/encoding/decoding.ts'
import { DecodeError } from '../../../base/errors.ts'
import {
  decodeSignedMessage,
  isSignedFor,
  type SignedMessage,
  signedMessageOf
} from '../../../network/transport/signed-message.ts'
import type { PubSubMessage } from '../../../network/transport/transport.ts'
import { decodeBroadcast } from '../../crdt/broadcast.ts'

/** Maximum size of an encoded announcement in bytes, enough for about 200 heads. */
export const maxAnnouncementBytes = 8192

export interface Announcement extends SignedMessage {
  readonly heads: readonly CID[]
}

/** Converts a message that pubsub has verified. Returns undefined if it is unsigned or too large. */
export function announcementOf (message: PubSubMessage): Announcement | undefined {
  const signed = signedMessageOf(message)
  if (signed === undefined || signed.bytes.length > maxAnnouncementBytes) return undefined
  return { ...signed, heads: decodeBroadcast(message.data) }
}

/** Decodes an announcement without verifying its signature. Throws DecodeError. */
export function decodeAnnouncement (bytes: Uint8Array): Announcement {
  if (bytes.length > maxAnnouncementBytes) throw new DecodeError(`the announcement is too large: ${bytes.length} bytes`)
  return decoding('invalid announcement', () => {
    const { data, ...signed } = decodeSignedMessage(bytes)
    return { ...signed, heads: decodeBroadcast(data) }
  })
}

/** Throws DecodeError unless the announcement's author signed it for this topic. */
export async function verifyAnnouncement (announcement: Announcement, topic: string): Promise<void> {
  if (!await isSignedFor(announcement, topic)) throw new DecodeError('the announcement has an invalid signature')
}
