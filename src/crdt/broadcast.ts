/** Encodes and decodes head announcements. */
import { create, fromBinary, toBinary } from '@bufbuild/protobuf'
import type { CID } from 'multiformats/cid'
import { cidOfBytes } from '../encoding/cid-bytes.ts'
import { decoding } from '../encoding/decoding.ts'
import { countFields } from '../encoding/protobuf-fields.ts'
import { DecodeError } from '../errors.ts'
import { type CRDTBroadcast, CRDTBroadcastSchema, HeadSchema } from './crdt_pb.ts'
import { maxBroadcastBytes, maxLinks } from './limits.ts'

export const encodeBroadcast = (heads: readonly CID[]): Uint8Array =>
  toBinary(
    CRDTBroadcastSchema,
    create(CRDTBroadcastSchema, { Heads: heads.map((head) => create(HeadSchema, { Cid: head.bytes })) })
  )

/** Returns the announced heads, or throws DecodeError. Very old peers send a bare CID, which counts as one head. */
export function decodeBroadcast (bytes: Uint8Array): readonly CID[] {
  if (bytes.length > maxBroadcastBytes) throw new DecodeError(`broadcast is too large: ${bytes.length} bytes`)
  const known = countFields(bytes, [1], maxLinks)
  if (known > maxLinks) throw new DecodeError('broadcast has too many heads')
  const encoded = countFields(bytes, undefined, known) > known ? [bytes] : parse(bytes).Heads.map((head) => head.Cid)
  return decoding('broadcast has an invalid CID', () => encoded.map((cid) => cidOfBytes(cid.slice())))
}

function parse (bytes: Uint8Array): CRDTBroadcast {
  return decoding('invalid broadcast', () => fromBinary(CRDTBroadcastSchema, bytes, { readUnknownFields: false }))
}
