/** Validates, allocates and commits pins and unpins. */
import type { PeerId } from '@libp2p/interface'
import { CID } from 'multiformats/cid'
import type { AbortOptions, Logger } from '../../base/component.ts'
import { errorText } from '../../base/component.ts'
import {
  candidatesIn,
  candidatesText,
  FollowerModeError,
  InvalidValueError,
  PinNotFoundError
} from '../../base/errors.ts'
import { limitedLog } from '../../base/observations/rate-limited-log.ts'
import type { AddedPinOptions, PinCallOptions } from '../../content/adder/adder.ts'
import type { ChoosePeers } from '../../content/adder/components.ts'
import { type EncryptionMark, markInMetadata, withMark } from '../../content/versions/encryption-mark.ts'
import { recordKey } from '../../content/versions/syntax.ts'
import { guardVersion, refusePlaintextHead, versionRefusal } from '../../content/versions/version-guard.ts'
import type { ResolveOptions } from '../../model/blocks/connector.ts'
import { withoutExternalEntry } from '../../model/pin/external.ts'
import { fit, type FitOf } from '../../model/pin/fit.ts'
import type { Pin, PinOptions } from '../../model/pin/pin.ts'
import { isEverywhere, pinWith } from '../../model/pin/pin.ts'
import { isShared, unshared } from '../../model/pin/sharing.ts'
import type { ChangeOptions } from '../../pinset/consensus/consensus.ts'
import type { PeerContext } from '../components.ts'
import type { FoundPin } from '../freshness/pin-lookup.ts'
import type { Purpose } from '../freshness/policy.ts'
import { refusal } from '../freshness/refusals.ts'
import { isTab, onlinePeers } from '../members/peer-profile.ts'
import type { Reachability } from '../members/reachability.ts'
import { refuseDenied } from '../withdrawals/denials.ts'
import { type AllocationComponents, PinAllocation } from './allocation.ts'
import { NoDestinationsError, requireCopies } from './copies.ts'
import type { DeferredAdds } from './deferred-adds.ts'
import type { MetricsWait } from './metrics-wait.ts'
import { invalidPin, preparePin, type ReplicationDefaults } from './pin-rules.ts'
import { mergedPin, RepeatedAdd, type RepeatedAddComponents, strengthenedPin, union } from './repeated-add.ts'
import { choosingResponsive } from './responsive-holders.ts'
import { removeOldParts, removePart, removeSharded } from './shard-removal.ts'
import { hasHigherFactor } from './shards.ts'
import type { SpaceLedger } from './space-ledger.ts'
import { type PipelineRequest, TabPlacement, type TabPlacementComponents } from './tab-placement.ts'

interface Components extends
  AllocationComponents,
  TabPlacementComponents,
  Pick<
    PeerContext,
    'self' | 'connector' | 'clock' | 'log' | 'isExternal' | 'freshness' | 'lookup' | 'markOf' | 'withdrawals'
  >
{
  readonly replicas: RepeatedAddComponents['replicas']
  readonly reachability: Pick<Reachability, 'knownReachability' | 'contact'>
  readonly metricsWait: Pick<MetricsWait, 'until' | 'hasCandidates'>
  /** Keeps the adds that must wait until the pinset is current. */
  readonly deferred: DeferredAdds | undefined
  /**
   * Returns the ledger that tracks the peers' free space. Without one, as in a browser tab, allocation ignores the size
   * of a pin.
   */
  readonly space?: (() => SpaceLedger | undefined) | undefined
}

/** A request, with the state of its CID in the cluster. */
interface Submission extends PipelineRequest {
  readonly existing: Pin | undefined
  /** The requested pin. For an add, it has the options that it keeps from the existing pin. */
  readonly merged: Pin
  readonly isProtecting: boolean
  readonly defaults: ReplicationDefaults
  readonly isDeferred: boolean
  /** The holders that have confirmed their copy. Only an add asks them. */
  readonly intact: readonly PeerId[]
  readonly wasLost: boolean
}

const maxFirstHolders = 5

