/** The record that ends the public link of a CID or a name, whatever share marks the pinset has. */
import { type Described, shareKey } from './sharing.ts'
import { belongsToName, recordKey } from './versions.ts'

export interface WithdrawalRecord {
  /** The CID of a pin, or the pin name of the versions of a name. */
  readonly target: string
  readonly number: number
  /** False if a later share has lifted the withdrawal. */
  readonly isWithdrawn: boolean
}

/** The start of a target that denies content, instead of naming a pin. */
export const denialPrefix = 'denied:'

/** The maximum length of a target, in UTF-16 code units. */
export const maxTargetLength = 1024

export const isValidRecord = ({ target, number }: WithdrawalRecord): boolean =>
  target !== '' && target.length <= maxTargetLength && target.isWellFormed() && Number.isSafeInteger(number)
  && number >= 0

/** Returns true if `record` replaces `known`. The higher number wins, and a withdrawal wins a tie. */
export const supersedes = (record: WithdrawalRecord, known: WithdrawalRecord | undefined): boolean =>
  known === undefined || (record.number - known.number || Number(record.isWithdrawn) - Number(known.isWithdrawn)) > 0

/** Returns the pin name of a version, and undefined for any other pin. */
export const nameTargetOf = (pin: Described & { readonly name: string }): string | undefined =>
  belongsToName(pin) && pin.metadata?.[recordKey] !== undefined ? pin.name : undefined

/** Returns the targets whose withdrawal voids the share mark of a pin, or none if it has no mark. */
export const targetsOf = (pin: Described & { readonly name: string }): readonly string[] =>
  pin.metadata?.[shareKey] === undefined ? [] : [pin.cid.toString(), nameTargetOf(pin) ?? []].flat()
