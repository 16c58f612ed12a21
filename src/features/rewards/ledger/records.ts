/** The signed records of the ledger (docs/contributors/protocol.md). A record's validity depends only on its own bytes. */
import * as dagCbor from '@ipld/dag-cbor'
import type { PrivateKey } from '@libp2p/interface'
import { peerIdFromPrivateKey, peerIdFromString } from '@libp2p/peer-id'
import { sha256 } from '@noble/hashes/sha2.js'
import { equals } from 'multiformats/bytes'
import { CID } from 'multiformats/cid'
import * as Digest from 'multiformats/hashes/digest'
import * as v from 'valibot'
import { concat } from '../../../base/encoding/bytes.ts'
import { DecodeError } from '../../../base/errors.ts'
import { addressPattern } from '../address.ts'
import { maxAuditors, policySchema } from '../policy.ts'
import {
  bytesOf,
  cidText,
  decodeValidated,
  hashText,
  link,
  listOf,
  peerText,
  sentence,
  validated,
  whole
} from '../schemas.ts'
import { statementBodies } from './statement-records.ts'

export const maxRecordBytes = 1 << 20
/**
 * Maximum number of peers that can be admitted to earn rewards. An auditor's summary has one entry per peer, and must
 * fit within `maxRecordBytes`.
 */
export const maxAdmitted = 10_000
export const maxFindings = 100

const operator = v.pipe(v.string(), v.regex(addressPattern, 'must be scheme:address'))
const count = whole(0, 1440)

/**
 * A finding about a pin, which an auditor reports to the payer. For a large new pin, `peers` lists the peers that are
 * paid for it. For a false Merkle root, `peers` lists the peers that signed the root.
 */
const findingSchema = v.strictObject({
  kind: v.picklist(['false size', 'repeated content', 'false slice root', 'large new pin']),
  cid: cidText,
  bytes: whole(),
  peers: listOf(peerText, 10)
})
export type Finding = v.InferOutput<typeof findingSchema>

const bodies = {
  policy: policySchema,
  claim: v.strictObject({ peer: peerText, operator, seq: whole() }),
  /** An admitted peer confirms that another peer belongs to the same operator. */
  vouch: v.strictObject({ peer: peerText, operator }),
  admission: v.strictObject({ peer: peerText, operator, seq: whole(), fromEpoch: whole() }),
  /** The payer declines a peer's claims up to `seq`. */
  rejection: v.strictObject({ peer: peerText, seq: whole(), reason: sentence }),
  /** An owner asks the payer to drain its peer, and then to end the admission with this `seq`. */
  leave: v.strictObject({ peer: peerText, seq: whole() }),
  /** Ends a peer's admissions with a lower `seq`. `drained` confirms that other peers hold its pins. */
  removal: v.strictObject({ peer: peerText, seq: whole(), fromEpoch: whole(), reason: sentence, drained: v.boolean() }),
  day: v.strictObject({
    epoch: whole(),
    slots: count,
    /**
     * Maps each audited peer to its totals: the bytes summed over its passed audits, followed by the numbers of
     * challenges sent, challenges missed, late responses and absences.
     */
    rows: v.record(
      peerText,
      v.pipe(
        v.strictTuple([v.union([whole(), v.pipe(v.bigint(), v.minValue(0n))]), count, count, count, count]),
        v.check(
          ([, asked, missed, late]) => missed + late <= asked,
          'the number of missed and late challenges exceeds the number of challenges sent'
        )
      )
    ),
    findings: listOf(findingSchema, maxFindings),
    /**
     * For each row, in the order of the peer IDs: the average bytes held, whether some were shared among all peers, and
     * whether some were credited to another peer. It is a list because a second map would exceed the size limit.
     */
    held: v.exactOptional(listOf(v.strictTuple([whole(), v.boolean(), v.boolean()]), maxAdmitted))
  }),
  close: v.strictObject({
    epoch: whole(),
    policy: link,
    claims: listOf(link, maxAdmitted),
    days: listOf(link, maxAuditors),
    reportSha256: hashText
  }),
  /**
   * An auditor's verdict on a Close record (the payer's result for an epoch). `differs` describes the discrepancy, and
   * is empty if the auditor agrees.
   */
  check: v.strictObject({ epoch: whole(), close: link, differs: sentence }),
  slice: v.strictObject({ cid: cidText, root: hashText, pieces: whole(1), bytes: whole() }),
  ...statementBodies
}