/** Handles pin, update and unpin requests, and allocates pins to peers. */
export class PinPipeline {
  readonly #components: Components
  /** Rate-limited log for messages that users can trigger. */
  readonly #limitedLog: Logger
  readonly #repeated: RepeatedAdd
  readonly #tab: TabPlacement
  readonly allocation: PinAllocation

  constructor (components: Components) {
    this.#components = components
    this.#limitedLog = limitedLog(components.log, components.clock.now)
    this.allocation = new PinAllocation(components)
    this.#repeated = new RepeatedAdd(components, this.allocation)
    this.#tab = new TabPlacement(components)
  }

  /** Pins a CID. If `pinUpdate` names an existing pin, the new pin copies that pin's settings. */
  async pin (cid: CID, options: Partial<PinOptions> = {}, abort: PinCallOptions = {}): Promise<Pin> {
    const { isExternal } = this.#components
    const pin = pinWith(cid, options)
    return await this.#pin(isExternal && await isExternal(cid, 'pin', abort) ? { ...pin, external: true } : pin, abort)
  }

  async pinPath (path: string, options?: Partial<PinOptions>, abort: PinCallOptions = {}): Promise<Pin> {
    const external = await this.#components.isExternal?.(path, 'pin', abort)
    const cid = await this.#resolve(path, { ...abort, external })
    return await (external === true ? this.pin(cid, options, abort) : this.#pin(pinWith(cid, options), abort, path))
  }

  async #pin (given: Pin, abort: PinCallOptions, path?: string): Promise<Pin> {
    const pin = withDefaultMark(given, await this.#components.markOf(given.cid, path, abort))
    if (pin.pinUpdate === undefined || pin.pinUpdate.equals(pin.cid)) return await this.submit(pin, abort)
    return await this.#update(pin, pin.pinUpdate, abort)
  }

  /** Validates a pin of any type, allocates it to peers unless it already has allocations, and commits or defers it. */
  async submit (given: Pin, options: AddedPinOptions = {}): Promise<Pin> {
    this.#refuseFollower()
    const abort = { signal: options.signal }
    const request = this.#tab.place(this.#requestOf(given, options))
    let submission = await this.#survey(request, abort)
    // An upload has chosen its own holders, so only a merge lets a protected pin keep its present ones.
    if (submission.isProtecting && !request.keep && (request.origin === 'upload' || given.type !== 'pin')) {
      submission = await this.#survey({ ...request, keep: {} }, abort)
    }
    const { existing, isDeferred, delivery, intact, wasLost } = submission
    const valid = await this.#validate(submission, options)
    const pin = isDeferred ? await this.#defer(submission, valid, abort) : await this.#commit(submission, valid, abort)
    options.onCommitted?.(pin, existing, wasLost)
    if (delivery !== undefined && pin.type !== 'meta-pin') {
      requireCopies(valid, { ...delivery, delivered: union(delivery.delivered, intact) }, (peer) => this.#nameOf(peer))
    }
    return pin
  }

  /** Returns the request for a pin. An add is merged into the deferred add of the same content, if there is one. */
  #requestOf (pin: Pin, { keep, delivery, isProtected }: AddedPinOptions): PipelineRequest {
    const { deferred } = this.#components
    const earlier = keep && deferred?.get(pin.cid)
    return {
      requested: keep && earlier ? mergedPin(pin, earlier.requested, keep) : pin,
      keep: keep && earlier
        ? { ...keep, keepName: earlier.keepName && keep.keepName, keepCopies: earlier.keepCopies && keep.keepCopies }
        : keep,
      isProtected,
      origin: delivery !== undefined ? 'upload' : earlier === undefined ? 'cid' : 'resumed',
      delivery,
      canDefer: keep !== undefined && deferred !== undefined,
      isLocalOnly: false
    }
  }

  /** Reads the existing pin last, because it could change while the metrics and the holders take seconds to arrive. */
  async #survey (request: PipelineRequest, abort: AbortOptions): Promise<Submission> {
    const { requested, keep, delivery, isLocalOnly } = request
    if (!isLocalOnly) await this.#awaitMetrics(requested, abort)
    const { intact = [], wasLost = false } = keep ? await this.#repeated.copies(requested, delivery, abort) : {}
    const isSource = await this.#tab.isSource(request, abort)
    const { existing, isDeferred } = await this.#replaced(request, abort)
    const defaults = this.#tab.defaults(request, isSource && existing === undefined)
    const kept = keep && existing ? mergedPin(requested, existing, keep) : requested
    const isProtecting = existing !== undefined && request.isProtected?.(existing) === true
    const merged = isProtecting ? strengthenedPin(kept, existing) : kept
    return { ...request, existing, merged, isProtecting, defaults, isDeferred, intact, wasLost }
  }

