/**
 * Unpins the versions that the retention settings no longer protect, once the holders have confirmed that they store
 * the versions that replace them.
 */
import type { PeerId } from '@libp2p/interface'
import { CID } from 'multiformats/cid'
import { type AbortOptions, errorText, monotonicTime } from '../../base/component.ts'
import { plural } from '../../base/encoding/counts.ts'
import type { EditorContext } from '../../cluster/components.ts'
import { awaitConfirmation, type Confirmation, Holders } from '../../cluster/holders/holders.ts'
import { statusRequests } from '../../cluster/holders/status-requests.ts'
import { timingFor } from '../../cluster/holders/timing.ts'
import { clockLead } from '../../cluster/members/clock-skew.ts'
import { machineName } from '../../cluster/members/machine-name.ts'
import { isOnline, onlineServers } from '../../cluster/members/peer-profile.ts'
import { catchUp, requireSynced } from '../../cluster/pins/bulk.ts'
import { headsOf } from '../../content/versions/history.ts'
import type { NameState } from '../../content/versions/names.ts'
import { readName, readNames } from '../../content/versions/reader.ts'
import { type Expendable, expendableVersions } from '../../content/versions/retention.ts'
import { isEverywhere, type Pin } from '../../model/pin/pin.ts'
import { ClockJumps } from './clock-jumps.ts'