export type RecordType = keyof typeof bodies
export type Body<T extends RecordType> = v.InferOutput<typeof bodies[T]>
export type LedgerRecord<T extends RecordType = RecordType> = {
  readonly [K in T]: {
    readonly type: K,
    readonly body: Body<K>,
    readonly signer: string,
    readonly sig: Uint8Array,
    readonly cid: CID,
    readonly bytes: Uint8Array
  }
}[T]

/** Identifies a ledger. A record signed for one cluster is not valid in another. */
export interface Community {
  readonly clusterName: string
  readonly payer: string
}

const envelope = v.strictObject({
  type: v.picklist(Object.keys(bodies) as RecordType[]),
  body: v.unknown(),
  signer: peerText,
  sig: bytesOf(128)
})

const signedBytes = (clusterName: string, type: RecordType, body: unknown): Uint8Array =>
  concat([new TextEncoder().encode(`pinswarm-rewards/1\0${clusterName}\0${type}\0`), dagCbor.encode(body)])

export async function signRecord<T extends RecordType> (
  key: PrivateKey,
  clusterName: string,
  type: T,
  body: Body<T>
): Promise<LedgerRecord<T>> {
  const sig = await key.sign(signedBytes(clusterName, type, body))
  return readRecord(dagCbor.encode({ type, body, signer: peerIdFromPrivateKey(key).toString(), sig })) as LedgerRecord<
    T
  >
}

/** Decodes a record without verifying its signature. Throws DecodeError. */
export function readRecord (bytes: Uint8Array): LedgerRecord {
  if (bytes.length > maxRecordBytes) {
    throw new DecodeError(`the record is too large: ${bytes.length} bytes, the limit is ${maxRecordBytes}`)
  }
  const { type, body, signer, sig } = decodeValidated(envelope, bytes)
  const cid = CID.createV1(dagCbor.code, Digest.create(0x12, sha256(bytes)))
  return { type, body: validated(bodies[type], body), signer, sig, cid, bytes } as LedgerRecord
}

/** Decodes and verifies a record. Throws DecodeError with the reason if it is invalid. */
export async function verifyRecord (bytes: Uint8Array, { clusterName, payer }: Community): Promise<LedgerRecord> {
  const record = readRecord(bytes)
  const { type, body, signer, sig } = record
  // Require the canonical encoding, so that no one can create a second version of a record by re-encoding it.
  if (!equals(dagCbor.encode({ type, body, signer, sig }), bytes)) {
    throw new DecodeError('the record is not in canonical DAG-CBOR encoding')
  }
  if (
    ['policy', 'admission', 'rejection', 'removal', 'close', ...Object.keys(statementBodies)].includes(type)
    && signer !== payer
  ) {
    throw new DecodeError(`only the payer may sign a record of type ${type}`)
  }
  if ((record.type === 'claim' || record.type === 'leave') && record.body.peer !== signer) {
    throw new DecodeError(`a ${type === 'claim' ? type : 'request to leave'} must be signed by the peer that it names`)
  }
  if (!await isSigned(signer, signedBytes(clusterName, type, body), sig)) {
    throw new DecodeError('invalid signature')
  }
  return record
}

/** Verifies a signature. Only Ed25519 is accepted: the peer ID embeds the key, and signatures are not malleable. */
async function isSigned (signer: string, bytes: Uint8Array, sig: Uint8Array): Promise<boolean> {
  try {
    const peer = peerIdFromString(signer)
    return peer.type === 'Ed25519' && await peer.publicKey.verify(bytes, sig)
  } catch {
    return false
  }
}

/**
 * Returns the subject of a record, such as its epoch, peer or CID. A signer should sign only one record per type and
 * subject.
 */
export function subjectOf ({ type, body }: LedgerRecord): string {
  if (type === 'policy') return String(body.version)
  if (type === 'claim' || type === 'admission' || type === 'rejection' || type === 'leave' || type === 'removal') {
    return `${body.peer}/${body.seq}`
  }
  if (type === 'vouch') return body.peer
  if (type === 'statement' || type === 'payment') return String(body.number)
  if (type === 'withholding') return String(body.seq)
  return type === 'slice' ? body.cid : String(body.epoch)
}

/**
 * Returns a record's ledger key. The key includes the record's CID, so that conflicting records do not overwrite each
 * other and remain as evidence.
 */
export const keyOf = (record: LedgerRecord): string =>
  `/${record.type}/${subjectOf(record)}/${record.signer}/${record.cid.toString()}`

export const ofType = <T extends RecordType>(
  records: readonly LedgerRecord[],
  type: T
): ReadonlyArray<LedgerRecord<T>> =>
  records.filter((record) => record.type === type) as unknown as ReadonlyArray<LedgerRecord<T>>
