/** The commands that change the member list, with their safety checks. Only servers have them. */
import type { PeerId } from '@libp2p/interface'
import type { CID } from 'multiformats/cid'
import { forEachConcurrently } from '../../base/async/concurrently.ts'
import { Mutex } from '../../base/async/mutex.ts'
import { within } from '../../base/async/signals.ts'
import { TaskGroup } from '../../base/async/task-group.ts'
import { type AbortOptions, errorText, type Startable } from '../../base/component.ts'
import { peerIdFromText } from '../../base/encoding/peer-ids.ts'
import { CodedError, type ErrorCode } from '../../base/error-codes.ts'
import { listText } from '../../base/format-list.ts'
import { hasHeads } from '../../cluster/members/known-changes.ts'
import type { ClusterPeer } from '../../cluster/peer.ts'
import type { Introduction } from '../../network/join/welcome.ts'
import type { Replication } from '../repair/replication.ts'
import type { ListEnforcer } from './enforcer.ts'
import type { ListChange, ListSigner } from './list-signer.ts'
import type { MemberList } from './member-list.ts'
import { forgottenName, type Mode, modeId } from './records.ts'
import type { Sightings } from './sightings.ts'
import { mayWrite, remainingAccess, standingsOf } from './standings.ts'
import { type ChangeResult, type Decisions, isClosedTab, type PeerStanding } from './types.ts'

export interface ListManagerComponents {
  readonly peer: ClusterPeer<Replication>
  readonly signer: ListSigner
  readonly enforcer: ListEnforcer
  /** @default only the peers that are online, or were recently, have a known kind and time */
  readonly sightings?: Sightings
  /** Requests the CRDT heads of a peer that is not trusted. */
  readonly headsOf: (peer: PeerId) => Promise<readonly CID[] | undefined>
  readonly hasPublicInvitation: () => boolean
  /**
   * Returns true if this peer may create a member list: it has none yet, its configuration can be changed, and it has
   * no address of another server.
   */
  readonly mayCreateList?: () => Promise<boolean>
  /** Returns the creator's peer ID for each working private link. An entry is undefined if the creator is unknown. */
  readonly linkCreators?: () => ReadonlyArray<string | undefined>
  /** Called before this peer signs a revocation. Must not reject. */
  readonly beforeRevoking: (peer: string) => Promise<void>
  readonly rewards?: {
    readonly payer: string,
    /** Stops paying rewards to a revoked peer. Rejects with an error that lists the steps that are left to the user. */
    readonly remove: (peer: string, options: AbortOptions) => Promise<void>
  } | undefined
}

interface Plan {
  readonly changes: readonly ListChange[]
  readonly result: ChangeResult
}

/** How long a command waits for other peers to confirm a change of the list, in ms. */
const confirmationTime = 10_000
const maxCalls = 32

const refusal = (errorCode: ErrorCode, message: string): CodedError => new CodedError(message, { errorCode })

export class ListManager implements Startable {
  readonly #components: ListManagerComponents
  readonly #list: MemberList
  readonly #tasks: TaskGroup
  readonly #commands = new Mutex()
  #keyProblem = ''

  constructor (components: ListManagerComponents) {
    this.#components = components
    this.#list = components.signer.list
    this.#tasks = new TaskGroup(components.peer.context)
  }

