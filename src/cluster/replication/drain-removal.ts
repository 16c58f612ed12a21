/** Removes a peer without losing content: refuses an unsafe removal, and drains the peer after a safe one. */
import type { PeerId } from '@libp2p/interface'
import { type AbortOptions, errorText } from '../../component.ts'
import type { RemoveOptions } from '../cluster.ts'
import type { PeerContext } from '../components.ts'
import type { Members } from '../members/members.ts'
import type { DrainState } from './drain-records.ts'
import { DrainSurvey } from './drain-survey.ts'

export interface DrainRemovalComponents extends PeerContext {
  readonly membership: Pick<Members, 'all' | 'left'>
  /** Returns true if the cluster repairs pins. */
  readonly repairs: () => boolean
  readonly draining: () => ReadonlySet<string>
  /** Writes a drain record, and sends it to the other servers. */
  readonly record: (peer: PeerId, state: DrainState) => Promise<void>
}

/** Thrown if a request is valid, but the state of the cluster does not allow it. The message gives the remedy. */
export class DrainRefusedError extends Error {
  override name = 'DrainRefusedError'
}

/** The number of pins that a refusal names. */
const maxNamed = 3
export const enableRepair = 'run "ipfs-cluster-service replication enable"'

async function firstCids (pins: AsyncIterable<{ readonly cid: string }>): Promise<string> {
  const cids: string[] = []
  for await (const { cid } of pins) {
    if (cids.length === maxNamed) return `${cids.join(', ')} and more pins`
    cids.push(cid)
  }
  return cids.join(', ')
}

/** Rejects if the peer is running and holds the last replica of a pin. */
export async function requireOtherReplicas (
  components: DrainRemovalComponents,
  peer: PeerId,
  options: AbortOptions,
  survey = new DrainSurvey(components, peer, options)
): Promise<void> {
  if (!await survey.isRunning()) return
  const last = await firstCids(survey.lastReplicas())
  if (last === '') return
  const id = peer.toString()
  const remedy = components.repairs()
    ? `Run "peers drain --wait ${id}" first`
    : `Replicate these pins to other peers first: ${enableRepair}, and then run "peers drain --wait ${id}"`
  throw new DrainRefusedError(
    `peer ${id} holds the last replica of ${last}. ${remedy}. To remove the peer and lose this content, use "peers rm --force"`
  )
}

/** Runs the checks, then `remove`, and then writes the drain record that the pins of the removed peer need. */
export async function removeSafely (
  components: DrainRemovalComponents,
  peer: PeerId,
  { force = false, ...options }: RemoveOptions,
  remove: () => Promise<void>
): Promise<void> {
  const { consensus, membership, record } = components
  const id = peer.toString()
  const repairs = components.repairs()
  const survey = new DrainSurvey(components, peer, options)
  const isRunning = await survey.isRunning()
  if (isRunning && !force) {
    const allocated = repairs ? await firstCids(survey.allocated()) : ''
    if (allocated !== '') {
      throw new DrainRefusedError(
        `peer ${id} is running and still holds ${allocated}. Run "peers drain --wait ${id}" first. To remove the peer now, at the risk of losing content, use "peers rm --force"`
      )
    }
    await requireOtherReplicas(components, peer, options, survey)
  }
  if (consensus.name === 'crdt') {
    const member = membership.all().find((each) => each.id.equals(peer))
    // A peer is a member of a CRDT cluster for as long as it runs. Until it stops, the record keeps pins away from it.
    if (isRunning && repairs) return await record(peer, 'leaving')
    // An earlier removal, at a time without repair, has left its pins in place.
    if (member === undefined && repairs && await survey.anyAllocated() !== undefined) {
      return await record(peer, 'removed')
    }
    if (!isRunning && member?.state === 'present') await membership.left(peer, options)
  }
  await remove()
  await afterRemoval(components, peer)
}

/** Drains a removed peer if pins still name it, and otherwise ends its drain. Never rejects. */
export async function afterRemoval (components: DrainRemovalComponents, peer: PeerId): Promise<void> {
  const { repairs, draining, record, log } = components
  try {
    const isHolder = repairs() && await new DrainSurvey(components, peer, {}).anyAllocated() !== undefined
    if (isHolder || draining().has(peer.toString())) await record(peer, isHolder ? 'removed' : 'ended')
  } catch (error) {
    log.warn(
      `failed to drain the removed peer ${peer.toString()}, so repair waits for the grace period:`,
      errorText(error)
    )
  }
}
