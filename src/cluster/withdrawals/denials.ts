/**
 * The content that an admin has denied for the whole cluster. A denial is a record among the withdrawals, with the target
 * `denied:HASH,HASH REASON`. That is neither a CID nor a name, so no share lifts it.
 */
import type { CID } from 'multiformats/cid'
import { aliasesOf } from '../../content/ipfs/dag/plain-file.ts'
import type { Block } from '../../model/blocks/connector.ts'
import { denialHashOf, DeniedError } from '../../model/blocks/denial.ts'
import { denialPrefix, type WithdrawalRecord } from '../../model/pin/withdrawal.ts'
import type { WithdrawalSet } from './withdrawal-set.ts'

type Records = Pick<WithdrawalSet, 'denials'>

export interface Denial {
  readonly target: string
  /** The hash of the CID, and those of the other CIDs of the same file. */
  readonly hashes: readonly string[]
  readonly reason: string
  /** The Unix time in ms, by the clock of the server that made the denial. */
  readonly deniedAt: number
}

export const denialTarget = (hashes: readonly string[], reason: string): string =>
  `${denialPrefix}${hashes.join(',')} ${reason}`

export function denialOf ({ target, number }: WithdrawalRecord): Denial {
  const [, hashes = '', reason = ''] = /^(\S*) ?(.*)$/s.exec(target.slice(denialPrefix.length)) ?? []
  return { target, hashes: hashes.split(','), reason, deniedAt: number }
}

const indexes = new WeakMap<readonly WithdrawalRecord[], ReadonlyMap<string, Denial>>()

/** Returns the denials by hash. It returns the same map until they change. */
export function denialsIn (records: Records): ReadonlyMap<string, Denial> {
  const all = records.denials()
  const index = indexes.get(all)
    ?? new Map(all.map(denialOf).flatMap((denial) => denial.hashes.map((hash) => [hash, denial] as const)))
  indexes.set(all, index)
  return index
}

/** Throws DeniedError if a CID is denied. With its block, the same file with other attributes is recognized too. */
export function refuseDenied (records: Records, content: Block | { readonly cid: CID }, path?: string): void {
  const denials = denialsIn(records)
  if (denials.size === 0) return
  for (const cid of 'bytes' in content ? aliasesOf(content) : [content.cid]) {
    const denial = denials.get(denialHashOf(cid))
    if (denial !== undefined) throw new DeniedError(content.cid, denial.reason, path)
  }
}
