/**
 * Unpins the versions that the retention settings no longer protect, once the holders have confirmed that they store
 * the versions that replace them. Also thins out a name that has reached the limit of versions.
 */
import type { PeerId } from '@libp2p/interface'
import { CID } from 'multiformats/cid'
import { type AbortOptions, errorText, monotonicTime } from '../../base/component.ts'
import { plural } from '../../base/encoding/counts.ts'
import type { EditorContext } from '../../cluster/components.ts'
import { awaitConfirmation, type Confirmation, type ConfirmOptions, Holders } from '../../cluster/holders/holders.ts'
import { statusRequests } from '../../cluster/holders/status-requests.ts'
import { timingFor } from '../../cluster/holders/timing.ts'
import { clockLead } from '../../cluster/members/clock-skew.ts'
import { machineName } from '../../cluster/members/machine-name.ts'
import { isOnline, onlineServers } from '../../cluster/members/peer-profile.ts'
import { catchUp } from '../../cluster/pins/bulk.ts'
import { headsOf, maxVersions, settingsOf } from '../../content/versions/history.ts'
import type { NameState, NameVersion, RetentionSettings } from '../../content/versions/names.ts'
import { readName, readNames } from '../../content/versions/reader.ts'
import {
  closestVersions,
  type Expendable,
  expendableVersions,
  type RetentionTimes,
  thinnableVersions
} from '../../content/versions/retention.ts'
import { isEverywhere, type Pin } from '../../model/pin/pin.ts'
import { ClockJumps } from './clock-jumps.ts'
import { isLower, keepingOptions, tooManyVersions } from './retention-rules.ts'
import { type Spare, SpareVersions } from './spare-versions.ts'

interface Decision {
  /** The CIDs of the versions that must stay. */
  readonly kept: readonly string[]
  /** The cause and the remedy, if a version that is due for removal must stay. */
  readonly reason?: string | undefined
}

/** A publish thins a name down to this many versions, so that the holders are not queried for each publish. */
const thinnedVersions = Math.floor(0.95 * maxVersions)
/** The limit for a change of settings, and for a name whose removable versions a silent holder may need. */
const hardLimit = 1.5 * maxVersions

const listOf = (peers: readonly PeerId[]): string => [...new Set(peers.map(String))].slice(0, 3).join(', ')

function shortageReason (
  copies: number,
  needed: number,
  full: readonly PeerId[],
  spares: readonly Spare[],
  settings: RetentionSettings
): string {
  const silent = spares.filter(({ isKnown }) => !isKnown).map(({ holder }) => holder)
  return `They are kept as a spare copy. The version that replaces them has ${copies} of ${needed} copies, because it `
    + `does not fit on ${listOf(full)}. `
    + (silent.length === 0 ? '' : `It is also unknown which versions are stored on ${listOf(silent)}. `)
    + 'Add another machine, or make space there: free disk space, or run "pinswarm settings set storage-limit=SIZE". '
    + `To keep fewer versions, lower ${keepingOptions(settings)} with "pinswarm name set"`
}

export class VersionPruner {
  readonly #components: EditorContext
  readonly #holders: Holders
  readonly #spares: SpareVersions
  readonly #keeps: (cid: string) => boolean
  /** The monotonic time at which this server first saw that each version was replaced, by CID. */
  readonly #replacedAt = new Map<string, number>()
  /** The names whose expendable versions could not be removed, with the monotonic time of the first failed attempt. */
  #blocked = new Map<string, { readonly since: number, readonly reason: string }>()
  readonly #jumps: ClockJumps
  readonly #day: number

  constructor (components: EditorContext, keeps: (cid: string) => boolean = () => false) {
    this.#keeps = keeps
    this.#components = components
    this.#holders = new Holders(components)
    this.#spares = new SpareVersions(components, this.#holders)
    this.#day = timingFor(components.options.replicationGracePeriod).day
    this.#jumps = new ClockJumps(components, this.#day)
  }

