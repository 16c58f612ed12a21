/**
 * The suspension of a customer's account. It is a record among the withdrawals, whose target is neither a CID nor a
 * name. It therefore voids no share mark, and no share lifts it.
 */
import { ownerOfName, versionPrefix } from '../../content/versions/syntax.ts'
import type { WithdrawalSet } from './withdrawal-set.ts'

type Records = Pick<WithdrawalSet, 'get'>

const prefix = 'suspended:'

export const suspensionOf = (owner: string): string => prefix + owner

/** Returns the customer whom a target concerns, if it is that of a suspension. */
export const ownerOfSuspension = (target: string): string | undefined =>
  target.startsWith(prefix) ? target.slice(prefix.length) : undefined

export const isSuspended = (records: Records, owner: string | undefined): boolean =>
  owner !== undefined && records.get(suspensionOf(owner))?.isWithdrawn === true

/** Returns the customer who has a pin as a version of one of their names. */
export const ownerOfPin = ({ name }: { readonly name: string }): string | undefined =>
  name.startsWith(versionPrefix) ? ownerOfName(name.slice(versionPrefix.length)) : undefined
