/** Gathers this server's view of the cluster, and runs the checks in `problemSources` on it. */
import type { PeerId } from '@libp2p/interface'
import { raceSignal } from '../../base/async/signals.ts'
import { LruMap } from '../../base/collections/bounded-map.ts'
import type { AbortOptions } from '../../base/component.ts'
import { errorText, timeSince } from '../../base/component.ts'
import { RpcError } from '../../base/errors.ts'
import type { PeerContext } from '../../cluster/components.ts'
import { isAuthorizationError } from '../../cluster/errors.ts'
import { wrongClocks } from '../../cluster/members/clock-skew.ts'
import { ipfsNodeOf, sharingNodes } from '../../cluster/members/ipfs-nodes.ts'
import { machineName } from '../../cluster/members/machine-name.ts'
import { profileOf, validMetric } from '../../cluster/members/peer-profile.ts'
import type { Member } from '../../cluster/types.ts'
import { freeSpaceOf } from '../../content/ipfs/disk-space.ts'
import type { RepoStat } from '../../model/blocks/connector.ts'
import { items, problemText } from '../../model/problem.ts'
import { timedCall } from '../../network/rpc/timed-call.ts'
import { maxPeers } from '../../network/transport/transport.ts'
import type { Absences } from '../repair/portable/absences.ts'
import { isOutdated, type ReplicationReport } from '../repair/reconciler/report.ts'
import type { Finding, Survey } from './alerts.ts'
import type { LocalSource } from './local-problems.ts'
import { hasAmpleSpace, lacksSpace } from './machines.ts'
import { type ClusterFacts, problemSources } from './problem-sources.ts'
import type { ServerFacts } from './server-problems.ts'
import { type AnnouncedSpace, StorageReadings } from './storage-readings.ts'
import { type AlertName, alertNames } from './types.ts'

export interface ProblemComponents
  extends Pick<PeerContext, 'self' | 'options' | 'consensus' | 'monitor' | 'scale' | 'rpc' | 'clock'>
{
  readonly members: () => readonly Member[]
  readonly sources: readonly LocalSource[]
  readonly absences?: Pick<Absences, 'isExcused' | 'isRecent'> | undefined
  /** Returns the replication report. Unless `isFresh` is set, it may be several minutes old. */
  readonly report: (isFresh: boolean) => Promise<ReplicationReport | undefined>
}

/** The number of surveys that request a fresh report after a peer has failed or recovered. */
const freshReports = 8
/** How long the statistics of a full server are reused in a large cluster, in ms. */
const fullStatLifetime = 300_000

const resolutions: Readonly<Record<AlertName, (peer: string) => string>> = {
  offline: (peer) => `${peer} is online again`,
  storage_failed: (peer) => `The storage of ${peer} works again`,
  storage_full: (peer) => `${peer} has free space again`,
  storage_low: (peer) => `${peer} is no longer running out of space`,
  unavailable: () => 'Every file has a reachable copy again',
  under_replicated: () => 'Every file has its minimum number of copies again',
  reappeared: () => 'The files that had reappeared were removed or added again',
  clock: (peer) => `The clock of ${peer} is correct again`,
  identity: (peer) => `Only one machine uses the identity of ${peer} now`,
  history_gap: () => 'No change of the pinset is missing any longer',
  behind: (peer) => `${peer} is no longer behind the other online servers`,
  no_reconciler: () => 'Repair is active again, or was turned off',
  untrusted: (peer) => `The changes of ${peer} are accepted now`,
  diverged: (peer) => `${peer} no longer reports changes that the members lack`,
  site: (peer) => `${peer} serves all of its configured websites again`,
  disk: (peer) => `The disks of ${peer} no longer need attention`,
  unclaimed: (peer) => `${peer} has no unclaimed content any longer`,
  pinset_lost: (peer) => `The lost changes of ${peer} were received again, or given up`,
  shared_node: (peer) => `${peer} no longer shares its IPFS node with an online server`,
  member_limit: (peer) => `${peer} keeps track of all machines again`,
  ipns: (peer) => `The IPNS addresses of ${peer} no longer need attention`,
  retention: (peer) => `${peer} is no longer kept from removing old versions`,
  denylist: (peer) => `${peer} has read all of its denylists`,
  plaintext: (peer) => `${peer} no longer lists plaintext that was added to an encrypted name`,
  job: (peer) => `No job of ${peer} is overdue any longer`,
  job_silent: (peer) => `No job of ${peer} is overdue any longer`
}

/** The server problems that can leave files with too few copies. */
const failureNames: readonly AlertName[] = ['offline', 'storage_failed', 'storage_full', 'behind']

/** What a server's storage has reported. */
interface StorageState extends Pick<ServerFacts, 'state' | 'space' | 'storageError'> {
  /** False if the server's free space is unknown. */
  readonly isChecked: boolean
}

