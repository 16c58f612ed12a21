/**
 * Decides which absences are normal. A trusted portable server may be away for a week from when it last had all its
 * files. A portable server itself may be out of contact with any other server for a week.
 */
import type { TaskGroup } from '../../../base/async/task-group.ts'
import { type AbortOptions, errorText, monotonicTime, timeSince } from '../../../base/component.ts'
import type { ReplicationComponents } from '../../../cluster/assembly/replication-service.ts'
import type { Member } from '../../../cluster/types.ts'
import type { Excuse } from '../reconciler/assessment.ts'
import { absenceKey, decodeAbsences, encodeAbsences, type Moment } from './absence-record.ts'
import { Completeness } from './completeness.ts'

export const quietWeek = 7 * 24 * 3_600_000
/** The interval in ms at which the record is stored. */
const saveInterval = 600_000

export interface Absence {
  readonly excuse: Excuse
  /** The Unix time in ms at which the quiet week ends. */
  readonly until: number
}

export class Absences {
  readonly #components: ReplicationComponents
  readonly #completeness: Completeness
  #complete = new Map<string, Moment>()
  #contact = new Map<string, Moment>()
  /** The portable servers that have been away, and have not caught up since. */
  readonly #returning = new Set<string>()
  /** The total running time minus the monotonic time. */
  #offset: number
  /** The monotonic time at which a server was last absent within its quiet week, or catching up afterwards. */
  #absentAt = -Infinity
  #savedAt = -Infinity

  constructor (components: ReplicationComponents) {
    this.#components = components
    this.#completeness = new Completeness(components)
    this.#offset = -monotonicTime(components.clock)
  }

  /** True if this server is portable. */
  get isPortable (): boolean {
    const { options } = this.#components
    return !options.followerMode && options.traits()?.includes('portable') === true
  }

  /** True during a normal absence, during the catch-up that follows it, and then for the grace period. */
  get isRecent (): boolean {
    const { clock, options } = this.#components
    return monotonicTime(clock) - this.#absentAt < options.replicationGracePeriod
  }

  /** Returns true if another server says that it is portable, and is trusted. */
  claimsPortable ({ id, portable }: Member): boolean {
    return portable === true && this.#components.consensus.trust.isTrusted(id)
  }

  /**
   * Returns the quiet week that applies to a member, if any. That of a portable server also applies while it is online,
   * because it may be leaving or catching up.
   */
  of (member: Member): Absence | undefined {
    const id = member.id.toString()
    const isUnreached = member.state !== 'present' && this.isPortable
    return (this.claimsPortable(member) ? this.#weekFrom(this.#complete.get(id), 'away') : undefined)
      ?? (isUnreached ? this.#weekFrom(this.#contact.get(id), 'unreached') : undefined)
  }

  /** Returns true if a member is not online, and that is no reason for an alert. */
  readonly isExcused = (member: Member): boolean => member.state !== 'present' && this.of(member) !== undefined

  /** Loads the record, and observes the servers every `interval` ms until `tasks` stops. */
  async start (tasks: Pick<TaskGroup, 'repeat'>, interval: number): Promise<void> {
    await this.#load()
    tasks.repeat('the check of the portable servers', interval, async (options) => await this.#observe(options))
  }

  /** Never rejects. Without the record, an absence only raises its alert earlier. */
  async save (): Promise<void> {
    const { store, clock, log } = this.#components
    // Entries that stay behind do no harm, because they only grow older.
    if (this.#complete.size + this.#contact.size === 0) return
    this.#savedAt = monotonicTime(clock)
    const value = encodeAbsences({ uptime: this.#uptime(), complete: this.#complete, contact: this.#contact })
    await store?.batch([{ type: 'put', key: absenceKey, value }])
      .catch((error: unknown) => log.warn('failed to store the state of the portable servers:', errorText(error)))
  }

  #uptime (): number {
    return Math.round(this.#offset + monotonicTime(this.#components.clock))
  }

  /** The calendar also counts sleep and downtime. The running time ends the week even if the clock is set back. */
  #weekFrom (moment: Moment | undefined, excuse: Excuse): Absence | undefined {
    if (moment === undefined) return undefined
    const [{ clock }, [time, uptime]] = [this.#components, moment]
    const left = quietWeek - Math.max(timeSince(clock, time), this.#uptime() - uptime)
    return left > 0 ? { excuse, until: clock.now() + left } : undefined
  }

  async #observe (options: AbortOptions): Promise<void> {
    const { self, members, clock } = this.#components
    const servers = members().filter(({ id, kind }) => kind === 'server' && !id.equals(self))
    const portable = servers.filter((member) => this.claimsPortable(member))
    const wasReturning = this.#returning.size
    this.#contact = new Map((this.isPortable ? servers : []).flatMap(({ id, state, lastSeen }) => {
      const known = state === 'present' ? undefined : this.#contact.get(id.toString())
      const moment = known ?? (lastSeen === undefined ? undefined : [Math.round(lastSeen), this.#uptime()] as const)
      return moment === undefined ? [] : [[id.toString(), moment]]
    }))
    await Promise.all(portable.map(async (member) => await this.#check(member, options)))
    const ids = new Set(portable.map(({ id }) => id.toString()))
    for (const known of [this.#complete, this.#returning]) {
      for (const id of known.keys()) if (!ids.has(id)) known.delete(id)
    }
    const isReturning = (member: Member): boolean =>
      this.#returning.has(member.id.toString()) && this.of(member) !== undefined
    if (servers.some(this.isExcused) || portable.some(isReturning)) this.#absentAt = monotonicTime(clock)
    if (wasReturning !== this.#returning.size || monotonicTime(clock) - this.#savedAt >= saveInterval) await this.save()
  }

  async #check ({ id: peer, state }: Member, options: AbortOptions): Promise<void> {
    const id = peer.toString()
    const moment = [Math.round(this.#components.clock.now()), this.#uptime()] as const
    if (state !== 'present') {
      this.#returning.add(id)
      this.#completeness.forget(id)
    } else if (await this.#completeness.check(peer, options)) {
      this.#returning.delete(id)
      this.#complete.set(id, moment)
    }
  }

  async #load (): Promise<void> {
    const { store, clock, log } = this.#components
    try {
      const bytes = await store?.get(absenceKey)
      if (bytes === undefined) return
      const { uptime, complete, contact } = decodeAbsences(bytes)
      // A crash has lost up to one interval. Counting it at each start keeps repeated crashes from stopping the time.
      this.#offset = uptime + saveInterval - monotonicTime(clock)
      ;[this.#complete, this.#contact] = [new Map(complete), new Map(contact)]
    } catch (error) {
      log.warn('failed to read the state of the portable servers, so their absence raises alerts:', errorText(error))
    }
  }
}
