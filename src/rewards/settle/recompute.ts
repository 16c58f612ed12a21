/** Compares what a peer shows of an epoch with what its signed records give. */
import canonicalize from 'canonicalize'
import { RewardsError } from '../errors.ts'
import type { EpochJson, RecordsJson } from '../views.ts'
import { linesOf } from './lines.ts'
import { verifyBundle } from './outcome.ts'

/** Rejects with what differs. */
export async function recomputeShown (shown: EpochJson, records: RecordsJson): Promise<void> {
  const { close: { body }, report, state, remarks } = await verifyBundle(records)
  if (report === undefined) throw new RewardsError(remarks.join(' '))
  if (shown.state === 'agreed' && state !== 'agreed') throw new RewardsError('too few have signed it')
  const right = [body.epoch, body.reportSha256, report.policy.unit, linesOf(report)]
  if (canonicalize([shown.epoch, shown.reportSha256, shown.unit, shown.lines]) !== canonicalize(right)) {
    throw new RewardsError('the peer shows other figures than the records give')
  }
}
