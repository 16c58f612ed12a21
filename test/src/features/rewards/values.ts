/** Keys, content and signed epochs for rewards tests. */
import * as dagPb from '@ipld/dag-pb'
import { generateKeyPairFromSeed } from '@libp2p/crypto/keys'
import type { PrivateKey } from '@libp2p/interface'
import { peerIdFromPrivateKey } from '@libp2p/peer-id'
import { sha256 } from '@noble/hashes/sha2.js'
import { CID } from 'multiformats/cid'
import * as raw from 'multiformats/codecs/raw'
import * as Digest from 'multiformats/hashes/digest'
import { type Body, type RecordType, signRecord } from '../../../../src/features/rewards/ledger/records.ts'
import { readTerms, type Terms } from '../../../../src/features/rewards/policy.ts'
import { makeReport, reportHash } from '../../../../src/features/rewards/settle/report.ts'
import type { Block } from '../../../../src/model/blocks/connector.ts'

export const clusterName = 'community'
export const keyNamed = async (name: string): Promise<PrivateKey> =>
  await generateKeyPairFromSeed('Ed25519', sha256(new TextEncoder().encode(name)))
export const idOfKey = (key: PrivateKey): string => peerIdFromPrivateKey(key).toString()

export const blockOf = (bytes: Uint8Array, code: number = raw.code): Block => ({
  cid: CID.createV1(code, Digest.create(0x12, sha256(bytes))),
  bytes
})

export const leavesOf = (name: string, count = 100, size = 4096): readonly Block[] =>
  Array.from({ length: count }, (_, index) => blockOf(new TextEncoder().encode(''.padEnd(size, `${name} ${index} `))))

export interface Content {
  readonly root: Block
  readonly leaves: readonly Block[]
  /** Size on disk in bytes. */
  readonly size: number
}

/** Builds a root block that links the leaves. The leaf sizes that the root declares are multiplied by `times`. */
export function contentOf (leaves: readonly Block[], times = 1): Content {
  const root = blockOf(
    dagPb.encode({ Links: leaves.map(({ cid, bytes }) => ({ Hash: cid, Tsize: bytes.length * times })) }),
    dagPb.code
  )
  return { root, leaves, size: [root, ...new Set(leaves)].reduce((total, { bytes }) => total + bytes.length, 0) }
}

/** Builds the signed records of epoch 1, in which three auditors confirm that each peer stores one TiB. */
export async function signedEpoch (count: number, terms: Partial<Terms> = {}) {
  const keys = await Promise.all([keyNamed('payer'), keyNamed('second'), keyNamed('third')])
  const community = { clusterName, payer: idOfKey(keys[0]) }
  const sign = async <T extends RecordType>(type: T, body: Body<T>, key = keys[0]) =>
    await signRecord(key, clusterName, type, body)
  const given = {
    unit: 'EUR',
    rateMicroPerTiB: 80_000,
    poolMicro: 1e9,
    start: 0,
    auditors: keys.map(idOfKey),
    ...terms
  }
  const policy = await sign('policy', { ...readTerms(given, community.payer), version: 1, fromEpoch: 0 })
  const peers = await Promise.all(
    Array.from({ length: count }, async (_, index) => idOfKey(await keyNamed(`peer ${index}`)))
  )
  const claims = await Promise.all(
    peers.map(async (peer, index) =>
      await sign('admission', { peer, operator: `eth:0x${String(index).padStart(40, '0')}`, seq: 1, fromEpoch: 1 })
    )
  )
  const rows: Body<'day'>['rows'] = Object.fromEntries(peers.map((peer) => [peer, [32 * 2 ** 40, 32, 0, 0, 0]]))
  const day = { epoch: 1, slots: 32, rows, findings: [] }
  const days = await Promise.all(keys.map(async (key) => await sign('day', day, key)))
  const report = makeReport(clusterName, 1, { policy, claims, days })
  const close = await sign('close', {
    epoch: 1,
    policy: policy.cid,
    claims: claims.map(({ cid }) => cid),
    days: days.map(({ cid }) => cid),
    reportSha256: reportHash(report)
  })
  const checks = await Promise.all(
    keys.slice(1).map(async (key) => await sign('check', { epoch: 1, close: close.cid, differs: '' }, key))
  )
  return {
    keys,
    community,
    sign,
    policy,
    peers,
    claims,
    day,
    days,
    report,
    close,
    checks,
    records: [policy, ...claims, ...days, close, ...checks]
  }
}
