/**
 * Tracks the known cluster peers: which are reachable, which have stopped sending pings (`silent`), and which are tabs.
 * The list is loaded once and shared by all views.
 */
import { isLarge } from '../../../src/api/overview/triage.ts'
import type { Member as ClusterMember } from '../../../src/cluster/types.ts'
import { subscribeTo } from '../listeners.ts'
import { httpStatus } from '../problem.ts'
import type { Session } from './session.ts'

export interface Member {
  readonly id: string
  readonly name: string
  readonly isTab: boolean
  /** The hashed ID of the computer on which the member runs, if known. */
  readonly host?: string | undefined
  /**
   * Whether the member is sending pings. The state is `awaited` if the dashboard's peer has just started and has not
   * received a ping from this member yet.
   */
  readonly state: 'present' | 'awaited' | 'silent'
  /** Unix time in ms, or undefined if the peer has never been seen. */
  readonly lastSeen?: number | undefined
  readonly portable?: boolean | undefined
}

const memberOf = ({ id, name, kind, lastSeen, host, portable }: ClusterMember, state: Member['state']): Member => ({
  id: id.toString(),
  name,
  isTab: kind === 'tab',
  state,
  lastSeen,
  host,
  portable
})

/** In a large cluster, the delay in ms within which the reactions to changes of members are combined. */
const batchDelay = 5_000

export class Members {
  self = ''
  readonly #session: Session
  readonly #listeners = new Set<() => void>()
  readonly #due = new Set<() => void>()
  #byId = new Map<string, Member>()
  #fetching: Promise<void> | undefined
  #isChecking = false
  #isStale = false
  #calls = new AbortController()
  /**
   * True if the dashboard is connected to a Go peer or an older pinswarm peer. These can list only the peers that
   * respond.
   */
  #isLegacy = false

  constructor (session: Session) {
    this.#session = session
    session.live.subscribe(['member:changed'], (event) => {
      if (event.type === 'member:changed') this.#changed(event.data)
    })
    session.live.subscribe(['peer:connected', 'peer:disconnected', 'alert:raised'], () => {
      if (this.#isLegacy) this.refresh()
    })
    // Refreshes the list when the event stream opens, because peers that joined earlier produced no event.
    session.live.onState(() => {
      if (session.live.state === 'live' && (this.#byId.size > 0 || this.#fetching !== undefined)) this.refresh()
    })
    session.live.subscribe(['events:dropped'], () => {
      // Aborts pending requests, because a request made before an interruption may never be answered.
      this.#calls.abort()
      this.#calls = new AbortController()
      this.refresh()
    })
  }

  get all (): readonly Member[] {
    return [...this.#byId.values()]
  }
  get servers (): readonly Member[] {
    return this.all.filter(({ isTab }) => !isTab)
  }

  /** True if views must neither show nor query every member. */
  get isLarge (): boolean {
    return isLarge(this.#byId.size)
  }
  get isLegacy (): boolean {
    return this.#isLegacy
  }
  get (id: string): Member | undefined {
    return this.#byId.get(id)
  }
  isTab (id: string): boolean {
    return this.#byId.get(id)?.isTab === true
  }
  isSilent (id: string): boolean {
    return this.#byId.get(id)?.state === 'silent'
  }
  nameOf (id: string): string {
    return this.#byId.get(id)?.name ?? ''
  }

  readonly onChange = subscribeTo(this.#listeners)

  /** Runs a reaction to a changed member: at once in a small cluster, and once for many changes in a large one. */
  react (reaction: () => void): void {
    if (!this.isLarge) return reaction()
    if (this.#due.size === 0) {
      setTimeout(() => {
        const due = [...this.#due]
        this.#due.clear()
        for (const each of due) each()
      }, batchDelay)
    }
    this.#due.add(reaction)
  }

  /** Resolves once the ID of the connected peer is known. */
  async selfKnown (): Promise<void> {
    if (this.self === '') this.self = (await this.#session.client.id({ signal: this.#calls.signal })).id.toString()
  }

  /** Resolves once the peer list has been fetched, or the attempt has failed. */
  async known (): Promise<void> {
    if (this.#byId.size > 0) return
    this.refresh()
    await this.#fetching
  }

  /** Refetches the peer list. Calls made during a fetch are coalesced into one more fetch. */
  readonly refresh = (): void => {
    if (this.#session.account !== undefined) return
    if (this.#fetching !== undefined) {
      this.#isStale = true
      return
    }
    this.#isStale = false
    // Keeps the previous list on failure. The list is fetched again when the event stream reconnects.
    this.#fetching = this.#fetch().catch(() => {}).finally(() => {
      this.#fetching = undefined
      if (this.#isStale) this.react(this.refresh)
    })
  }

  /** Refetches the members if the connected peer was renamed. A peer emits no event for its own renaming. */
  readonly checkOwnName = (): void => {
    if (this.#isChecking) return
    this.#isChecking = true
    // Ignore errors, because the next check tries again.
    void this.#session.client.id({ signal: this.#calls.signal }).then(({ id, peerName }) => {
      if (peerName !== this.nameOf(id.toString())) this.refresh()
    }, () => {}).finally(() => {
      this.#isChecking = false
    })
  }

  #changed (member: ClusterMember): void {
    // If the member list has not been loaded yet, fetch the whole list instead of applying this update.
    if (this.#byId.size === 0) return this.refresh()
    if (member.state === 'gone') this.#byId.delete(member.id.toString())
    else this.#byId.set(member.id.toString(), memberOf(member, member.state))
    // If a fetch is in progress, its response may be older than this event, so the list must be fetched again
    // afterwards.
    if (this.#fetching !== undefined) this.#isStale = true
    this.react(this.#notify)
  }

  readonly #notify = (): void => {
    for (const listener of this.#listeners) listener()
  }

  async #fetch (): Promise<void> {
    const [members] = await Promise.all([this.#list(), this.selfKnown()])
    this.#byId = new Map(members.map((member) => [member.id, member]))
    this.#notify()
  }

  async #list (): Promise<readonly Member[]> {
    const { client } = this.#session
    const { signal } = this.#calls
    try {
      return (await client.members({ signal })).flatMap((member) =>
        member.state === 'gone' ? [] : [memberOf(member, member.state)]
      )
    } catch (error) {
      if (httpStatus(error) !== 404) throw error
      this.#isLegacy = true
    }
    const found: Member[] = []
    for await (const { id, peerName, light, error } of client.peers({ signal })) {
      // An unreachable peer reports no details, so keep its previous name and whether it is a browser tab.
      const before = this.#byId.get(id.toString())
      const isSilent = error !== ''
      found.push({
        id: id.toString(),
        name: peerName === '' ? before?.name ?? '' : peerName,
        isTab: isSilent ? before?.isTab ?? false : light === true,
        state: isSilent ? 'silent' : 'present'
      })
    }
    return found
  }
}

const known = new WeakMap<Session, Members>()

/** Returns the peer list of a session's cluster. */
export function membersOf (session: Session): Members {
  const members = known.get(session) ?? new Members(session)
  known.set(session, members)
  return members
}