  async start (): Promise<void> {
    const { options, log } = this.#components.peer.context
    const check = async (): Promise<void> => {
      const problem = await this.#listSelf().then(() => '', errorText)
      if (problem !== '' && problem !== this.#keyProblem) log.warn('failed to use the manager key:', problem)
      this.#keyProblem = problem
    }
    await check()
    this.#tasks.repeat('looking for the manager key', options.monitorPingInterval, check)
  }

  async stop (): Promise<void> {
    await this.#tasks.stop()
  }

  async status (): Promise<
    {
      key: string | undefined,
      mode: Mode,
      isManager: boolean,
      isNew: boolean,
      isFollower?: boolean,
      peers: readonly PeerStanding[],
      removed?: ReadonlyArray<{ readonly id: string, readonly name: string }>
    }
  > {
    // Check for the manager key now, because it may have been copied here since the last periodic check. Ignore a
    // failure, which that check logs.
    await this.#listSelf().catch(() => {})
    // Treat a damaged key as missing, so that a user who wants to replace it can still see the list. The periodic check
    // logs the damage.
    const isManager = await this.#components.signer.isManager().catch(() => false)
    const peers = this.#standings()
    const ids = new Set(peers.map(({ id }) => id))
    const removed = Array.from(this.#removed(), ([id, name]) => ({ id, name }))
      .filter(({ id }) => !ids.has(id))
    const { key, mode } = this.#list
    return {
      key,
      mode,
      isManager,
      isNew: await this.#isNew(peers),
      ...this.#components.peer.context.options.followerMode && { isFollower: true },
      peers,
      ...removed.length > 0 && { removed }
    }
  }

  /** Makes this peer the only manager. A follower can do that too, but must restart before it can change the list. */
  async replaceKey (): Promise<void> {
    this.#refuseRaft()
    await this.#commands.run(async () => await this.#components.signer.replaceKey(this.#self()))
  }

  /** Creates a member list if this server has none and has never met another server. */
  async createIfNew (): Promise<void> {
    await this.#commands.run(async () => {
      if (await this.#isNew(this.#standings())) await this.#components.signer.replaceKey(this.#self())
    })
  }

  /**
   * Adds a peer to the list after it has used an invitation. The peer becomes a reader instead of a member if its CRDT
   * `heads` show that it may have changes that this peer lacks. A peer of an earlier release sends no heads, and can
   * become a member only if it was never in the cluster.
   */
  async listInvited (peer: PeerId, { name, heads }: Introduction, role: 'member' | 'reader'): Promise<void> {
    const { peer: { context: { consensus: { trust }, log } }, signer } = this.#components
    const id = peer.toString()
    const isKnown = this.#list.isForgotten(id) || this.#standings().some((standing) => standing.id === id)
    const reason = role === 'reader' || mayWrite(trust, peer) || this.#needsPinset()
      ? undefined
      : await this.#whyNotMember(heads ?? (isKnown ? undefined : []))
    if (reason !== undefined) {
      log.warn('%s may have changes that this peer lacks, so its invitation makes it only a reader', name || id)
    }
    await signer.listInvited(id, name, reason === undefined ? role : 'reader')
  }

  async setMode (mode: Exclude<Mode, 'open'>, decisions: Decisions = {}): Promise<ChangeResult> {
    return await this.#command(async () => await this.#commit(await this.#plan(mode, decisions), decisions))
  }

  async setRole (peer: PeerId, role: 'member' | 'reader', decisions: Decisions = {}): Promise<ChangeResult> {
    return await this.#command(async () => {
      const wasRevoked = this.#list.roleOf(peer.toString()) === 'revoked'
      const result = await this.#commit(
        await this.#plan(this.#list.mode, decisions, [peer.toString(), role]),
        decisions
      )
      if (!wasRevoked || decisions.dryRun === true) return result
      const cancelling = this.#components.peer.replication?.drains.cancel(peer, this.#tasks)
      return { ...result, warnings: await failureOf('the machine is still drained', cancelling) }
    })
  }

  /**
   * Revokes a peer's access. The signal cancels only the initial checks: once the revocation is signed, all remaining
   * steps run.
   */
  async revoke (peer: PeerId, decisions: Decisions = {}, options: AbortOptions = {}): Promise<ChangeResult> {
    const { peer: { context, replication }, rewards, hasPublicInvitation, beforeRevoking, linkCreators } =
      this.#components
    const id = peer.toString()
    return await this.#command(async () => {
      const admitsStrangers = rewards !== undefined || hasPublicInvitation()
      const mode = this.#list.mode !== 'open' ? this.#list.mode : admitsStrangers ? 'restricted' : 'closed'
      const plan = await this.#plan(mode, decisions, [id, 'revoked'])
      if (decisions.force !== true && !this.#list.refuses(id)) await this.#requireOtherReplicas(peer, options)
      if (decisions.dryRun !== true) await beforeRevoking(id)
      const before = this.#standings()
      const result = await this.#commit(plan, decisions)
      if (decisions.dryRun === true) return result
      // Stop the rewards first. That marks the peer as draining, which would overwrite the record of its removal.
      const warnings = [
        ...await failureOf('rewards', rewards?.remove(id, this.#tasks)),
        ...await failureOf('repair waits for the grace period', replication?.drains.recordRemoval(peer))
      ]
      const creators = linkCreators?.() ?? []
      const remaining = {
        ...remainingAccess(context, this.#list, this.#standings(), before),
        links: creators.filter((creator) => creator === id).length,
        linksWithoutCreator: creators.filter((creator) => creator === undefined).length
      }
      return { ...result, warnings, remaining }
    })
  }

  /**
   * Revokes closed tabs, and omits them from the status from then on. Unlike `revoke`, this leaves the mode unchanged,
   * and lets each of them return with a new invitation.
   */
  async forgetTabs (ids: readonly string[]): Promise<ChangeResult> {
    return await this.#command(async () => {
      const standings = new Map(this.#standings().map((peer) => [peer.id, peer]))
      const changes = ids.filter((id) => !this.#list.isForgotten(id)).map((id): ListChange => {
        const standing = standings.get(id)
        if (standing === undefined || !isClosedTab(standing)) {
          throw refusal(
            'conflict',
            `${standing?.name || id} is not a closed browser on the member list. Nothing was changed`
          )
        }
        return { id, name: forgottenName, value: 'revoked' }
      })
      for (const { id } of changes) await this.#components.beforeRevoking(id)
      const { mode } = this.#list
      const result = { mode, previousMode: mode, undecided: [], demoted: [], unconfirmed: [], warnings: [] }
      return await this.#commit({ changes, result }, {})
    })
  }

  #self (): Pick<ListChange, 'id' | 'name'> {
    const { self, options } = this.#components.peer.context
    return { id: self.toString(), name: options.peername }
  }

  #standings (): readonly PeerStanding[] {
    const { peer, enforcer, sightings } = this.#components
    return standingsOf(peer.context, peer.members(), this.#list, enforcer.sync, sightings)
  }

  #removed (): ReadonlyMap<string, string> {
    return this.#components.peer.replication?.drains.removedNames() ?? new Map()
  }

  async #isNew (peers: readonly PeerStanding[]): Promise<boolean> {
    const { id: self } = this.#self()
    return this.#list.key === undefined && peers.every(({ id, kind }) => id === self || kind === 'tab')
      && await this.#components.mayCreateList?.() === true
  }

  /**
   * Returns true if this peer has lost its pinset, and no member can supply it. That is the state of a manager that
   * replaces a stolen one. The first invited member then defines the pinset, because there is none to compare it with.
   */
  #needsPinset (): boolean {
    const { id: self } = this.#self()
    return this.#components.peer.context.freshness.is('lost')
      && this.#list.peers().every(({ id }) => id === self || !this.#list.isMember(id))
  }

  async #listSelf (): Promise<void> {
    const { signer, peer } = this.#components
    const self = this.#self()
    const role = this.#list.roleOf(self.id)
    if (role === 'revoked' || peer.context.options.followerMode) return
    const hasKey = await signer.isManager()
    if (hasKey && role !== 'manager') await signer.set([{ ...self, value: 'manager' }])
    if (hasKey || role !== 'manager') return
    throw new Error('manager.key is missing or outdated. Restore it, or replace it with `pinswarm peers manage`')
  }

  #refuseRaft (): void {
    if (this.#components.peer.context.consensus.name === 'raft') {
      throw refusal(
        'conflict',
        'a Raft cluster has no member list. To lock a machine out, remove it and change the secret'
      )
    }
  }

  async #command (work: () => Promise<ChangeResult>): Promise<ChangeResult> {
    this.#refuseRaft()
    return await this.#tasks.track(this.#commands.run(async () => {
      await this.#components.signer.requireKey()
      if (this.#components.peer.context.options.followerMode) {
        const remedy = this.#list.roleOf(this.#self().id) === 'manager'
          ? 'Restart it'
          : 'Set cluster.follower_mode to false, and restart it'
        throw refusal('not_manager', `this machine has the manager key, but still runs as a reader. ${remedy}`)
      }
      await this.#listSelf()
      return await work()
    }))
  }

  /** Works out which changes of the list a command requires, and throws if one of them is not allowed. */
  async #plan (mode: Mode, decisions: Decisions, target?: readonly [string, ListChange['value']]): Promise<Plan> {
    const { members = [], readers = [], unlisted = [], force = false, dryRun = false } = decisions
    const previousMode = this.#list.mode
    const standings = new Map(this.#standings().map((peer) => [peer.id, peer]))
    const roles = new Map<string, ListChange['value']>()
    if (mode !== previousMode) {
      for (const id of members) if (this.#list.roleOf(id) !== 'manager') roles.set(id, 'member')
      for (const id of readers) roles.set(id, 'reader')
    }
    if (target !== undefined) roles.set(...target)
    const others = mode === previousMode ? [] : [...standings.values()].filter(({ id }) => !roles.has(id))
    const demoted = others.filter(({ role, access }) => role === 'member' && access === 'read')
    for (const { id } of demoted) roles.set(id, 'reader')
    const left = new Set(unlisted)
    const undecided = others.filter(({ id, role, access }) =>
      role === undefined && !left.has(id) && (mode === 'closed' || access === 'write')
    )
    const removed = this.#removed()
    const nameOf = (id: string): string => standings.get(id)?.name ?? removed.get(id) ?? ''
    const changes = Array.from(roles, ([id, value]) => ({ id, value, name: nameOf(id) }))
    for (const change of changes) {
      this.#requireChangeable(change)
      if (change.value === 'member' && !force) await this.#requireSafeMember(change, standings.get(change.id))
    }
    if (undecided.length > 0 && !dryRun) {
      const names = listText(undecided.slice(0, 5).map(({ id, name }) => name || id), undecided.length)
      throw refusal(
        'undecided_peers',
        `${names} would lose rights. Make each a member or a reader, or choose to leave it unlisted`
      )
    }
    return {
      changes: mode === previousMode ? changes : [...changes, { id: modeId, name: '', value: mode }],
      result: { mode, previousMode, undecided, demoted, unconfirmed: [], warnings: [] }
    }
  }

  #requireChangeable ({ id, name, value }: ListChange): void {
    if (value === 'revoked' && id === this.#components.rewards?.payer) {
      throw refusal('conflict', `${name || id} pays the rewards, so it cannot be revoked`)
    }
    if (this.#list.roleOf(id) !== 'manager') return
    const remedy = 'First replace the key with `pinswarm peers manage` on another server'
    throw refusal('conflict', `${name || id} is a manager, and could undo this change with its key. ${remedy}`)
  }

  async #requireSafeMember ({ id, name }: ListChange, standing: PeerStanding | undefined): Promise<void> {
    const { headsOf } = this.#components
    const needsForce = (reason: string): CodedError =>
      refusal('needs_force', `${name || id} ${reason}. Let it be a reader, or force the change`)
    if (standing?.access === 'write' && standing.role === 'member') return
    if (standing?.list === 'none') {
      throw needsForce('does not have the member list, so as a member it would pass on the changes of revoked machines')
    }
    if (standing?.access === 'write' && standing.list !== 'unknown') return
    const canAsk = standing !== undefined && standing.list !== 'unknown' && standing.access !== 'none'
    const heads = canAsk ? await headsOf(peerIdFromText(id)).catch(() => undefined) : undefined
    const reason = await this.#whyNotMember(heads)
    if (reason !== undefined) throw needsForce(reason)
  }

  /**
   * Returns the reason why a peer with these CRDT heads must not become a member, if there is one. The risk is that the
   * cluster accepts all changes that a member has, including those that it ignored before the peer became a member.
   */
  async #whyNotMember (heads: readonly CID[] | undefined): Promise<string | undefined> {
    if (heads === undefined) return 'cannot be checked for changes that would take effect, including removals'
    return await hasHeads(this.#components.peer.consensus, heads, this.#tasks)
      ? undefined
      : 'has changes that would take effect, including any removals. If this machine has all files, running `pinswarm state cleanup` on that one discards them'
  }

  async #requireOtherReplicas (peer: PeerId, options: AbortOptions): Promise<void> {
    const last = await this.#components.peer.replication?.drains.lastReplicasOn(peer, options) ?? ''
    if (last === '') return
    const name = this.#standings().find(({ id }) => id === peer.toString())?.name || 'the machine'
    const remedy = 'Drain it first, or force the change and lose this content'
    throw refusal('needs_force', `${name} holds the last copy of ${last}. ${remedy}`)
  }

  /** Signs the changes, and sends them to the online peers. */
  async #commit ({ changes, result }: Plan, { dryRun }: Decisions): Promise<ChangeResult> {
    if (dryRun === true) return result
    const { signer, enforcer, peer: { context: { clock, log } } } = this.#components
    await signer.set(changes)
    for (const { id, value } of changes) log.info('member list: %s is now %s', id, value)
    const unconfirmed = (): readonly PeerStanding[] =>
      this.#standings().filter(({ access, list }) => access !== 'none' && list !== 'current')
    const reachable = unconfirmed().filter(({ online, list }) => online && list !== 'none')
    const sending = within(clock, confirmationTime, this.#tasks, async ({ signal }) => {
      await forEachConcurrently(reachable, maxCalls, async ({ id }) => {
        if (!signal.aborted) await enforcer.sync.with(peerIdFromText(id))
      })
    })
    // Ignore a timeout, because the result lists the peers that have not confirmed the change.
    await Promise.allSettled([sending, enforcer.closed()])
    return { ...result, unconfirmed: unconfirmed() }
  }
}

const failureOf = async (what: string, step: Promise<void> | undefined): Promise<readonly string[]> =>
  await step?.then(() => [], (error: unknown) => [`${what}: ${errorText(error)}`]) ?? []