const withSpace = (stat: RepoStat): StorageState => ({
  state: 'online',
  isChecked: true,
  space: {
    free: Number(freeSpaceOf(stat)),
    use: { capacity: Number(stat.storageMax), bin: stat.binSize === undefined ? undefined : Number(stat.binSize) }
  }
})

/** Runs the checks in `problemSources` that can raise an alert, and returns the problems that they find. */
const findingsOf = (facts: ClusterFacts): readonly Finding[] =>
  problemSources.flatMap((source) => {
    const name = alertNames.find((each) => each === source.name)
    if (name === undefined) return []
    return source.find(facts).map((problem) => ({ name, peer: problem.peer, text: problemText(problem) }))
  })

export class ProblemFinder {
  readonly #components: ProblemComponents
  readonly #readings: StorageReadings
  /** The names of the offline servers, for the message that ends their alerts after a removal. */
  readonly #offlineNames = new LruMap<string, string>(maxPeers)
  readonly #fullStats = new LruMap<string, { readonly stat: RepoStat, readonly at: number }>(maxPeers)
  #peerProblems = ''
  #freshLeft = 0
  /** True if the last report had pins without a copy. */
  #hadUnavailable = false

  constructor (components: ProblemComponents) {
    this.#components = components
    this.#readings = new StorageReadings(components.clock, async (peer, options) => await this.#repoStat(peer, options))
  }

