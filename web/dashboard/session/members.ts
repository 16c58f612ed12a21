/**
 * The members that the peer knows: which are reachable, which are silent, and which are tabs. They are loaded once for
 * all views.
 */
import type { Member as ClusterMember } from '../../../src/cluster/types.ts'
import { answerCode } from '../problem.ts'
import type { Session } from './session.ts'

export interface Member {
  readonly id: string
  readonly name: string
  readonly isTab: boolean
  /** `awaited`: the peer that is asked has just started, and has not heard it yet. */
  readonly state: 'present' | 'awaited' | 'silent'
  /** Unix ms; undefined where it was never heard. */
  readonly lastSeen?: number | undefined
}

const memberOf = ({ id, name, kind, lastSeen }: ClusterMember, state: Member['state']): Member => ({
  id: id.toString(),
  name,
  isTab: kind === 'tab',
  state,
  lastSeen
})

export class Members {
  self = ''
  readonly #session: Session
  readonly #listeners = new Set<() => void>()
  #byId: ReadonlyMap<string, Member> = new Map()
  #asking: Promise<void> | undefined
  #isStale = false
  #calls = new AbortController()
  /** A peer of Go, or an older one of ours: it only knows who answers. */
  #isOld = false

  constructor (session: Session) {
    this.#session = session
    session.live.subscribe(['member:changed'], (event) => {
      if (event.type === 'member:changed') this.#changed(event.data)
    })
    session.live.subscribe(['peer:connected', 'peer:disconnected', 'alert:raised'], () => {
      if (this.#isOld) this.refresh()
    })
    // Who came before the stream was open was not told.
    session.live.onState(() => {
      if (session.live.state === 'live' && (this.#byId.size > 0 || this.#asking !== undefined)) this.refresh()
    })
    session.live.subscribe(['events:dropped'], () => {
      // After an interruption nobody may answer what was asked before it.
      this.#calls.abort()
      this.#calls = new AbortController()
      this.refresh()
    })
  }

  get all (): readonly Member[] {
    return [...this.#byId.values()]
  }
  /** Members that are no tabs. */
  get fullCount (): number {
    return this.all.filter(({ isTab }) => !isTab).length
  }
  get silentCount (): number {
    return this.all.filter(({ state }) => state === 'silent').length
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

  readonly onChange = (listener: () => void): () => void => {
    this.#listeners.add(listener)
    return () => {
      this.#listeners.delete(listener)
    }
  }

  /** Resolves once it is known who is asked. */
  async selfKnown (): Promise<void> {
    if (this.self === '') this.self = (await this.#session.client.id({ signal: this.#calls.signal })).id.toString()
  }

  /** Resolves once the members were asked for. */
  async known (): Promise<void> {
    if (this.#byId.size > 0) return
    this.refresh()
    await this.#asking
  }

  /** Asks again; calls that come while one is under way become one more. */
  readonly refresh = (): void => {
    if (this.#asking !== undefined) {
      this.#isStale = true
      return
    }
    this.#isStale = false
    this.#asking = this.#ask().catch(() => {}).finally(() => {
      this.#asking = undefined
      if (this.#isStale) this.refresh()
    })
  }

  #changed (member: ClusterMember): void {
    // One alone is not the list.
    if (this.#byId.size === 0) return this.refresh()
    const members = new Map(this.#byId)
    if (member.state === 'gone') members.delete(member.id.toString())
    else members.set(member.id.toString(), memberOf(member, member.state))
    this.#byId = members
    // What is on its way may be older.
    if (this.#asking !== undefined) this.#isStale = true
    this.#tell()
  }

  #tell (): void {
    for (const listener of this.#listeners) listener()
  }

  async #ask (): Promise<void> {
    const [members] = await Promise.all([this.#list(), this.selfKnown()])
    this.#byId = new Map(members.map((member) => [member.id, member]))
    this.#tell()
  }

  async #list (): Promise<readonly Member[]> {
    const { client } = this.#session
    const { signal } = this.#calls
    try {
      return (await client.members({ signal })).flatMap((member) =>
        member.state === 'gone' ? [] : [memberOf(member, member.state)]
      )
    } catch (error) {
      if (answerCode(error) !== 404) throw error
      this.#isOld = true
    }
    const found: Member[] = []
    for await (const { id, peerName, light, error } of client.peers({ signal })) {
      // A peer that does not answer tells nothing about itself: what it said before stands.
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

/** The members of a session's cluster. */
export function membersOf (session: Session): Members {
  const members = known.get(session) ?? new Members(session)
  known.set(session, members)
  return members
}