  /** Returns the pin with its defaults. Throws if it is invalid, or may not replace the existing pin. */
  async #validate (
    { merged, existing, defaults }: Submission,
    { isPublished, checkReplaced, signal }: AddedPinOptions
  ): Promise<Pin> {
    if (existing === undefined) refuseDenied(this.#components.withdrawals.records, { cid: merged.cid })
    const wanted = withDefaultMark(merged, existing && markInMetadata(existing.metadata))
    const marked = existing?.external === true ? { ...wanted, external: true } : withoutExternalEntry(wanted)
    const pin = this.#prepare(isPublished === true ? marked : guardVersion(marked, existing), existing, defaults)
    if (existing !== undefined) checkReplaced?.(pin, existing)
    // A direct pin of a version becomes part of its name once it is recursive.
    if (isPublished !== true && recordKey in pin.metadata && (existing?.maxDepth ?? 0) >= 0) {
      await refusePlaintextHead(this.#components.consensus.log.pinset, pin, { signal })
    }
    return pin
  }

  /** Returns the pin with the holders that it keeps from the existing pin. */
  #withKeptHolders ({ keep, existing, intact, delivery }: Submission, pin: Pin): Pin {
    if (keep === undefined || existing === undefined) return sharing(pin, existing)
    return { ...pin, allocations: this.#repeated.allocations(pin, existing, intact, delivery) }
  }

  /** Stores an add, which `deferredCommits` submits again later. Returns the pin that is listed until then. */
  async #defer (submission: Submission, valid: Pin, abort: AbortOptions): Promise<Pin> {
    const [{ deferred, clock }, { requested, merged, keep }] = [this.#components, submission]
    const pin = { ...this.#tab.listed(submission, this.#withKeptHolders(submission, valid)), timestamp: clock.now() }
    // The restrictions of a token are not stored, so the options that they have left take the place of the request.
    const allowed = keep?.restrict === undefined ? requested : { ...merged, metadata: unshared(merged.metadata) }
    const { keepName = false, keepCopies = false } = keep ?? {}
    await deferred?.add({ requested: allowed, keepName, keepCopies }, pin, abort)
    return pin
  }

  /**
   * Returns the pin that a request replaces, and whether the request must be deferred. A saved share mark is not written
   * again while it could undo an unshare that has no withdrawal.
   */
  async #replaced (
    { requested, keep, canDefer, isLocalOnly, isProtected }: PipelineRequest,
    abort: AbortOptions
  ): Promise<Pick<Submission, 'existing' | 'isDeferred'>> {
    const { lookup, options } = this.#components
    const keepsOptions = keep !== undefined
    // A request that keeps the options inherits the mark, and one that replaces them copies it. If the former has a
    // mark of its own, that is a new decision to share.
    const keepsMark = ({ pin }: FoundPin): boolean =>
      pin !== undefined && isShared(pin)
      && (isShared(requested) ? !keepsOptions : keepsOptions || isProtected?.(pin) === true)
    let found = await lookup.forWrite(requested.cid, abort)
    if (keepsMark(found)) {
      const objection = await lookup.objectionToExposure(abort, found.isLookedUp)
      if (objection !== undefined && !canDefer) throw refusal(objection)
      if (objection !== undefined) return { existing: found.pin, isDeferred: true }
      // An unshare may have arrived during that check.
      found = await lookup.forWrite(requested.cid, abort)
      if (!keepsOptions && !keepsMark(found)) throw refusal('the file was unshared or removed in the meantime')
    }
    const mustWait = isLocalOnly || (!found.isCurrent && options.lightPeer !== undefined)
    return { existing: found.pin, isDeferred: canDefer && mustWait }
  }

  /** Waits for the metrics that a pin needs, unless it has its holders already. They count even if they are full. */
  async #awaitMetrics ({ cid, type, allocations, replicationFactorMin }: Pin, abort: AbortOptions): Promise<void> {
    const { metricsWait, options, deferred, consensus: { log } } = this.#components
    const min = replicationFactorMin || options.replicationFactorMin
    if (type === 'meta-pin' || allocations.length > 0 || metricsWait.hasCandidates(min)) return
    const holders = deferred?.has(cid) === true ? [] : (await log.pinset.get(cid, abort))?.allocations ?? []
    if (min > holders.length) await metricsWait.until(min, abort)
  }

  #nameOf (peer: PeerId): string {
    const { peerName = '' } = this.#components.monitor.latestPing(peer) ?? {}
    return peerName === '' ? peer.toString() : `${peerName} (${peer.toString()})`
  }

  /** Waits for the metrics that an upload needs, and returns a function like `choose` that replaces silent peers. */
  async prepareChoice (options: Partial<PinOptions>, choose: ChoosePeers, abort: AbortOptions): Promise<ChoosePeers> {
    this.#refuseFollower()
    const pin = this.#prepare(pinWith(unknownCid, options), undefined)
    await this.#components.metricsWait.until(pin.replicationFactorMin, abort)
    return choosingResponsive(this.#components, pin, choose, abort)
  }

  /**
   * Returns the peers that should receive the blocks of an upload: newly allocated peers, or the live peers if the
   * content is pinned everywhere.
   */
  allocateNew (options: Partial<PinOptions>, fitOf?: FitOf): readonly PeerId[] {
    this.#refuseFollower()
    const pin = this.#prepare(pinWith(unknownCid, options), undefined)
    if (isEverywhere(pin)) return this.#firstHolders(this.#livePeers(fitOf))
    if (this.#tab.isAlone) return []
    try {
      return this.allocation.allocate(pin, { current: [], fitOf: this.allocation.preferringReachable(fitOf) })
    } catch (error) {
      this.#logCandidates(pin, 'new content', error)
      throw error
    }
  }

  /**
   * Selects the peers that receive the blocks of an upload that is pinned everywhere. In a large cluster these are only
   * this peer, the main hubs and a few neighbors. All others fetch the content once it is pinned.
   */
  #firstHolders (peers: readonly PeerId[]): readonly PeerId[] {
    const { self, scale, unreachable } = this.#components
    if (!scale.isLarge) return peers
    const [candidates, silent] = [new Set(peers.map(String)), unreachable()]
    return union([self], scale.neighbors(Infinity), peers)
      .filter((peer) => candidates.has(peer.toString()) && !silent.has(peer.toString())).slice(0, maxFirstHolders)
  }

  async unpin (cid: CID, { unlessChanged, ...abort }: ChangeOptions = {}): Promise<Pin> {
    this.#refuseFollower()
    // A deferred add can be removed in any state. The consensus guards the removal of a pin that it replaces.
    const purpose = this.#components.deferred?.has(cid) === true ? 'add' : 'remove'
    const pin = await this.#existing(cid, purpose, abort)
    const remove = async (): Promise<void> => await this.#remove(pin, { ...abort, unlessChanged })
    // A conditional removal is an expiry, which writes no withdrawal.
    await (unlessChanged === undefined ? this.#components.withdrawals.byUser(pin, undefined, remove, abort) : remove())
    return pin
  }

  async #remove (pin: Pin, options: ChangeOptions): Promise<void> {
    switch (pin.type) {
      case 'pin':
        return await this.#components.consensus.log.delete(pin.cid, options)
      case 'meta-pin':
        return await removeSharded(this.#components, pin, options)
      case 'shard-pin':
      case 'clusterdag-pin':
        return await removePart(this.#components, pin, options)
      case 'bad-type':
        throw invalidPin('unrecognized pin type')
    }
  }

  async unpinPath (path: string, abort?: AbortOptions): Promise<Pin> {
    return await this.unpin(await this.#resolve(path, abort), abort)
  }

  /**
   * Returns the pin, or throws PinNotFoundError. With Raft, the local pinset may lag behind, so if the pin is missing,
   * this peer catches up with the leader and looks again.
   */
  async #existing (cid: CID, purpose: Purpose, abort: AbortOptions): Promise<Pin> {
    const { consensus: { log }, freshness } = this.#components
    await freshness.require(purpose, abort)
    let pin = await log.pinset.get(cid, abort)
    if (pin === undefined && await log.confirm?.(abort) !== undefined) pin = await log.pinset.get(cid, abort)
    if (pin === undefined) throw new PinNotFoundError()
    return pin
  }

  /** Creates a pin as a copy of the pin `from`, with the same allocations. The old pin stays in the pinset. */
  async #update (requested: Pin, from: CID, options: PinCallOptions): Promise<Pin> {
    const { checkReplaced, isProtected, ...abort } = options
    this.#refuseFollower()
    const { consensus: { log }, clock } = this.#components
    const existing = await this.#existing(from, 'add', abort)
    if (existing.type !== 'pin') throw invalidPin('this pin type cannot be updated')
    if (recordKey in existing.metadata) throw versionRefusal()
    const replaced = await log.pinset.get(requested.cid, abort)
    if (replaced === undefined) refuseDenied(this.#components.withdrawals.records, { cid: requested.cid })
    // The encryption mark describes the content, so the copy does not take that of the old pin.
    const mark = markInMetadata(requested.metadata) ?? markInMetadata(replaced?.metadata ?? null)
    const now = clock.now()
    const copy: Pin = {
      ...existing,
      cid: requested.cid,
      external: requested.external,
      metadata: withMark(unshared(existing.metadata), mark),
      pinUpdate: from,
      timestamp: now,
      name: requested.name === '' ? existing.name : requested.name,
      expireAt: requested.expireAt !== undefined && requested.expireAt > now ? requested.expireAt : existing.expireAt
    }
    if (replaced && isProtected?.(replaced) === true) return await this.submit({ ...copy, allocations: [] }, options)
    const pin = guardVersion(copy, replaced)
    if (replaced !== undefined) checkReplaced?.(pin, replaced)
    await this.#components.withdrawals.byUser(replaced, pin, async () => await log.put(pin, abort), abort)
    return pin
  }

  async #commit (submission: Submission, valid: Pin, abort: AbortOptions): Promise<Pin> {
    const [{ consensus: { log }, withdrawals, clock }, { requested, keep, existing, origin }] = [
      this.#components,
      submission
    ]
    if (keep && valid.type === 'meta-pin') await this.#repeated.updateParts(valid, requested.type === 'meta-pin', abort)
    const prepared = this.#withKeptHolders(submission, valid)
    const preset = prepared.type === 'meta-pin' || prepared.allocations.length > 0
    const allocations = preset
      ? this.#components.space?.()?.withHolders(prepared, existing, this.allocation) ?? prepared.allocations
      : await this.#choose(prepared, existing, abort)
    const pin: Pin = { ...prepared, allocations, timestamp: clock.now() }
    const write = async (): Promise<void> => await log.put(pin, abort)
    // An add that was deferred must not lift a withdrawal that is newer than it.
    await (origin === 'resumed' ? write() : withdrawals.byUser(existing, pin, write, abort))
    if (pin.type === 'meta-pin' && existing?.reference !== undefined) await this.#dropParts(existing, pin, abort)
    this.#components.log.debug(
      'pinned',
      pin.cid.toString(),
      allocations.length === 0 ? 'everywhere' : allocations.map(String)
    )
    return pin
  }

  #prepare (requested: Pin, existing: Pin | undefined, defaults: ReplicationDefaults = this.#components.options): Pin {
    return preparePin(requested, existing, defaults, this.#components.clock.now())
  }

  /** Returns the peers that receive the blocks of a pin with replication factor -1. */
  #livePeers (fitOf?: FitOf): readonly PeerId[] {
    // Do not send the blocks to other browser tabs, which fetch content themselves. A tab that adds content does store
    // the blocks itself. With rewards, a copy on a peer that is not admitted does not count.
    const { monitor, options, self, admission } = this.#components
    const alive = onlinePeers(monitor).filter((peer) =>
      peer.equals(self) || (!isTab(monitor, peer) && admission?.()?.exclusionOf(peer.toString()) === undefined)
    )
    if (alive.length === 0) {
      // A server that has published a ping is ready, even if a slow disk has delayed the next one. A browser tab may
      // not have published its first ping yet, for example if it has only just been chosen to run the peer.
      if (monitor.latestPing(self) !== undefined || options.lightPeer !== undefined) return [self]
      throw new NoDestinationsError(`${this.#nameOf(self)}: not ready, because its IPFS node has not responded`)
    }
    // Skip peers that lack the space. Such a peer would empty its bin of removed files to make space, and the upload
    // would still not fit. A skipped peer decides whether to store the content when it receives the pin.
    const fitting = alive.filter((peer) => (fitOf?.(peer) ?? fit.free) < fit.short)
    return fitting.length < 2 ? alive : fitting
  }

  async #choose (pin: Pin, existing: Pin | undefined, abort: AbortOptions): Promise<readonly PeerId[]> {
    const sized = existing === undefined
      ? await this.#components.space?.()?.reserveForPin(pin, (fitOf) => this.allocateNew(pin, fitOf))
      : undefined
    if (sized !== undefined) return sized
    try {
      return await this.allocation.choose(pin, existing, abort)
    } catch (error) {
      this.#logCandidates(pin, pin.cid.toString(), error)
      throw error
    }
  }

  /** Logs the candidates of a failed allocation, because its error refers the user to the log. */
  #logCandidates ({ name }: Pin, unnamed: string, error: unknown): void {
    const candidates = candidatesIn(error)
    if (candidates === undefined) return
    const subject = name === '' ? unnamed : JSON.stringify(name)
    this.#limitedLog.warn(`${subject}: ${errorText(error)}`, `(${candidatesText(candidates)})`)
  }

  /**
   * Unpins the shards that are no longer needed when the same root is added again with different shards. Nothing else
   * would ever unpin them.
   */
  async #dropParts (before: Pin, now: Pin, abort: AbortOptions): Promise<void> {
    if (before.reference === undefined || now.reference?.equals(before.reference) === true) return
    try {
      await removeOldParts(this.#components, before, abort)
    } catch (error) {
      this.#components.log.warn(`failed to unpin the old shards of ${now.cid.toString()}:`, errorText(error))
    }
  }

  async #resolve (path: string, abort?: ResolveOptions): Promise<CID> {
    const [, plain] = /^\/ip(?:fs|ld)\/([^/]+)\/?$/.exec(path) ?? []
    if (plain === undefined) return await this.#components.connector.resolve(path, abort)
    try {
      return CID.parse(plain)
    } catch (error) {
      throw new InvalidValueError('path', errorText(error), { cause: error })
    }
  }

  #refuseFollower (): void {
    if (this.#components.options.followerMode) throw new FollowerModeError()
  }
}

/**
 * Returns the pin to commit for a shard that may already be pinned. If the existing pin has higher replication factors,
 * the result keeps those factors and the existing holders, because the shard may also belong to other content.
 */
function sharing (pin: Pin, existing: Pin | undefined): Pin {
  if (pin.type !== 'shard-pin' || existing === undefined || !hasHigherFactor(existing, pin)) return pin
  const { replicationFactorMin, replicationFactorMax } = existing
  const allocations = isEverywhere(existing) ? existing.allocations : union(existing.allocations, pin.allocations)
  return { ...pin, replicationFactorMin, replicationFactorMax, allocations }
}

/** Gives a pin an encryption mark, unless it has its own. A version has that in its record. */
const withDefaultMark = (pin: Pin, mark: EncryptionMark | undefined): Pin =>
  mark === undefined || recordKey in pin.metadata || markInMetadata(pin.metadata) !== undefined
    ? pin
    : { ...pin, metadata: withMark(pin.metadata, mark) }

/** Placeholder CID for content that is still being added. */
const unknownCid = CID.parse('bafkqaaa')
