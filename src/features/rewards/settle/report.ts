/**
 * The report of an epoch (reward period), which holds its inputs and the resulting pay. Every peer serializes it
 * identically.
 */
import canonicalize from 'canonicalize'
import { ascending } from '../amounts.ts'
import type { Body, Finding, LedgerRecord } from '../ledger/records.ts'
import type { Policy } from '../policy.ts'
import { settle, type Settlement, sha256Hex } from './settlement.ts'

export type Row = {
  readonly byteSlots: string,
  readonly asked: number,
  readonly missed: number,
  readonly late: number,
  readonly absent: number,
  /** Absent with version 1 of the rules. It does not affect pay. */
  readonly held?: { readonly bytes: number, readonly isShared: boolean, readonly isDuplicate: boolean }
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

function rowOf (
  [byteSlots, asked, missed, late, absent]: Body<'day'>['rows'][string],
  held: readonly [number, boolean, boolean] | undefined
): Row {
  const row = { byteSlots: String(byteSlots), asked, missed, late, absent }
  return held === undefined ? row : { ...row, held: { bytes: held[0], isShared: held[1], isDuplicate: held[2] } }
}

export function makeReport (cluster: string, epoch: number, { policy, claims, days }: Inputs): Report {
  const input = {
    epoch,
    policy: policy.body,
    claims: claims.map(({ body: { peer, operator } }) => ({ peer, operator })).sort((one, other) =>
      ascending(one.peer, other.peer)
    ),
    days: days.map(({ signer, body: { slots, rows, findings, held = [] } }) => ({
      auditor: signer,
      slots,
      findings,
      rows: Object.fromEntries(
        Object.entries(rows).sort(([one], [other]) => ascending(one, other)).map((
          [peer, row],
          index
        ) => [peer, rowOf(row, held[index])])
      )
    })).sort((one, other) => ascending(one.auditor, other.auditor))
  }
  return { cluster, ...input, ...settle(input) }
}

/** Serializes a report as canonical JSON (RFC 8785). */
export const reportText = (report: Report): string => canonicalize(report) ?? ''

export const reportHash = (report: Report): string => sha256Hex(reportText(report))