  async survey (options: AbortOptions): Promise<Survey> {
    const { self, members, absences, consensus: { trust }, options: { followerMode } } = this.#components
    const isRevoked = trust.policy?.refusesSelf === true
    // A follower cannot fix other peers or the pinset, and a revoked server cannot see them.
    const watchesOnlySelf = followerMode || isRevoked
    const servers = members().filter(({ id, kind }) => watchesOnlySelf ? id.equals(self) : kind === 'server')
    const byId = new Map(servers.map((member) => [member.id.toString(), member]))
    for (const [id, { name, state }] of byId) if (state === 'silent') this.#offlineNames.set(id, name)
    const announced = this.#announcedSpace(byId)
    await this.#readings.update(announced, options)
    const factsOf = this.#monitorFacts()
    const states = await Promise.all(servers.map(async (member) => ({
      ...factsOf(member),
      ...await this.#storageOf(member, announced.has(member.id.toString()), options)
    })))
    const statesById = new Map(states.map((server) => [server.id, server]))
    const facts = { servers: states, files: items }
    const failures = findingsOf(facts).filter(({ name }) => failureNames.includes(name))
    const absent = states.filter(({ isExcused, state }) => isExcused === true && state === 'offline')
    const report = watchesOnlySelf ? undefined : await raceSignal(this.#report(failures, absent), options.signal)
    // Old versions stay until all holders have confirmed the new one, so an absence blocks retention.
    const isExpected = (name: AlertName): boolean => name === 'retention' && absences?.isRecent === true
    return {
      problems: [
        ...findingsOf({ ...facts, report, hasFailedServer: failures.length + absent.length > 0 }),
        ...(await this.#local(options)).filter(({ name }) => !isExpected(name))
      ],
      resolution: ({ name, peer }) => {
        if (isRevoked && peer !== self.toString()) return undefined
        if (isExpected(name) || (peer === undefined && report !== undefined && isOutdated(report))) return undefined
        if (name === 'history_gap' || name === 'no_reconciler') return resolutions[name]('')
        if (peer === undefined) {
          const left = report?.counts[name === 'unavailable' || name === 'reappeared' ? name : 'under_replicated'] ?? 0
          return left > 0 || report?.caveats.includes('syncing') === true ? undefined : resolutions[name]('')
        }
        const [member, server] = [byId.get(peer), statesById.get(peer)]
        if (member === undefined || server === undefined) {
          return `${machineName(peer, this.#offlineNames.get(peer))} is no longer in the cluster`
        }
        if (name === 'storage_low' && !hasAmpleSpace(server)) {
          return this.#readings.get(peer) === 'refused' ? `${server.name} no longer reports its capacity` : undefined
        }
        if (name === 'behind' && this.#components.monitor.latestPing(member.id)?.lag !== undefined) return undefined
        const isKnown = name.startsWith('storage_') || name === 'disk' || name === 'unclaimed'
          ? server.isChecked
          : member.state === 'present' || name === 'job_silent'
        return isKnown ? resolutions[name](server.name) : undefined
      }
    }
  }

  /** Returns a function that describes a server from the monitor's data alone, without contacting that server. */
  #monitorFacts (): (member: Member) => Omit<ServerFacts, 'state'> {
    const { self, monitor, members, absences, consensus: { trust } } = this.#components
    const skewed = new Set(wrongClocks(this.#components).map(({ peer }) => peer.toString()))
    const doubled = new Set(monitor.doubled().map(String))
    const online = members().filter(({ kind, state }) => kind === 'server' && state === 'present')
      .map(({ id, name }) => ({ id: id.toString(), peer: id, name, node: ipfsNodeOf(monitor, id) }))
    // The first server of a group keeps the node, so an untrusted peer's claim raises only an alert about that peer.
    const firstOnNode = new Map(
      sharingNodes(online, ({ peer }) => trust.isTrusted(peer))
        .flatMap(([first, ...others]) => others.map(({ id }) => [id, first && machineName(first.id, first.name)]))
    )
    return (member) => {
      const { id, name, state, portable = false } = member
      const mayBePortable = !id.equals(self) && trust.isTrusted(id) && profileOf(monitor, id).kind !== 'go'
      const { lag, lagCause } = monitor.latestPing(id) ?? {}
      return {
        id: id.toString(),
        name: machineName(id, name),
        isMember: true,
        isExcused: absences?.isExcused(member),
        isPortable: absences !== undefined && mayBePortable ? portable : undefined,
        behind: state === 'present' && lag === 'behind' ? { cause: lagCause } : undefined,
        hasWrongClock: skewed.has(id.toString()),
        sharesIdentity: doubled.has(id.toString()),
        sharesNodeWith: firstOnNode.get(id.toString())
      }
    }
  }

  async #storageOf ({ id, state }: Member, announcesSpace: boolean, options: AbortOptions): Promise<StorageState> {
    if (state !== 'present') return { state: state === 'silent' ? 'offline' : 'awaited', isChecked: false }
    const hasFailed = this.#components.monitor.latestPing(id)?.storageFailed === true
    if (!hasFailed && announcesSpace) {
      const stat = this.#readings.get(id.toString())
      return typeof stat === 'object' ? withSpace(stat) : { state: 'online', isChecked: true }
    }
    try {
      const stat = await (hasFailed ? this.#repoStat(id, options) : this.#statOfFull(id, options))
      if (hasFailed) throw new Error('its log gives the cause')
      return withSpace(stat)
    } catch (error) {
      options.signal?.throwIfAborted()
      const isUnknown = isAuthorizationError(error) || !this.#hasStoppedAnnouncing(id)
      if (isUnknown && !hasFailed) return { state: 'online', isChecked: false }
      return { state: 'unresponsive', storageError: errorText(error).slice(0, 500), isChecked: false }
    }
  }

  /** Queries a server that announces no free space. A large cluster may have thousands, so it reuses the responses. */
  async #statOfFull (peer: PeerId, options: AbortOptions): Promise<RepoStat> {
    const { scale, clock } = this.#components
    const last = scale.isLarge ? this.#fullStats.get(peer.toString()) : undefined
    if (last !== undefined && timeSince(clock, last.at) < fullStatLifetime) return last.stat
    const stat = await this.#repoStat(peer, options)
    this.#fullStats.set(peer.toString(), { stat, at: clock.now() })
    return stat
  }

  async #repoStat (peer: PeerId, options: AbortOptions): Promise<RepoStat> {
    const { self, scale } = this.#components
    if (!scale.pollsMembers && !peer.equals(self)) throw new RpcError('only hubs query the members', 'authorization')
    return await timedCall(this.#components, peer, 'IPFSConnector.RepoStat', {}, options)
  }

  /**
   * Returns the announced free space of the servers whose `freespace` metric shows that they are not full. Servers that
   * are left out are queried directly in every survey.
   */
  #announcedSpace (servers: ReadonlyMap<string, Member>): ReadonlyMap<string, AnnouncedSpace> {
    return new Map(
      this.#components.monitor.latestValid('freespace')
        .map(({ peer, value }) => [peer.toString(), { id: peer, free: Number(value) || 0 }] as const)
        .filter(([peer, { free }]) => servers.get(peer)?.state === 'present' && !lacksSpace(free))
    )
  }

  /** A failed request alone may be a network problem. A peer whose storage has failed also stops its disk metric. */
  #hasStoppedAnnouncing (peer: PeerId): boolean {
    const { monitor } = this.#components
    return !['freespace', 'reposize'].some((name) => validMetric(monitor, name, peer) !== undefined)
  }

  async #local (options: AbortOptions): Promise<readonly Finding[]> {
    const { self, sources } = this.#components
    const problems: Finding[] = []
    for (const { name, find } of sources) {
      const found = await find(options) ?? []
      for (const [peer, text] of typeof found === 'string' ? [[self.toString(), found] as const] : found) {
        problems.push({ name, peer, text })
      }
    }
    return problems
  }

  async #report (failures: readonly Finding[], absent: readonly ServerFacts[]): Promise<ReplicationReport | undefined> {
    // During an absence, a file that was just being added at the last scan counts as unavailable, so it is checked again.
    const absence = absent.map(({ id }) => `${id} ${this.#hadUnavailable}`)
    const problems = [...failures.map(({ name, peer = '' }) => name + peer), ...absence].join()
    this.#freshLeft = problems === this.#peerProblems ? Math.max(0, this.#freshLeft - 1) : freshReports
    this.#peerProblems = problems
    const report = await this.#components.report(this.#freshLeft > 0 && this.#components.scale.pollsMembers)
    this.#hadUnavailable = (report?.counts.unavailable ?? 0) > 0
    return report
  }
}