export class VersionPruner {
  readonly #components: EditorContext
  readonly #holders: Holders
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
    return `Old versions of ${JSON.stringify(name)}${others} could not be removed for a day, and take up space. `
      + `${blocked.reason}. For the remedy, run "pinswarm status"`
  }

  /**
   * Forgets when a version was replaced. Call it when a pin leaves the pinset, so that a restored version gets the full
   * retention delay again.
   */
  unpinned (cid: CID): void {
    if (this.#replacedAt.size > 0) this.#replacedAt.delete(cid.toString())
  }

  async run (abort: AbortOptions): Promise<void> {
    const { options, consensus, freshness, clock, log } = this.#components
    if (options.followerMode || consensus.trust.includesSelf?.() === false || freshness.hasLostChanges) {
      return this.#blocked.clear()
    }
    await this.#jumps.check()
    const due = new Set<string>()
    for await (const state of readNames(consensus.log.pinset, abort)) {
      if (this.#expendable(state).length > 0) due.add(state.name)
    }
    this.#blocked = new Map([...this.#blocked].filter(([name]) => due.has(name)))
    for (const name of due) {
      const reason = await this.#prune(name, abort).catch((error: unknown) => {
        abort.signal?.throwIfAborted()
        log.warn(`failed to remove old versions of ${JSON.stringify(name)}:`, errorText(error))
        return `The last attempt failed: ${errorText(error)}`
      })
      if (reason === undefined) this.#blocked.delete(name)
      else this.#blocked.set(name, { since: this.#blocked.get(name)?.since ?? monotonicTime(clock), reason })
    }
  }

  /** Updates `#replacedAt` for the versions of a name, and returns the versions that may be removed. */
  #expendable (state: NameState): readonly Expendable[] {
    const { clock, options, isClockReliable } = this.#components
    const [time, heads] = [monotonicTime(clock), new Set(headsOf(state))]
    for (const version of state.versions) {
      if (heads.has(version)) this.#replacedAt.delete(version.cid)
      else if (!this.#replacedAt.has(version.cid)) this.#replacedAt.set(version.cid, time)
    }
    return expendableVersions(state, {
      now: isClockReliable() && this.#jumps.isSteady
        ? clock.now() - (clockLead(this.#components) ?? Infinity)
        : -Infinity,
      replacedFor: ({ cid }) => time - (this.#replacedAt.get(cid) ?? time),
      delay: options.replicationGracePeriod
    }).filter(({ version }) => !this.#keeps(version.cid))
  }

  /**
   * Returns the versions to remove. For each one, `needs` lists the versions that must first be confirmed as stored.
   */
  async #plan (name: string, abort: AbortOptions): Promise<ReadonlyArray<{ cid: string, needs: readonly string[] }>> {
    await catchUp(this.#components, abort)
    await requireSynced(this.#components, abort)
    const state = await readName(this.#components.consensus.log.pinset, name, abort)
    if (typeof state !== 'object') return []
    return this.#expendable(state).map(({ version, duplicateOf = state.current }) => ({
      cid: version.cid,
      needs: [state.current.cid, duplicateOf.cid]
    }))
  }

  /** Removes the expendable versions of a name. Returns the reason if that is blocked. */
  async #prune (name: string, abort: AbortOptions): Promise<string | undefined> {
    const { consensus: { log: pinLog }, log } = this.#components
    const planned = await this.#plan(name, abort)
    const confirmed = new Set<string>()
    let blocker: string | undefined
    for (const cid of new Set(planned.flatMap(({ needs }) => needs))) {
      const replaced = planned.filter(({ needs }) => needs.includes(cid)).map((each) => CID.parse(each.cid))
      const reason = await this.#whyUnconfirmed(CID.parse(cid), replaced, abort)
      if (reason === undefined) confirmed.add(cid)
      // Stop if the first check fails: it is for the current version, on which every removal depends.
      else if (confirmed.size === 0) return reason
      blocker ??= reason
    }
    // Plan again, because the checks can take a long time. The confirmed versions must still exist, and the settings
    // must still allow each removal.
    const stillDue = new Set((await this.#plan(name, abort)).map(({ cid }) => cid))
    for (const cid of confirmed) if (!await pinLog.pinset.has(CID.parse(cid), abort)) return undefined
    const removed = planned.filter(({ cid, needs }) => stillDue.has(cid) && needs.every((each) => confirmed.has(each)))
    for (const { cid } of removed) await pinLog.delete(CID.parse(cid), abort)
    if (removed.length > 0) log.info(`removed ${plural(removed.length, 'old version')} of ${JSON.stringify(name)}`)
    return blocker
  }

  /**
   * Waits until the minimum number of holders have verified their copies of a version, which permits the removal of the
   * versions in `replaced`. Returns the reason if too few holders can do so.
   *
   * A holder that has no space for the version is excused once another has hashed its copy. It may be full of the very
   * versions that wait for it.
   */
  async #whyUnconfirmed (cid: CID, replaced: readonly CID[], { signal }: AbortOptions): Promise<string | undefined> {
    const { consensus: { log: { pinset } }, clock, log, minimumOfAll } = this.#components
    const pin = await pinset.get(cid, { signal })
    if (pin === undefined) return 'The version that replaces them was removed'
    const holders = this.#holders
    const [candidates, needed] = isEverywhere(pin)
      ? [holders.servers(), minimumOfAll?.() ?? 2]
      : [pin.allocations, Math.max(1, pin.replicationFactorMin)]
    const hash = !await this.#keepsAllCopies(pin, candidates, replaced, { signal })
    const confirm = async (count: number, hashes: boolean): Promise<Confirmation> =>
      await awaitConfirmation({ holders, clock }, cid, candidates, { signal, needed: count, hash: hashes })
    const { isEnough, confirmed, problems } = await confirm(needed, hash)
    if (isEnough) return undefined
    const full = confirmed === 0 ? 0 : await this.#countFull(pin, candidates, { signal })
    if (full > 0 && confirmed + full >= needed) {
      const others = await confirm(confirmed, true)
      if (others.isEnough && others.hashedBy !== undefined) return undefined
    }
    log.debug('keeping old versions, because %s is not confirmed: %s', cid, problems.join('; '))
    const causes = problems.length === 0 ? ['too few of its holders are online'] : problems.slice(0, 3)
    return `The version that replaces them has ${confirmed} of ${needed} confirmed copies: ${
      this.#withNames(causes.join('; '))
    }`
  }

  /** Counts the holders that have no space for a pin. A server with a storage budget need not hold every pin. */
  async #countFull (pin: Pin, holders: readonly PeerId[], abort: AbortOptions): Promise<number> {
    const { monitor } = this.#components
    const requests = statusRequests(this.#components)
    const responses = await Promise.all(
      holders.filter((peer) =>
        isOnline(monitor, peer) && !(isEverywhere(pin) && monitor.latestPing(peer)?.partial === true)
      )
        .map(async (peer) => await requests.statuses(peer.toString(), [pin.cid.toString()], abort))
    )
    return responses.filter((response) => typeof response !== 'string' && response[0]?.outOfSpace === true).length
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
    replaced: readonly CID[],
    { signal }: AbortOptions
  ): Promise<boolean> {
    const { consensus: { log: { pinset } }, monitor, clock } = this.#components
    const former = new Map<string, PeerId>()
    for (const cid of replaced) {
      const old = await pinset.get(cid, { signal })
      if (old === undefined || (isEverywhere(old) && !isEverywhere(pin))) return false
      for (const peer of isEverywhere(old) ? onlineServers(monitor) : old.allocations) former.set(peer.toString(), peer)
    }
    const peers = [...former.values()]
    if (!peers.every((peer) => candidates.some((candidate) => candidate.equals(peer)))) return false
    const options = { signal, needed: peers.length, hash: false }
    return (await awaitConfirmation({ holders: this.#holders, clock }, pin.cid, peers, options)).isEnough
  }
}
