/** Computes each operator's pay from the audit results. Pure bigint arithmetic; every division rounds down. */
import { sha256 } from '@noble/hashes/sha2.js'
import { toHex } from 'multiformats/bytes'
import { apportion, ascending, micro, sum } from '../amounts.ts'

type Big = bigint | number | string

export interface SettlementInput {
  readonly epoch: number
  readonly policy: {
    readonly slots: number,
    readonly auditors: readonly string[],
    readonly auditorsPerOperator: number,
    readonly missFactor: number,
    readonly operatorMaxBytes: Big,
    readonly rateMicroPerTiB: Big,
    readonly poolMicro: Big
  }
  readonly claims: ReadonlyArray<{ readonly peer: string, readonly operator: string }>
  readonly days: readonly Day[]
}

interface Day {
  readonly auditor: string
  readonly slots: number
  readonly rows: Readonly<
    Record<string, { readonly byteSlots: Big, readonly asked: number, readonly missed: number } | undefined>
  >
}

/** The result of settling an epoch. Integers are decimal strings. */
export type Settlement = {
  readonly peers: Readonly<Record<string, { readonly values: readonly string[], readonly value: string }>>,
  readonly operators: Readonly<
    Record<
      string,
      {
        readonly auditors: readonly string[],
        readonly value: string,
        readonly dueMicro: string,
        readonly amountMicro: string
      }
    >
  >,
  readonly unspentMicro: string
}

export const sha256Hex = (text: string): string => toHex(sha256(new TextEncoder().encode(text)))

/** Groups peers by operator, with each list sorted. */
export const peersByOperator = (claims: SettlementInput['claims']): ReadonlyMap<string, readonly string[]> =>
  new Map(
    Array.from(
      Map.groupBy(claims, ({ operator }) => operator),
      ([operator, own]) => [operator, own.map(({ peer }) => peer).sort()]
    )
  )

/**
 * Selects the auditors for an operator. The selection is based on a hash, so that operators cannot choose their
 * auditors. An operator never audits itself.
 */
export const auditorsOf = (
  policy: SettlementInput['policy'],
  epoch: number,
  operator: string,
  peers: readonly string[]
): readonly string[] =>
  [...new Set(policy.auditors)].filter((auditor) => !peers.includes(auditor))
    .map((auditor) => ({ auditor, lot: sha256Hex(`${epoch}/${operator}/${auditor}`) }))
    .sort((one, other) => ascending(one.lot, other.lot))
    .slice(0, policy.auditorsPerOperator).map(({ auditor }) => auditor)

/**
 * Returns true if an auditor's epoch summary counts towards pay. The auditor must have been active in at least half of
 * the slots, so that its sample is large enough.
 */
export const isUsable = (day: Pick<Day, 'slots'>, policy: Pick<Day, 'slots'>): boolean => 2 * day.slots >= policy.slots

export function valueOf (
  { slots, missFactor }: Pick<SettlementInput['policy'], 'slots' | 'missFactor'>,
  day: Day,
  peer: string
): bigint {
  const { byteSlots, asked, missed } = day.rows[peer] ?? { byteSlots: 0, asked: 0, missed: 0 }
  const full = BigInt(byteSlots) * BigInt(slots) / BigInt(day.slots)
  const kept = micro - BigInt(missFactor) * (asked === 0 ? 0n : BigInt(missed) * micro / BigInt(asked))
  return kept > 0n ? full * kept / micro : 0n
}

export function settle ({ epoch, policy, claims, days }: SettlementInput): Settlement {
  const usable = days.filter((day) => isUsable(day, policy))
  const maxValue = BigInt(policy.operatorMaxBytes) * BigInt(policy.slots)
  const operators = Array.from(peersByOperator(claims), ([operator, own]) => {
    const auditors = auditorsOf(policy, epoch, operator, own)
    const peers = own.map((peer) => {
      const values = usable.filter(({ auditor }) => auditors.includes(auditor)).map((day) => valueOf(policy, day, peer))
        .sort(ascending)
      return { peer, values, value: values[(values.length - 1) >> 1] ?? 0n }
    })
    const total = sum(peers.map(({ value }) => value))
    const value = total < maxValue ? total : maxValue
    return {
      operator,
      auditors,
      peers,
      value,
      due: value * BigInt(policy.rateMicroPerTiB) / (BigInt(policy.slots) << 40n)
    }
  })
  const pool = BigInt(policy.poolMicro)
  const dues = new Map(operators.map(({ operator, due }) => [operator, due]))
  const amounts = sum(dues.values()) <= pool ? dues : apportion(pool, dues)
  return {
    peers: Object.fromEntries(
      operators.flatMap(({ peers }) => peers).map((
        { peer, values, value }
      ) => [peer, { values: values.map(String), value: String(value) }])
    ),
    operators: Object.fromEntries(operators.map(({ operator, auditors, value, due }) => [
      operator,
      { auditors, value: String(value), dueMicro: String(due), amountMicro: String(amounts.get(operator)) }
    ])),
    unspentMicro: String(pool - sum(amounts.values()))
  }
}
