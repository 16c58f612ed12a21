/** The message that proposes a data connection. */
import { DecodeError } from '../../../src/base/errors.ts'

export interface Proposal {
  /** The TLS pre-shared key. */
  readonly key: Uint8Array
  /** The position of the marker in the stream. */
  readonly offset: number
  /** The yamux ID of the stream, in decimal. */
  readonly stream: string
}

export const keyLength = 32
const offsetLength = 6
const headerLength = keyLength + offsetLength
export const maxProposalLength = headerLength + 10

export function encodeProposal ({ key, offset, stream }: Proposal): Uint8Array {
  const bytes = Buffer.concat([key, Buffer.alloc(offsetLength), Buffer.from(stream)])
  bytes.writeUIntBE(offset, keyLength, offsetLength)
  return bytes
}

export function decodeProposal (body: Uint8Array): Proposal {
  const bytes = Buffer.from(body)
  const stream = bytes.toString('latin1', headerLength)
  if (!/^\d{1,10}$/.test(stream)) throw new DecodeError('data connection: invalid proposal')
  return { key: bytes.subarray(0, keyLength), offset: bytes.readUIntBE(keyLength, offsetLength), stream }
}
