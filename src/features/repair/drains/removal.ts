/** Removes a peer without losing content: refuses an unsafe removal, and drains the peer after a safe one. */
import type { PeerId } from '@libp2p/interface'
import { CID } from 'multiformats/cid'
import { raceSignal } from '../../../base/async/signals.ts'
import { type AbortOptions, errorText } from '../../../base/component.ts'
import type { ErrorCode } from '../../../base/error-codes.ts'
import { hasChangesOf } from '../../../cluster/members/known-changes.ts'
import type { Members } from '../../../cluster/members/members.ts'
import type { Reachability } from '../../../cluster/members/reachability.ts'
import type { RemoveOptions } from '../../../cluster/types.ts'
import { withoutVersionPrefix } from '../../../content/versions/syntax.ts'
import { enableRepairCommand } from '../problems.ts'
import type { DrainEvidence } from './evidence.ts'
import type { DrainState } from './records.ts'
import type { BlockedPin } from './status.ts'
import { DrainSurvey, type SurveyComponents } from './survey.ts'

export interface DrainRemovalComponents extends SurveyComponents {
  readonly membership: Pick<Members, 'all' | 'isClockReliable'>
  readonly reachability: Pick<Reachability, 'left'>
  readonly evidenceFor: (peer: PeerId) => DrainEvidence
  /** Returns true if this peer still lacks changes of the pinset that other servers have applied. */
  readonly lacksChanges: () => Promise<boolean>
  /** Returns true if the cluster repairs pins. */
  readonly repairs: () => boolean
  readonly draining: () => ReadonlySet<string>
  /** Writes a drain record, and sends it to the other servers. */
  readonly record: (peer: PeerId, state: DrainState) => Promise<void>
}

/** Thrown if a request is valid, but the state of the cluster does not allow it. The message gives the remedy. */
export class DrainRefusedError extends Error {
  override name = 'DrainRefusedError'
  readonly errorCode?: ErrorCode = 'drain_refused'
}

/** The number of pins that a refusal names. */
const maxNamed = 3
/**
 * The maximum number of rounds in which other servers hash their copies before a removal. Pins that are added during a
 * round need another round.
 */
const maxRounds = 5
export const enableRepair = `run "${enableRepairCommand}"`

/** Lists the first few pins by their names, or by their CIDs if they have none. */
export async function firstTitles (
  { consensus: { log: { pinset } } }: Pick<SurveyComponents, 'consensus'>,
  pins: AsyncIterable<Pick<BlockedPin, 'cid'>> | readonly BlockedPin[]
): Promise<string> {
  const titles = new Set<string>()
  for await (const { cid } of pins) {
    if (titles.size === maxNamed) return `${[...titles].join(', ')} and more files`
    const { name = '' } = await pinset.get(CID.parse(cid)) ?? {}
    titles.add(name === '' ? cid : `${JSON.stringify(withoutVersionPrefix(name))} (${cid})`)
  }
  return [...titles].join(', ')
}

/**
 * Asks other servers to hash their copies of the peer's pins. Returns a few of the pins that have no other intact copy.
 */
async function lastAfterChecks (
  components: DrainRemovalComponents,
  peer: PeerId,
  options: AbortOptions
): Promise<readonly BlockedPin[]> {
  const evidence = components.evidenceFor(peer)
  for (let round = 1;; round++) {
    const survey = new DrainSurvey(components, peer, options)
    const last: BlockedPin[] = []
    let isUnhashed = false
    for await (const pin of survey.lastReplicas(new Set(), evidence)) {
      if (pin.code === 'not_hashed' && round <= maxRounds) isUnhashed = true
      else if (last.push(pin) > maxNamed) break
    }
    evidence.statusOnly = survey.statusOnly
    if (last.length > 0 || !isUnhashed) return last
    await raceSignal(evidence.collect(new Set()), options.signal)
  }
}

/** The error for a removal that would rely on an incomplete pinset. */
const unknownPins = (peer: PeerId): DrainRefusedError =>
  new DrainRefusedError(
    `machine ${peer.toString()} may hold files that this machine does not know yet. Try again when "health sync" shows no missing changes`
  )

