/** Recomputes a closed epoch from its records. Used by peers, `ctl` and the dashboard. */
import { base64pad } from 'multiformats/bases/base64'
import type { CID } from 'multiformats/cid'
import { ascending } from '../amounts.ts'
import { RewardsError } from '../errors.ts'
import { type Community, type LedgerRecord, ofType, type RecordType, verifyRecord } from '../ledger/records.ts'
import type { EpochState, RecordsJson } from '../views.ts'
import { type Inputs, makeReport, type Report, reportHash } from './report.ts'
import { isUsable } from './settlement.ts'

export interface Outcome {
  readonly close: LedgerRecord<'close'>
  readonly state: EpochState
  /** The recomputed report. Present only if its hash matches the hash in the payer's Close record. */
  readonly report: Report | undefined
  /** The peers that signed this result: the payer, and the auditors that agree with it. */
  readonly signers: readonly string[]
  /** Problems and notices about the epoch. */
  readonly remarks: readonly string[]
}

/**
 * Returns the records that a Close record (the payer's result for an epoch) references, or undefined if any is missing.
 */
function inputsOf ({ body }: LedgerRecord<'close'>, records: readonly LedgerRecord[]): Inputs | undefined {
  const find = <T extends RecordType>(type: T, cids: readonly CID[]): ReadonlyArray<LedgerRecord<T>> => {
    const byCid = new Map(ofType(records, type).map((record) => [record.cid.toString(), record]))
    return cids.map((cid) => byCid.get(cid.toString())).filter((record) => record !== undefined)
  }
  const [[policy], claims, days] = [
    find('policy', [body.policy]),
    find('admission', body.claims),
    find('day', body.days)
  ]
  return policy !== undefined && claims.length === body.claims.length && days.length === body.days.length
    ? { policy, claims, days }
    : undefined
}

function inconsistencyOf (epoch: number, { policy, claims, days }: Inputs): string | undefined {
  if ([policy, ...claims].some(({ body }) => body.fromEpoch > epoch)) {
    return 'The result uses a record that takes effect in a later epoch.'
  }
  if (new Set(claims.map(({ body }) => body.peer)).size < claims.length) return 'The result lists a peer twice.'
  if (new Set(days.map(({ signer }) => signer)).size < days.length) {
    return 'The result uses two audit summaries of one auditor.'
  }
  return days.every(({ signer, body }) => body.epoch === epoch && policy.body.auditors.includes(signer))
    ? undefined
    : 'The result uses an audit summary from another epoch, or from a peer that is not an auditor.'
}

export function judgeClose (
  { clusterName, payer }: Community,
  close: LedgerRecord<'close'>,
  records: readonly LedgerRecord[]
): Outcome {
  const { epoch, reportSha256 } = close.body
  const without = (state: EpochState, remark: string): Outcome => ({
    close,
    state,
    report: undefined,
    signers: [payer],
    remarks: [remark]
  })
  const inputs = inputsOf(close, records)
  if (inputs === undefined) {
    return without('incomplete', 'Some records that the epoch result references have not been received yet.')
  }
  const inconsistency = inconsistencyOf(epoch, inputs)
  if (inconsistency !== undefined) return without('wrong', inconsistency)
  const report = makeReport(clusterName, epoch, inputs)
  const hash = reportHash(report)
  if (hash !== reportSha256) {
    return without('wrong', `Recomputing the report gives the hash ${hash}, not ${reportSha256}.`)
  }
  const { auditors, closes } = report.policy
  const checks = ofType(records, 'check').filter(({ signer, body }) =>
    auditors.includes(signer) && body.close.equals(close.cid)
  )
  const signers = [
    ...new Set([payer, ...checks.filter(({ body }) => body.differs === '').map(({ signer }) => signer).sort()])
  ]
  const remarks = [
    ...auditors.flatMap((auditor) => remarksOn(auditor, report, records)),
    ...checks.filter(({ body }) => body.differs !== '').map(({ signer, body }) =>
      `${signer} refused to sign: ${body.differs}`
    ).sort()
  ]
  return { close, state: signers.length >= closes ? 'agreed' : 'unsigned', report, signers, remarks }
}

function remarksOn (
  auditor: string,
  { epoch, days, policy }: Report,
  records: readonly LedgerRecord[]
): readonly string[] {
  const written = ofType(records, 'day').filter(({ signer, body }) => signer === auditor && body.epoch === epoch)
  const named = days.find((day) => day.auditor === auditor)
  if (written.length === 0) return [`${auditor} wrote no audit summary.`]
  return [
    ...new Set(written.map(({ cid }) => cid.toString())).size > 1
      ? [`${auditor} signed conflicting audit summaries for this epoch.`]
      : [],
    ...named === undefined ? [`The audit summary of ${auditor} is not included.`] : [],
    ...named === undefined || isUsable(named, policy)
      ? []
      : [`${auditor} was active in only ${named.slots} of ${policy.slots} slots, so its audit summary does not count.`]
  ]
}

/**
 * Returns an epoch's outcome. The payer may have written a second result (Close record) because the first got too few
 * signatures. In that case, the one with enough signatures is used.
 */
export function judgeEpoch (
  community: Community,
  epoch: number,
  records: readonly LedgerRecord[]
): Outcome | undefined {
  const outcomes = ofType(records, 'close').filter(({ body }) => body.epoch === epoch)
    .sort((one, other) =>
      one.body.days.length - other.body.days.length || ascending(String(one.cid), String(other.cid))
    )
    .map((close) => judgeClose(community, close, records))
  const outcome = outcomes.find(({ state }) => state === 'agreed') ?? outcomes.at(-1)
  const isTwice = outcomes.some(({ close }) => !close.cid.equals(outcome?.close.cid))
  return outcome !== undefined && isTwice
    ? { ...outcome, remarks: [...outcome.remarks, 'The payer closed this epoch twice.'] }
    : outcome
}

export const bundleOf = (community: Community, epoch: number, records: readonly LedgerRecord[]): RecordsJson => ({
  ...community,
  epoch,
  records: records.map(({ bytes }) => base64pad.baseEncode(bytes))
})

/** Verifies every signature in a bundle and recomputes the epoch. Trusts only the payer's ID. */
export async function verifyBundle (bundle: RecordsJson): Promise<Outcome> {
  const records = await Promise.all(
    bundle.records.map(async (text) => await verifyRecord(base64pad.baseDecode(text), bundle))
  )
  const outcome = judgeEpoch(bundle, bundle.epoch, records)
  if (outcome === undefined) {
    throw new RewardsError(`the records contain no result (Close record) for epoch ${bundle.epoch}`)
  }
  return outcome
}
