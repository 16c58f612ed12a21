/**
 * The report of an epoch (reward period), which holds its inputs and the resulting pay. Every peer serializes it
 * identically.
 */
import canonicalize from 'canonicalize'
import { ascending } from '../amounts.ts'
import type { Finding, LedgerRecord } from '../ledger/records.ts'
import type { Policy } from '../policy.ts'
import { settle, type Settlement, sha256Hex } from './settlement.ts'

export type Row = {
  readonly byteSlots: string,
  readonly asked: number,
  readonly missed: number,
  readonly late: number,
  readonly absent: number
}

export type Report = Settlement & {
  readonly cluster: string,
  readonly epoch: number,
  readonly policy: Policy,
  readonly claims: ReadonlyArray<{ readonly peer: string, readonly operator: string }>,
  readonly days: ReadonlyArray<{
    readonly auditor: string,
    readonly slots: number,
    readonly rows: Readonly<Record<string, Row>>,
    readonly findings: readonly Finding[]
  }>
}

export interface Inputs {
  readonly policy: LedgerRecord<'policy'>
  readonly claims: ReadonlyArray<LedgerRecord<'admission'>>
  readonly days: ReadonlyArray<LedgerRecord<'day'>>
}

export function makeReport (cluster: string, epoch: number, { policy, claims, days }: Inputs): Report {
  const input = {
    epoch,
    policy: policy.body,
    claims: claims.map(({ body: { peer, operator } }) => ({ peer, operator })).sort((one, other) =>
      ascending(one.peer, other.peer)
    ),
    days: days.map(({ signer, body: { slots, rows, findings } }) => ({
      auditor: signer,
      slots,
      findings,
      rows: Object.fromEntries(
        Object.entries(rows).map(([peer, [byteSlots, asked, missed, late, absent]]) => [
          peer,
          { byteSlots: String(byteSlots), asked, missed, late, absent }
        ])
      )
    })).sort((one, other) => ascending(one.auditor, other.auditor))
  }
  return { cluster, ...input, ...settle(input) }
}

/** Serializes a report as canonical JSON (RFC 8785). */
export const reportText = (report: Report): string => canonicalize(report) ?? ''

export const reportHash = (report: Report): string => sha256Hex(reportText(report))
