/** Decides how the allocations of one pin change. Pure. docs/contributors/replication.md gives the reasons. */
import { isUnderused, type Layout, place, preferring, type Site } from './placement.ts'
import type { BlockedReason } from './report.ts'

export type ReplicaState = 'healthy' | 'pending' | 'unreachable' | 'failed' | 'unverified'

export interface Replica {
  readonly peer: string
  readonly state: ReplicaState
  /** True if the holder has just responded to a status request for this pin. */
  readonly responded: boolean
  /** True if that response was `pinned`, with the current allocations and timestamp. */
  readonly confirmed: boolean
  /** True if the holder still has to pass an audit. */
  readonly unproven: boolean
  readonly outOfSpace: boolean
  readonly draining: boolean
  /** True if the holder has been down for a week. */
  readonly abandoned: boolean
}

export interface Factors {
  readonly min: number
  readonly max: number
}

export interface Policy {
  readonly mayRemove: boolean
  readonly rebalance: boolean
  /** Returns true if the peer was removed from this pin within the last day. */
  readonly wasRemoved: (peer: string) => boolean
  /** True if a peer that is not a holder has the content. @default false */
  readonly hasOtherSource?: boolean | undefined
  readonly random: () => number
}

export interface Change {
  readonly rule: 'remove' | 'trim' | 'repair' | 'rebalance'
  readonly allocations: readonly string[]
  /** The holder that is expected to be trimmed once the new replica is complete. */
  readonly replaces?: string | undefined
}

export type Decision =
  | Change
  | { readonly rule: 'blocked', readonly reason: BlockedReason }
  /** A change is due, but the peers that should receive it are at their transfer limit. */
  | { readonly rule: 'wait' }

interface Situation extends Factors, Policy {
  readonly replicas: readonly Replica[]
  readonly holders: readonly string[]
  /** The holders whose replicas can justify a removal. */
  readonly safe: readonly string[]
  readonly layout: Layout
}

/** Applies the first rule that matches. `replicas` has one entry per allocation. Undefined means nothing is due. */
export function plan (
  { min, max }: Factors,
  replicas: readonly Replica[],
  layout: Layout,
  policy: Policy
): Decision | undefined {
  if (min < 1 || max < min) return undefined
  const holders = replicas.map(({ peer }) => peer)
  const safe = replicas.filter(({ confirmed, draining, unproven }) => confirmed && !draining && !unproven)
    .map(({ peer }) => peer)
  const situation = { min, max, ...policy, replicas, holders, safe, layout }
  if (!policy.mayRemove) return repair(situation)
  return remove(situation) ?? trim(situation) ?? repair(situation) ?? balance(situation)
}

function remove ({ min, max, replicas, safe }: Situation): Change | undefined {
  if (safe.length < min) return undefined
  const kept = replicas.filter(({ state, draining, abandoned }) =>
    !draining && state !== 'failed' && !(state === 'unreachable' && (safe.length >= max || abandoned))
  )
  return kept.length < replicas.length ? { rule: 'remove', allocations: kept.map(({ peer }) => peer) } : undefined
}

const domainOf = ({ sites }: Layout, peer: string): string => sites.get(peer)?.domain ?? peer
const hostOf = ({ sites }: Layout, peer: string): string => sites.get(peer)?.host ?? peer

function placeBeside (
  { layout, random }: Situation,
  holders: readonly string[],
  candidates: readonly Site[],
  count: number
): readonly string[] {
  const domains = holders.map((peer) => domainOf(layout, peer))
  return place(candidates, domains, count, random, holders.map((peer) => hostOf(layout, peer)))
}

const excessOf = (site: Site | undefined): number => site === undefined ? 0 : site.load - site.share

/**
 * Returns the holder to trim first: the most overloaded one, preferring those that share a failure domain, and among
 * them those that share a host. `added` is a new holder, whose load does not include this pin yet.
 */
function mostDispensable (layout: Layout, holders: readonly string[], added?: string): string {
  const shares = (keyOf: typeof domainOf) => (peer: string): boolean =>
    holders.some((other) => other !== peer && keyOf(layout, other) === keyOf(layout, peer))
  const excess = (peer: string): number => excessOf(layout.sites.get(peer)) + (peer === added ? 1 : 0)
  return preferring(preferring(holders, shares(domainOf)), shares(hostOf)).reduce((worst, peer) =>
    excess(peer) > excess(worst) || (excess(peer) === excess(worst) && peer > worst) ? peer : worst
  )
}

function trim ({ max, holders, safe, layout }: Situation): Change | undefined {
  if (safe.length <= max) return undefined
  const kept = new Set(safe)
  while (kept.size > max) kept.delete(mostDispensable(layout, [...kept]))
  return { rule: 'trim', allocations: holders.filter((peer) => kept.has(peer) || !safe.includes(peer)) }
}

const newcomers = ({ holders, wasRemoved }: Situation, sites: readonly Site[]): readonly Site[] =>
  sites.filter(({ id }) => !holders.includes(id) && !wasRemoved(id))

function repair (situation: Situation): Decision | undefined {
  const { min, max, replicas, holders, layout } = situation
  const counted = replicas.filter(({ state, draining }) => !draining && state !== 'failed' && state !== 'unreachable')
  if (counted.length >= min) return undefined
  const hasSource = situation.hasOtherSource === true || replicas.some(({ confirmed }) => confirmed)
  const lacksSpace = replicas.every(({ responded }) => responded) && replicas.some(({ outOfSpace }) => outOfSpace)
  if (!hasSource && !lacksSpace) return { rule: 'blocked', reason: 'no source' }
  if (replicas.filter(({ state }) => state === 'failed').length >= max + 2) {
    return { rule: 'blocked', reason: 'too many failed replicas' }
  }
  const candidates = newcomers(situation, layout.eligible)
  if (candidates.length === 0) return { rule: 'blocked', reason: 'no eligible peer' }
  const added = placeBeside(situation, counted.map(({ peer }) => peer), candidates, min - counted.length)
  return added.length === 0 ? { rule: 'wait' } : { rule: 'repair', allocations: [...holders, ...added] }
}

/** Returns the holder that a trim would remove after adding `target`, if that move improves the balance. */
function replacedBy ({ holders, layout }: Situation, target: Site): string | undefined {
  const site = layout.sites.get(mostDispensable(layout, [...holders, target.id], target.id))
  if (site === undefined || !isUnderused(target)) return undefined
  // With a gap of one replica or less, the move would only swap the roles of the two peers.
  return excessOf(site) - site.outgoing > Math.max(0, excessOf(target) + 1.001) ? site.id : undefined
}

function balance (situation: Situation): Decision | undefined {
  const { max, rebalance, replicas, holders, safe, layout } = situation
  if (!rebalance || max < 2) return undefined
  const isMove = holders.length >= max
  // A move ends with a removal, so it also waits until the holders have passed their audits.
  if (isMove ? safe.length < holders.length : replicas.some(({ confirmed, draining }) => !confirmed || draining)) {
    return undefined
  }
  const candidates = isMove
    ? newcomers(situation, layout.underused).filter((site) => replacedBy(situation, site) !== undefined)
    : newcomers(situation, layout.targets)
  if (candidates.length === 0) return undefined
  const [added] = placeBeside(situation, holders, candidates, 1)
  const target = candidates.find(({ id }) => id === added)
  if (target === undefined) return { rule: 'wait' }
  const replaces = isMove ? replacedBy(situation, target) : undefined
  return { rule: 'rebalance', allocations: [...holders, target.id], replaces }
}
