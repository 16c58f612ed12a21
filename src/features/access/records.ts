/** The signed records of the member list, and the rule that decides which of two records with the same ID wins. */
import type { PrivateKey } from '@libp2p/interface'
import { base64 } from 'multiformats/bases/base64'
import { peerIdFromText } from '../../base/encoding/peer-ids.ts'
import { DecodeError } from '../../base/errors.ts'

/** The roles and the modes, each ordered from the least to the most restrictive. */
export const roles = ['manager', 'member', 'reader', 'revoked'] as const
export const modes = ['open', 'restricted', 'closed'] as const
export type Role = typeof roles[number]
export type Mode = typeof modes[number]

/** The `id` of the record that holds the mode. */
export const modeId = 'mode'
/** The name in the revocation of a closed tab that a manager has forgotten. Lists omit such a peer. */
export const forgottenName = '(forgotten)'
export const maxNameLength = 64
/** The most records that a decoder accepts. Managers stop adding records well before that. */
export const maxRecords = 16_384

export interface UnsignedRecord {
  /** A peer ID, or `modeId`. */
  readonly id: string
  readonly name: string
  readonly number: number
  readonly value: Role | Mode
}

export interface MemberRecord extends UnsignedRecord {
  readonly signature: string
}

const rankOf = ({ id, value }: UnsignedRecord): number =>
  (id === modeId ? modes : roles as readonly string[]).findIndex((each) => each === value)

/**
 * Returns true if `record` replaces `known`. The higher number wins, and then the more restrictive value. If the
 * records differ only in the name, the greater signature wins.
 */
export function supersedes (record: MemberRecord, known: MemberRecord | undefined): boolean {
  if (known === undefined) return true
  const difference = record.number - known.number || rankOf(record) - rankOf(known)
  return difference === 0 ? record.signature > known.signature : difference > 0
}

const signedBytes = ({ id, name, number, value }: UnsignedRecord): Uint8Array =>
  new TextEncoder().encode(JSON.stringify(['pinswarm-member-1', id, name, number, value]))

export async function signRecord (key: PrivateKey, record: UnsignedRecord): Promise<MemberRecord> {
  const fitted = { ...record, name: record.name.slice(0, maxNameLength) }
  return { ...fitted, signature: base64.baseEncode(await key.sign(signedBytes(fitted))) }
}

/** Throws DecodeError unless the record was signed by `key`, a public key in peer ID form. */
export async function verifyRecord (key: string, record: MemberRecord): Promise<void> {
  const signature = base64.baseDecode(record.signature)
  if (await peerIdFromText(key).publicKey?.verify(signedBytes(record), signature) !== true) {
    throw new DecodeError('a record of the member list has an invalid signature')
  }
}

/** Parses a JSON array of records without checking their signatures. Throws DecodeError. */
export function decodeRecords (text: string): readonly MemberRecord[] {
  try {
    const list = JSON.parse(text) as readonly MemberRecord[]
    if (list.length > maxRecords) throw new RangeError('too many records')
    return list.map(({ id, name, number, value, signature }) => {
      const record = { id, name, number, value, signature }
      const isValid = [id, name, signature].every((field) => typeof field === 'string')
        && name.length <= maxNameLength && Number.isSafeInteger(number) && number >= 0 && rankOf(record) >= 0
        && /^[A-Za-z\d+/]{85}[AQgw]$/.test(signature)
        && (id === modeId || (id.length <= 64 && peerIdFromText(id).toString() === id))
      if (!isValid) throw new TypeError('invalid record')
      return record
    })
  } catch (cause) {
    throw new DecodeError('malformed member list', { cause })
  }
}
