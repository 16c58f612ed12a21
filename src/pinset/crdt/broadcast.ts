/** Encodes and decodes head announcements (`CRDTBroadcast` in crdt.proto). */
import type { CID } from 'multiformats/cid'
import { cidOfBytes } from '../../base/encoding/cid-bytes.ts'
import { decoding } from '../../base/encoding/decoding.ts'
import { MessageWriter, noBytes, readCheckedMessage, readEmbedded } from '../../base/encoding/protobuf.ts'
import { DecodeError } from '../../base/errors.ts'
import { maxBroadcastBytes, maxLinks } from './limits.ts'

export function encodeBroadcast (heads: readonly CID[]): Uint8Array {
  const writer = new MessageWriter()
  return writer.messages(1, heads, (head) => writer.bytes(1, head.bytes)).finish()
}

/** Returns the announced heads, or throws DecodeError. Very old peers send a bare CID, which counts as one head. */
export function decodeBroadcast (bytes: Uint8Array): readonly CID[] {
  if (bytes.length > maxBroadcastBytes) throw new DecodeError(`broadcast is too large: ${bytes.length} bytes`)
  const heads: Uint8Array[] = []
  const found = { otherField: false }
  decoding('invalid broadcast', () =>
    readCheckedMessage(bytes, (field, reader) => {
      if (field !== 1) return void (found.otherField = true)
      if (heads.length === maxLinks) throw new DecodeError('broadcast has too many heads')
      let head = noBytes
      readEmbedded(reader, (inner) => {
        if (inner === 1) head = reader.bytes()
      })
      heads.push(head)
    }))
  const encoded = found.otherField ? [bytes] : heads
  return decoding('broadcast has an invalid CID', () => encoded.map((cid) => cidOfBytes(cid.slice())))
}
