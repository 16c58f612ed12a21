/** Decides how the allocations of one pin change. Pure. docs/contributors/replication.md gives the reasons. */
import type { Affinity } from '../../../content/versions/version-holders.ts'
import type { PinJson } from '../../../model/pin/pin-json.ts'
import {
  highestBy,
  isOverused,
  isUnderused,
  type Layout,
  place,
  preferring,
  type Site,
  staysBelowLimit
} from './placement.ts'
import type { BlockedReason } from './report.ts'

export type ReplicaState = 'healthy' | 'pending' | 'unreachable' | 'failed' | 'unverified'

export interface Replica {
  readonly peer: string
  readonly state: ReplicaState
  /** True if the holder has just responded to a status request for this pin. */
  readonly responded: boolean
  /** True if that response was `pinned`, with the current allocations and timestamp. */
  readonly confirmed: boolean
  /** True if the holder still has to pass an audit, or if the replica of another holder stands for its IPFS node. */
  readonly unproven: boolean
  readonly outOfSpace: boolean
  readonly draining: boolean
  /** True if the holder has been down for a week. */
  readonly abandoned: boolean
}

export interface NameDemand {
  readonly affinity: Affinity
  /** The size of the current version in bytes, if it is known. */
  readonly size: number | undefined
}

export interface Demand {
  readonly min: number
  readonly max: number
  /** The size of the pin in bytes. @default unknown */
  readonly size?: number | undefined
  /** The load that one replica adds to its holder. @default 1 */
  readonly weight?: number | undefined
  /** Set if the pin is a version of a name. */
  readonly name?: NameDemand | undefined
}

