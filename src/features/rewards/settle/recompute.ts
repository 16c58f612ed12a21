/** Compares the epoch figures that a peer reports with those recomputed from the signed records. */
import canonicalize from 'canonicalize'
import { RewardsError } from '../errors.ts'
import type { EpochJson, RecordsJson } from '../views.ts'
import { linesOf } from './lines.ts'
import { verifyBundle } from './outcome.ts'

/**
 * Recomputes an epoch from its records and compares the result with `shown`. Rejects with a description of the
 * difference if they do not match.
 */
export async function recomputeShown (shown: EpochJson, records: RecordsJson): Promise<void> {
  const { close: { body }, report, state, remarks } = await verifyBundle(records)
  if (report === undefined) throw new RewardsError(remarks.join(' '))
  if (shown.state === 'agreed' && state !== 'agreed') throw new RewardsError('the epoch has too few signatures')
  const expected = [body.epoch, body.reportSha256, report.policy.unit, linesOf(report)]
  if (canonicalize([shown.epoch, shown.reportSha256, shown.unit, shown.lines]) !== canonicalize(expected)) {
    throw new RewardsError('the values that the machine reports do not match the signed records')
  }
}