  /** Returns the cause and the remedy if retention has been blocked for a day. */
  problem (): string | undefined {
    const now = monotonicTime(this.#components.clock)
    const overdue = [...this.#blocked].filter(([, { since }]) => now - since >= this.#day)
    const [[name, blocked] = []] = overdue
    if (blocked === undefined) return undefined
    const others = overdue.length === 1 ? '' : ` and of ${plural(overdue.length - 1, 'other name')}`
    return `Old versions of ${JSON.stringify(name)}${others} could not be removed for a day. ${blocked.reason}`
  }

  /**
   * Forgets when a version was replaced. Call it when a pin leaves the pinset, so that a restored version gets the full
   * retention delay again.
   */
  unpinned (cid: CID): void {
    if (this.#replacedAt.size > 0) this.#replacedAt.delete(cid.toString())
  }

  /** Calls `visit` with each name, so that other checks need no scan of their own. */
  async run (abort: AbortOptions, visit?: (state: NameState) => void): Promise<void> {
    const { options, consensus, freshness, clock, log } = this.#components
    if (options.followerMode || consensus.trust.includesSelf?.() === false || freshness.is('lost')) {
      return this.#blocked.clear()
    }
    await this.#jumps.check()
    const due = new Set<string>()
    for await (const state of readNames(consensus.log.pinset, abort)) {
      visit?.(state)
      if (this.#expendable(state).length > 0) due.add(state.name)
    }
    this.#blocked = new Map([...this.#blocked].filter(([name]) => due.has(name)))
    for (const name of due) {
      const reason = await this.#prune(name, abort).catch((error: unknown) => {
        abort.signal?.throwIfAborted()
        log.warn(`failed to remove old versions of ${JSON.stringify(name)}:`, errorText(error))
        return `The last attempt failed: ${errorText(error)}. For the remedy, run "pinswarm status"`
      })
      if (reason === undefined) this.#blocked.delete(name)
      else this.#blocked.set(name, { since: this.#blocked.get(name)?.since ?? monotonicTime(clock), reason })
    }
  }

  /**
   * Makes room for a version with the `wanted` content and settings, or throws if the name has none. The name must be
   * locked.
   */
  async makeRoom (
    state: NameState,
    wanted: RetentionSettings & Pick<NameVersion, 'content'>,
    abort: AbortOptions
  ): Promise<void> {
    const count = state.versions.length
    // Lower settings are the remedy for a full name. They apply once they are stored.
    if (count < maxVersions || isLower(wanted, settingsOf(state))) return
    const { removed, obstacle } = await this.#thin(state, wanted, abort)
    const mayExceed = obstacle !== undefined || wanted.content === state.current.content
    if (count - removed >= (mayExceed ? hardLimit : maxVersions)) throw tooManyVersions(state, obstacle)
  }

  /**
   * Removes some versions that only the grace period or the default of a job keeps. Unlike `#prune`, it needs no minimum
   * of copies, so that it also works while a holder is away. Each holder keeps its newest complete version instead.
   */
  async #thin (
    state: NameState,
    settings: RetentionSettings,
    abort: AbortOptions
  ): Promise<{ readonly removed: number, readonly obstacle?: string | undefined }> {
    const { consensus: { log: pinLog }, freshness, log } = this.#components
    await this.#jumps.check()
    const times = this.#timesOf(state)
    const thinnable = thinnableVersions(state, times, settings).filter(({ version }) => !this.#keeps(version.cid))
    if (thinnable.length === 0) return { removed: 0 }
    const objection = await freshness.objection('revise', abort)
    if (objection !== undefined) return { removed: 0, obstacle: `none can be removed, because ${objection}` }
    // A duplicate may be a holder's only complete version with a content that `keep` protects.
    const contents = new Set(thinnable.flatMap(({ duplicateOf }) => duplicateOf?.content ?? []))
    const spares = await this.#spares.newestComplete(await this.#pinsOf(state.versions, abort), contents, abort)
    const needed = new Set(spares.map(({ cid }) => cid))
    const candidates = new Set(thinnable.map(({ version }) => version).filter(({ cid }) => !needed.has(cid)))
    const excess = state.versions.length - thinnedVersions
    const due = expendableVersions(state, times, settings).map(({ version }) => version)
      .filter((version) => candidates.delete(version)).slice(0, excess)
    let removed = 0
    for (const { cid } of [...due, ...closestVersions(state, candidates, excess - due.length)]) {
      // The checks can take a long time, in which a version may have got a link, or its replacement been removed.
      if (this.#keeps(cid) || !await pinLog.pinset.has(CID.parse(state.current.cid), abort)) continue
      await pinLog.delete(CID.parse(cid), abort)
      removed++
    }
    if (removed > 0) log.info(`thinned out ${plural(removed, 'version')} of ${JSON.stringify(state.name)}`)
    const silent = spares.filter(({ isKnown }) => !isKnown).map(({ holder }) => holder)
    const obstacle = silent.length === 0 ? undefined : this.#withNames(
      `it is unknown which of them are stored on ${listOf(silent)}. For the remedy, run "pinswarm status"`
    )
    return { removed, obstacle }
  }

  #expendable (state: NameState): readonly Expendable[] {
    return expendableVersions(state, this.#timesOf(state)).filter(({ version }) => !this.#keeps(version.cid))
  }

  /** Updates `#replacedAt` for the versions of a name, and returns the times by which to judge them. */
  #timesOf (state: NameState): RetentionTimes {
    const { clock, options, isClockReliable } = this.#components
    const [time, heads] = [monotonicTime(clock), new Set(headsOf(state))]
    for (const version of state.versions) {
      if (heads.has(version)) this.#replacedAt.delete(version.cid)
      else if (!this.#replacedAt.has(version.cid)) this.#replacedAt.set(version.cid, time)
    }
    return {
      now: isClockReliable() && this.#jumps.isSteady
        ? clock.now() - (clockLead(this.#components) ?? Infinity)
        : -Infinity,
      replacedFor: ({ cid }) => time - (this.#replacedAt.get(cid) ?? time),
      delay: options.replicationGracePeriod
    }
  }

  async #pinsOf (versions: readonly NameVersion[], abort: AbortOptions): Promise<readonly Pin[]> {
    const pins: Pin[] = []
    for (const { cid } of versions) {
      const pin = await this.#components.consensus.log.pinset.get(CID.parse(cid), abort)
      if (pin !== undefined) pins.push(pin)
    }
    return pins
  }

  /** Reads the current state of a name, and returns its versions and those of them that may be removed. */
  async #plan (
    name: string,
    abort: AbortOptions
  ): Promise<{ readonly state?: NameState, readonly expendable: readonly Expendable[] }> {
    await catchUp(this.#components, 'revise', abort)
    const state = await readName(this.#components.consensus.log.pinset, name, abort)
    return typeof state === 'object' ? { state, expendable: this.#expendable(state) } : { expendable: [] }
  }

  /** Removes the expendable versions of a name. Returns the reason if some of them must stay. */
  async #prune (name: string, abort: AbortOptions): Promise<string | undefined> {
    const { consensus: { log: pinLog }, log } = this.#components
    const { state, expendable } = await this.#plan(name, abort)
    if (state === undefined) return undefined
    const removable = new Set(expendable.map(({ version }) => version.cid))
    const reliedOn: string[] = []
    let blocker: string | undefined
    // Every removal depends on the current version. That of a duplicate also depends on the version with its content.
    for (const newer of new Set([state.current, ...expendable.flatMap(({ duplicateOf }) => duplicateOf ?? [])])) {
      const versions = state.versions.filter(({ content }) => newer === state.current || content === newer.content)
      const due = new Set(versions.map(({ cid }) => cid).filter((cid) => removable.has(cid)))
      if (due.size === 0) continue
      const { kept, reason } = await this.#check(newer, versions, due, settingsOf(state), abort)
      for (const cid of kept) removable.delete(cid)
      reliedOn.push(newer.cid, ...kept)
      blocker ??= reason
    }
    if (removable.size === 0) return blocker
    // Plan again, because the checks can take a long time. The versions that stay must still exist, and the settings
    // must still allow each removal.
    const stillDue = (await this.#plan(name, abort)).expendable.map(({ version }) => version.cid)
    for (const cid of reliedOn) if (!await pinLog.pinset.has(CID.parse(cid), abort)) return undefined
    const removed = stillDue.filter((cid) => removable.has(cid))
    for (const cid of removed) await pinLog.delete(CID.parse(cid), abort)
    if (removed.length > 0) log.info(`removed ${plural(removed.length, 'old version')} of ${JSON.stringify(name)}`)
    return blocker
  }

  /**
   * Decides which of `versions` must stay, given that `newer` replaces those in `due`. None must stay once the minimum
   * number of holders have verified their copies of `newer`. If only full holders are missing from that number, their
   * spare versions stay. Otherwise, all stay.
   */
  async #check (
    newer: NameVersion,
    versions: readonly NameVersion[],
    due: ReadonlySet<string>,
    settings: RetentionSettings,
    abort: AbortOptions
  ): Promise<Decision> {
    const { clock, log, minimumOfAll } = this.#components
    const pins = await this.#pinsOf(versions, abort)
    const wanted = pins.find(({ cid }) => cid.toString() === newer.cid)
    if (wanted === undefined) return { kept: [...due], reason: 'The version that replaces them was removed' }
    const holders = this.#holders
    const [candidates, needed] = isEverywhere(wanted)
      ? [holders.servers(), minimumOfAll?.() ?? 2]
      : [wanted.allocations, Math.max(1, wanted.replicationFactorMin)]
    const confirm = async (count: number, options: ConfirmOptions): Promise<Confirmation> =>
      await awaitConfirmation({ holders, clock }, wanted.cid, candidates, { ...abort, ...options, needed: count })
    const unconfirmed = ({ confirmed, problems }: Confirmation): Decision => {
      log.debug('keeping old versions, because %s is not confirmed: %s', wanted.cid, problems.join('; '))
      const causes = problems.length === 0 ? ['too few of its holders are online'] : problems.slice(0, 3)
      return {
        kept: [...due],
        reason: `The version that replaces them has ${confirmed} of ${needed} confirmed copies: ${
          this.#withNames(causes.join('; '))
        }. For the remedy, run "pinswarm status"`
      }
    }
    // Blocks are read only if the statuses permit a removal, because a name can stay blocked for months.
    const reported = await confirm(needed, { byStatus: true })
    if (reported.isEnough) {
      const replaced = pins.filter(({ cid }) => due.has(cid.toString()))
      const checked = await confirm(needed, { hash: !await this.#keepsAllCopies(wanted, candidates, replaced, abort) })
      return checked.isEnough ? { kept: [] } : unconfirmed(checked)
    }
    const { confirmed } = reported
    const full = confirmed === 0 ? [] : await this.#fullHolders(wanted, candidates, abort)
    if (confirmed + full.length < needed) return unconfirmed(reported)

    const shortage = { wanted, needed, versions: pins, due }
    let spares = await this.#spares.find(shortage, false, abort)
    if ([...due].some((cid) => !spares.some((spare) => spare.cid === cid))) {
      const checked = await confirm(confirmed, { hash: true })
      if (!checked.isEnough) return unconfirmed(checked)
      if (checked.hashedBy === undefined) return unconfirmed(reported)
      spares = await this.#spares.find(shortage, true, abort)
    }
    const overdue = spares.filter(({ cid }) => due.has(cid))
    return {
      kept: spares.map(({ cid }) => cid),
      reason: overdue.length === 0
        ? undefined
        : this.#withNames(shortageReason(confirmed, needed, full, overdue, settings))
    }
  }

  /** Returns the holders that have no space for a pin. A server with a storage budget need not hold every pin. */
  async #fullHolders (pin: Pin, holders: readonly PeerId[], abort: AbortOptions): Promise<readonly PeerId[]> {
    const { monitor } = this.#components
    const requests = statusRequests(this.#components)
    const isFull = await Promise.all(holders.map(async (peer) => {
      if (!isOnline(monitor, peer) || (isEverywhere(pin) && monitor.latestPing(peer)?.partial === true)) return false
      const response = await requests.statuses(peer.toString(), [pin.cid.toString()], abort)
      return typeof response !== 'string' && response[0]?.outOfSpace === true
    }))
    return holders.filter((_, index) => isFull[index])
  }

  #withNames (text: string): string {
    return this.#components.members()
      .reduce((result, { id, name }) => result.replaceAll(id.toString(), () => machineName(id, name)), text)
  }

  /**
   * Returns true if every holder of the versions in `replaced` confirms that it stores all blocks of `pin`. Their removal
   * then gives up no copy of these blocks, so the blocks need not be hashed.
   */
  async #keepsAllCopies (
    pin: Pin,
    candidates: readonly PeerId[],
    replaced: readonly Pin[],
    { signal }: AbortOptions
  ): Promise<boolean> {
    const { monitor, clock } = this.#components
    const former = new Map<string, PeerId>()
    for (const old of replaced) {
      if (isEverywhere(old) && !isEverywhere(pin)) return false
      for (const peer of isEverywhere(old) ? onlineServers(monitor) : old.allocations) former.set(peer.toString(), peer)
    }
    const peers = [...former.values()]
    if (!peers.every((peer) => candidates.some((candidate) => candidate.equals(peer)))) return false
    const options = { signal, needed: peers.length, hash: false }
    return (await awaitConfirmation({ holders: this.#holders, clock }, pin.cid, peers, options)).isEnough
  }
}