export interface Policy {
  readonly mayRemove: boolean
  readonly rebalance: boolean
  /** Returns true if the peer was removed from this pin within the last day, or has declined it. */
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
  /** A change is due, but the peers that should receive it are busy with other transfers. */
  | { readonly rule: 'wait' }

interface Situation extends Demand, Policy {
  readonly weight: number
  readonly replicas: readonly Replica[]
  readonly holders: readonly string[]
  /** The holders whose replicas can justify a removal. */
  readonly safe: readonly string[]
  readonly layout: Layout
}

/** Once this many holders have reported a lack of space, a pin is allocated only to peers with enough free space. */
const maxRefusals = 2
/** The minimum weight of a pin that rebalancing moves. All lighter pins together make up less than 1% of the bytes. */
const minWeight = 0.01
/**
 * The maximum number of target peers that a move considers. It is small because each scan plans a move for every pin.
 */
const maxMoveTargets = 4

/** Applies the first rule that matches. `replicas` has one entry per allocation. Undefined means nothing is due. */
export function plan (
  { min, max, size, weight = 1, name }: Demand,
  replicas: readonly Replica[],
  layout: Layout,
  policy: Policy
): Decision | undefined {
  if (min < 1 || max < min) return undefined
  const holders = replicas.map(({ peer }) => peer)
  const safe = replicas.filter(({ confirmed, draining, unproven }) => confirmed && !draining && !unproven)
    .map(({ peer }) => peer)
  const situation = { min, max, size, weight, name, ...policy, replicas, holders, safe, layout }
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
const isSteady = ({ sites }: Layout, peer: string): boolean => sites.get(peer)?.steadiness === 'steady'

const isLastSteady = (layout: Layout, holders: readonly string[], peer: string): boolean =>
  holders.every((holder) => isSteady(layout, holder) === (holder === peer))

function placeBeside (
  { layout, random, name, size: ownSize = 0 }: Situation,
  holders: readonly string[],
  candidates: readonly Site[],
  count: number,
  size?: number
): readonly string[] {
  const domains = holders.map((peer) => domainOf(layout, peer))
  const hosts = holders.map((peer) => hostOf(layout, peer))
  // If the pin is a version of a published name, prefer a peer that also has space for the name's current version, even
  // if this pin is small. The other versions will be allocated to the same peers.
  const needed = name === undefined ? size : Math.max(ownSize, name.size ?? 0)
  return place(
    candidates,
    domains,
    count,
    random,
    hosts,
    needed,
    name?.affinity,
    holders.some((peer) => isSteady(layout, peer))
  )
}

/** Returns true if the peer is allocated a version of the same name, and so probably needs few new blocks. */
const hasVersion = ({ name }: Situation, { id }: Site): boolean => name !== undefined && name.affinity(id) > 0

/**
 * Returns how full a peer would be relative to its quota: `(load + change) / quota`. To compare two peers for a move or
 * a trim, callers choose `change` as if each peer held half of the pin. This ensures that every move lowers the sum of
 * load² / quota over all peers, so a series of moves can never form a cycle.
 */
const fullnessOf = (site: Site | undefined, change: number): number =>
  site === undefined ? 1 : site.quota === 0 ? Infinity : (site.load + change) / site.quota

/**
 * Returns the holder whose replica should be removed first. Prefers holders that share a failure domain with another
 * holder, then those that share a host, then unsteady ones, then any but the last steady one, and then those with the
 * fewest versions of the same published name. Among the remaining holders, picks the most overloaded one. `added` is a
 * new holder, whose load does not include this pin yet.
 */
function mostDispensable ({ layout, weight, name }: Situation, holders: readonly string[], added?: string): string {
  const shares = (keyOf: typeof domainOf) => (peer: string): boolean =>
    holders.some((other) => other !== peer && keyOf(layout, other) === keyOf(layout, peer))
  const fullness = (peer: string): number => fullnessOf(layout.sites.get(peer), (peer === added ? weight : -weight) / 2)
  const redundant = preferring(preferring(holders, shares(domainOf)), shares(hostOf))
  const sleeping = preferring(redundant, (peer) => layout.sites.get(peer)?.steadiness === 'unsteady')
  const spare = preferring(sleeping, (peer) => !isLastSteady(layout, holders, peer))
  const candidates = name === undefined ? spare : highestBy(spare, (peer) => -name.affinity(peer))
  return candidates.reduce((worst, peer) =>
    fullness(peer) > fullness(worst) || (fullness(peer) === fullness(worst) && peer > worst) ? peer : worst
  )
}

function trim (situation: Situation): Change | undefined {
  const { max, holders, safe } = situation
  if (safe.length <= max) return undefined
  const kept = new Set(safe)
  while (kept.size > max) kept.delete(mostDispensable(situation, [...kept]))
  return { rule: 'trim', allocations: holders.filter((peer) => kept.has(peer) || !safe.includes(peer)) }
}

const newcomers = ({ holders, wasRemoved }: Situation, sites: readonly Site[]): readonly Site[] =>
  sites.filter(({ id }) => !holders.includes(id) && !wasRemoved(id))

function repair (situation: Situation): Decision | undefined {
  const { min, max, size, replicas, holders, layout } = situation
  const counted = replicas.filter(({ state, draining }) => !draining && state !== 'failed' && state !== 'unreachable')
  if (counted.length >= min) return undefined
  const hasSource = situation.hasOtherSource === true || replicas.some(({ confirmed }) => confirmed)
  const lacksSpace = replicas.every(({ responded }) => responded) && replicas.some(({ outOfSpace }) => outOfSpace)
  if (!hasSource && !lacksSpace) return { rule: 'blocked', reason: 'no source' }
  if (replicas.filter(({ state }) => state === 'failed').length >= max + 2) {
    return { rule: 'blocked', reason: 'too many failed replicas' }
  }
  const eligible = newcomers(situation, layout.eligible)
  const fits = ({ free }: Site): boolean => free >= (size ?? 0)
  // Up to `maxRefusals` times, the pin may be offered to a peer that seems to lack the space, because that peer may
  // already store most of the blocks. Only the peer can tell, and if the pin does not fit, it refuses without fetching.
  const mayOffer = replicas.filter(({ outOfSpace }) => outOfSpace).length < maxRefusals
  const isOffer = mayOffer && !eligible.some(fits)
  const candidates = eligible.filter((site) => isOffer || fits(site) || (mayOffer && hasVersion(situation, site)))
  if (candidates.length === 0) return { rule: 'blocked', reason: 'no eligible peer' }
  const added = placeBeside(
    situation,
    counted.map(({ peer }) => peer),
    candidates,
    min - counted.length,
    isOffer ? undefined : size
  )
  return added.length === 0 ? { rule: 'wait' } : { rule: 'repair', allocations: [...holders, ...added] }
}

/** Returns the holder that a trim would remove after adding `target`, if that move improves the balance. */
function replacedBy (situation: Situation, target: Site): string | undefined {
  const { holders, layout, size, weight } = situation
  const site = layout.sites.get(mostDispensable(situation, [...holders, target.id], target.id))
  if (site === undefined || site.load - site.outgoing <= site.quota) return undefined
  if (isLastSteady(layout, [...holders, target.id], site.id)) return undefined
  if (!isUnderused(target) && (size === undefined || !isOverused(site))) return undefined
  // 0.501 instead of 0.5 adds a margin, so that rounding cannot allow a move that only swaps the loads of the peers.
  return fullnessOf(site, -site.outgoing - weight / 2) > fullnessOf(target, weight * 0.501) ? site.id : undefined
}

const hasRoom = ({ size }: Situation, site: Site): boolean =>
  size === undefined || staysBelowLimit(site, site.arriving + size)

/** Returns some peers to which a replica may move. A pin of known size must not take a peer far beyond its quota. */
function moveTargets (situation: Situation): readonly Site[] {
  const { holders, layout, size, weight, wasRemoved, random } = situation
  const sources = holders.flatMap((peer) => layout.sites.get(peer) ?? []).filter((site) =>
    site.load - site.outgoing > site.quota
  )
  if (sources.length === 0 || weight < minWeight) return []
  const fullest = Math.max(...sources.map((site) => fullnessOf(site, -site.outgoing - weight / 2)))
  const sites = size !== undefined && sources.some(isOverused) ? layout.targets : layout.underused
  const start = sites.length > maxMoveTargets ? Math.floor(random() * sites.length) : 0
  const found: Site[] = []
  for (let at = 0; at < sites.length && found.length < maxMoveTargets; at++) {
    const site = sites[(start + at) % sites.length]
    if (site === undefined || fullnessOf(site, weight / 2) >= fullest || !hasRoom(situation, site)) continue
    if (size !== undefined && fullnessOf(site, weight / 2) >= 1 && fullnessOf(site, weight) >= 1.1) continue
    if (!holders.includes(site.id) && !wasRemoved(site.id) && replacedBy(situation, site) !== undefined) {
      found.push(site)
    }
  }
  return found
}

/**
 * Returns false if rebalancing cannot change this pin, assuming that its replicas are healthy. This check is much
 * cheaper than `plan`.
 */
export function isMovable ({ allocations, replication_factor_max: max }: PinJson, layout: Layout, weight = 1): boolean {
  const holders = allocations ?? []
  if (max < 2 || layout.targets.length === 0) return false
  if (holders.length < max) return true
  return weight >= minWeight && (layout.underused.length > 0 || holders.some((peer) => layout.overused.has(peer)))
}

function balance (situation: Situation): Decision | undefined {
  const { max, rebalance, replicas, holders, safe, layout } = situation
  if (!rebalance || max < 2) return undefined
  const isMove = holders.length >= max
  // Never move a version of a name. That would copy the blocks that it shares with other versions, and free almost
  // nothing.
  if (isMove && situation.name !== undefined) return undefined
  // A move ends with a removal, so it also waits until the holders have passed their audits.
  if (isMove ? safe.length < holders.length : replicas.some(({ confirmed, draining }) => !confirmed || draining)) {
    return undefined
  }
  const candidates = isMove
    ? moveTargets(situation)
    : newcomers(situation, layout.targets).filter((site) => hasRoom(situation, site) || hasVersion(situation, site))
  if (candidates.length === 0) return undefined
  const [added] = placeBeside(situation, holders, candidates, 1)
  const target = candidates.find(({ id }) => id === added)
  if (target === undefined) return { rule: 'wait' }
  const replaces = isMove ? replacedBy(situation, target) : undefined
  return { rule: 'rebalance', allocations: [...holders, target.id], replaces }
}

export const removedBy = ({ allocations }: Change, before: readonly Replica[]): readonly Replica[] =>
  before.filter(({ peer }) => !allocations.includes(peer))

export const addedBy = ({ allocations }: Change, before: readonly Replica[]): readonly string[] =>
  allocations.filter((peer) => !before.some((replica) => replica.peer === peer))

/** Applies a change to the layout before it is written, so that the other decisions of its batch see it. */
export function reserve (
  { sites }: Layout,
  { size = 0, weight = 1 }: Demand,
  before: readonly Replica[],
  change: Change
): void {
  const count = (peer: string | undefined, field: 'load' | 'arriving' | 'incoming' | 'outgoing', by: number): void => {
    const site = sites.get(peer ?? '')
    if (site !== undefined) site[field] += by
  }
  for (const { peer } of removedBy(change, before)) count(peer, 'load', -weight)
  for (const peer of addedBy(change, before)) {
    count(peer, 'load', weight)
    count(peer, 'arriving', size)
    count(peer, 'incoming', 1)
    count(change.replaces, 'outgoing', weight)
  }
}