/**
 * Rejects if the peer is running and holds the last replica of a pin. With `byStatus`, the statuses that other holders
 * report are trusted, and their blocks are not checked.
 */
export async function requireOtherReplicas (
  components: DrainRemovalComponents,
  peer: PeerId,
  options: AbortOptions,
  byStatus = false
): Promise<void> {
  const survey = new DrainSurvey(components, peer, options)
  if (!await survey.isRunning()) return
  if (await components.lacksChanges()) throw unknownPins(peer)
  await refuseIfAny(
    components,
    peer,
    byStatus ? survey.lastReplicas() : await lastAfterChecks(components, peer, options)
  )
}

/** Rejects unless `lastReplicas` is empty. */
async function refuseIfAny (
  components: DrainRemovalComponents,
  peer: PeerId,
  lastReplicas: AsyncIterable<BlockedPin> | readonly BlockedPin[]
): Promise<void> {
  const last = await firstTitles(components, lastReplicas)
  if (last === '') return
  const id = peer.toString()
  const remedy = components.repairs()
    ? `Run "pinswarm peers drain --wait ${id}" first`
    : `Replicate these files to other machines first: ${enableRepair}, and then run "pinswarm peers drain --wait ${id}"`
  throw new DrainRefusedError(
    `machine ${id} holds the last copy of ${last}. ${remedy}. To remove the machine and lose this content, use "pinswarm peers rm --force ${id}"`
  )
}

/** Runs the checks, then `remove`, and then writes the drain record that the pins of the removed peer need. */
export async function removeSafely (
  components: DrainRemovalComponents,
  peer: PeerId,
  { force = false, ...options }: RemoveOptions,
  remove: () => Promise<void>
): Promise<void> {
  const { consensus, membership, reachability, record } = components
  const id = peer.toString()
  const repairs = components.repairs()
  const survey = new DrainSurvey(components, peer, options)
  const isRunning = await survey.isRunning()
  if (isRunning && !force) {
    if (!await hasChangesOf(components, peer, options) || await components.lacksChanges()) throw unknownPins(peer)
    const allocated = repairs ? await firstTitles(components, survey.allocated()) : ''
    if (allocated !== '') {
      throw new DrainRefusedError(
        `machine ${id} is running and still holds ${allocated}. Run "pinswarm peers drain --wait ${id}" first. To remove the machine now, at the risk of losing content, use "pinswarm peers rm --force ${id}"`
      )
    }
    await refuseIfAny(components, peer, await lastAfterChecks(components, peer, options))
  }
  if (consensus.name === 'crdt') {
    const member = membership.all().find((each) => each.id.equals(peer))
    // A peer is a member of a CRDT cluster for as long as it runs. Until it stops, the record keeps pins away from it.
    if (isRunning && repairs) return await record(peer, 'leaving')
    // An earlier removal, at a time without repair, has left its pins in place.
    if (member === undefined && repairs && await survey.anyAllocated() !== undefined) {
      return await record(peer, 'removed')
    }
    if (!isRunning && member?.state === 'present') await reachability.left(peer, options)
  }
  await remove()
  await afterRemoval(components, peer)
}

/** Tells the other servers of a removal, and drains the peer if pins are still allocated to it. Never rejects. */
export async function afterRemoval (components: DrainRemovalComponents, peer: PeerId): Promise<void> {
  const { repairs, draining, record, log, consensus } = components
  try {
    const isHolder = repairs() && await new DrainSurvey(components, peer, {}).anyAllocated() !== undefined
    if (isHolder) await record(peer, 'removed')
    // Only CRDT needs a `gone` record. With Raft, the other servers learn of the removal from the log.
    else if (consensus.name === 'crdt' && !components.options.followerMode) await record(peer, 'gone')
    else if (draining().has(peer.toString())) await record(peer, 'ended')
  } catch (error) {
    log.warn(
      `failed to drain the removed peer ${peer.toString()}, so repair waits for the grace period:`,
      errorText(error)
    )
  }
}
