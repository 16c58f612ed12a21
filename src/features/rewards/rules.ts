/**
 * Versions of the ledger's rules. Peers of release 0.2.0 know only version 1, and reject any record with an unknown type
 * or key. The payer therefore opts in to version 2 with the policy key `rules`, and no peer signs a newer kind of record
 * before that.
 */
import { RewardsError } from './errors.ts'

export const latestRules = 2

export interface Versioned {
  /** Absent in version 1. */
  readonly rules?: typeof latestRules
}

/** The record types of version 1, with the keys of their bodies. Everything else needs version 2. */
const version1: Readonly<Record<string, string | undefined>> = {
  policy: 'unit rateMicroPerTiB poolMicro adapter auditors auditorsPerOperator closes unpaid copies missFactor '
    + 'operatorMaxBytes minAgeSeconds sliceMinBytes deadlineMs retryAfterMs closeAfterMs start slots slotSeconds '
    + 'version fromEpoch',
  claim: 'peer operator seq',
  vouch: 'peer operator',
  admission: 'peer operator seq fromEpoch',
  day: 'epoch slots rows findings',
  close: 'epoch policy claims days reportSha256',
  check: 'epoch close differs',
  slice: 'cid root pieces bytes'
}

export const hasLatestRules = (policy: Versioned | undefined): boolean => policy?.rules === latestRules

/** Throws RewardsError unless the payer has opted in to version 2. `feature` is the subject of the message. */
export function requireLatestRules (policy: Versioned | undefined, feature: string): void {
  if (hasLatestRules(policy)) return
  throw new RewardsError(
    `${feature} needs version ${latestRules} of the ledger rules, which pinswarm 0.2.0 cannot read. Upgrade the auditors and the members, and then add "rules": ${latestRules} to the payer's rewards.json`
  )
}

/** Throws RewardsError if the policy's rules version does not allow a record of this type with these keys. */
export function checkRules (policy: Versioned | undefined, type: string, body: object): void {
  const known = version1[type]?.split(' ')
  if (known === undefined) return requireLatestRules(policy, `a record of type ${type}`)
  const added = Object.keys(body).find((key) => !known.includes(key))
  if (added !== undefined) requireLatestRules(policy, `the key ${added}`)
}
