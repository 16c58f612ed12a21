/** Finds the problems that exist in the cluster now, as far as this server can see them. */
import type { PeerId } from '@libp2p/interface'
import { raceSignal } from '../../base/async/signals.ts'
import type { AbortOptions } from '../../base/component.ts'
import { errorText } from '../../base/component.ts'
import { plural } from '../../base/encoding/counts.ts'
import type { PeerContext } from '../../cluster/components.ts'
import { isAuthorizationError } from '../../cluster/errors.ts'
import { wrongClocks } from '../../cluster/members/clock-skew.ts'
import type { Member } from '../../cluster/types.ts'
import { freeSpaceOf } from '../../content/ipfs/disk-space.ts'
import type { RepoStat } from '../../model/blocks/connector.ts'
import { timedCall } from '../../network/rpc/timed-call.ts'
import { lagAdvice } from '../repair/lag/lag-advice.ts'
import { isOutdated, type ReplicationReport } from '../repair/reconciler/report.ts'
import type { Problem, Survey } from './alerts.ts'
import { hasAmpleSpace, isLowOnSpace, lacksSpace, machineName, spaceAdvice } from './machines.ts'
import type { ProblemSource } from './problem-sources.ts'
import { type AnnouncedSpace, StorageReadings } from './storage-readings.ts'
import type { AlertName } from './types.ts'

export interface ProblemComponents
  extends Pick<PeerContext, 'self' | 'options' | 'consensus' | 'monitor' | 'rpc' | 'clock'>
{
  readonly members: () => readonly Member[]
  /** The checks for the problems that only this server can see. */
  readonly sources: readonly ProblemSource[]
  /** Returns the replication report. Unless `isFresh` is set, it may be several minutes old. */
  readonly report: (isFresh: boolean) => Promise<ReplicationReport | undefined>
}

/** The number of surveys that request a fresh report after a peer has failed or recovered. */
const freshReports = 8

const resolutions: Readonly<Record<AlertName, (peer: string) => string>> = {
  offline: (peer) => `${peer} is online again`,
  storage_failed: (peer) => `The storage of ${peer} works again`,
  storage_full: (peer) => `${peer} has free space again`,
  storage_low: (peer) => `${peer} is no longer running out of space`,
  unavailable: () => 'Every file has a reachable copy again',
  under_replicated: () => 'Every file has its minimum number of copies again',
  clock: (peer) => `The clock of ${peer} is correct again`,
  identity: (peer) => `Only one machine uses the identity of ${peer} now`,
  history_gap: () => 'No change of the file list is missing any longer',
  behind: (peer) => `${peer} is no longer behind the other online servers`,
  no_reconciler: () => 'Repair is active again, or was turned off',
  untrusted: (peer) => `The changes of ${peer} are accepted now`,
  diverged: (peer) => `${peer} no longer reports changes that the members lack`,
  site: (peer) => `${peer} serves all of its configured websites again`,
  disk: (peer) => `The disks of ${peer} no longer need attention`,
  unclaimed: (peer) => `${peer} has no unclaimed content any longer`,
  pinset_lost: (peer) => `The lost changes of ${peer} were received again, or given up`
}

/**
 * Returns the remedy for a lack of space. Unlike the dashboard, an alert has no button to raise the limit, so the text
 * explains how to do that. `hasBin` is false only for kubo and older releases.
 */
function spaceRemedy (hasBin: boolean): string {
  const limit = hasBin
    ? 'To raise the limit, run "pinswarm settings set storage-limit=SIZE" on it'
    : 'The limit of kubo is Datastore.StorageMax'
  return `${spaceAdvice({ isHere: true, hasBin })} ${limit}`
}

interface ServerState {
  readonly problem?: Problem
  /** False if the server's free space is unknown. */
  readonly isChecked: boolean
  /** True if the server is known to have enough space to end a `storage_low` alert. */
  readonly isAmple?: boolean
}

const have = (count: number): string => plural(count, 'file has', 'files have')

export class ProblemFinder {
  readonly #components: ProblemComponents
  readonly #readings: StorageReadings
  #peerProblems = ''
  #freshLeft = 0

  constructor (components: ProblemComponents) {
    this.#components = components
    this.#readings = new StorageReadings(components.clock, async (peer, options) => await this.#repoStat(peer, options))
  }

  async survey (options: AbortOptions): Promise<Survey> {
    const { self, members, options: { followerMode } } = this.#components
    // A follower cannot fix other peers or the pinset, so it watches only itself.
    const servers = members().filter(({ id, kind }) => followerMode ? id.equals(self) : kind === 'server')
    const byId = new Map(servers.map((member) => [member.id.toString(), member]))
    const announced = this.#announcedSpace(byId)
    await this.#readings.update(announced, options)
    const states = new Map<string, ServerState>()
    const ofServers = (await Promise.all(Array.from(byId, async ([peer, member]) => {
      const state = await this.#ofServer(member, announced.has(peer), options)
      states.set(peer, state)
      return state.problem ?? []
    }))).flat()
    const behind = this.#behind(servers)
    const failures = [...ofServers.filter(({ name }) => name !== 'storage_low'), ...behind]
    const report = followerMode ? undefined : await raceSignal(this.#report(failures), options.signal)
    return {
      problems: [
        ...ofServers,
        ...behind,
        ...this.#misconfigured(byId),
        ...await this.#own(options),
        ...report === undefined ? [] : [...ofPins(report, failures), ...ofRepair(report)]
      ],
      resolution: ({ name, peer }) => {
        if (peer === undefined && report !== undefined && isOutdated(report)) return undefined
        if (name === 'history_gap' || name === 'no_reconciler') return resolutions[name]('')
        if (peer === undefined) {
          const left = report?.counts[name === 'unavailable' ? name : 'under_replicated'] ?? 0
          return left > 0 || report?.caveats.includes('syncing') === true ? undefined : resolutions[name]('')
        }
        const member = byId.get(peer)
        if (member === undefined) return `${machineName(peer)} is no longer in the cluster`
        const [shown, state] = [machineName(member.id, member.name), states.get(peer)]
        if (name === 'storage_low' && state?.isAmple !== true) {
          return this.#readings.get(peer) === 'refused' ? `${shown} no longer reports its capacity` : undefined
        }
        if (name === 'behind' && this.#components.monitor.latestPing(member.id)?.lag !== undefined) return undefined
        const isKnown = name.startsWith('storage_') || name === 'disk' || name === 'unclaimed'
          ? state?.isChecked === true
          : member.state === 'present'
        return isKnown ? resolutions[name](shown) : undefined
      }
    }
  }

  async #ofServer (member: Member, announcesSpace: boolean, options: AbortOptions): Promise<ServerState> {
    const [peer, shown] = [member.id.toString(), machineName(member.id, member.name)]
    if (member.state === 'silent') {
      return { problem: { name: 'offline', peer, text: `${shown} is offline` }, isChecked: false }
    }
    if (member.state !== 'present') return { isChecked: false }
    const hasFailed = this.#components.monitor.latestPing(member.id)?.storageFailed === true
    if (!hasFailed && announcesSpace) {
      const stat = this.#readings.get(peer)
      return typeof stat === 'object' ? this.#ofSpace(member, stat) : { isChecked: true }
    }
    try {
      const stat = await this.#repoStat(member.id, options)
      if (hasFailed) throw new Error('its log gives the cause')
      return this.#ofSpace(member, stat)
    } catch (error) {
      options.signal?.throwIfAborted()
      const isUnknown = isAuthorizationError(error) || !this.#hasStoppedAnnouncing(member.id)
      if (isUnknown && !hasFailed) return { isChecked: false }
      const text = `The storage of ${shown} does not work: ${errorText(error).slice(0, 500)}`
      return { problem: { name: 'storage_failed', peer, text }, isChecked: false }
    }
  }

  #ofSpace ({ id, name }: Member, stat: RepoStat): ServerState {
    const [free, capacity] = [Number(freeSpaceOf(stat)), Number(stat.storageMax)]
    if (!isLowOnSpace(free, capacity)) return { isChecked: true, isAmple: hasAmpleSpace(free, capacity) }
    const isFull = lacksSpace(free, capacity)
    const remedy = spaceRemedy(stat.binSize !== undefined)
    const text = `${machineName(id, name)} is ${isFull ? 'full' : 'running out of space'}. ${remedy}`
    return { problem: { name: isFull ? 'storage_full' : 'storage_low', peer: id.toString(), text }, isChecked: true }
  }

  async #repoStat (peer: PeerId, options: AbortOptions): Promise<RepoStat> {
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
    return !['freespace', 'reposize'].some((name) => monitor.latestValid(name).some((each) => each.peer.equals(peer)))
  }

  #behind (servers: readonly Member[]): readonly Problem[] {
    return servers.flatMap(({ id, name, state }) => {
      const { lag, lagCause } = this.#components.monitor.latestPing(id) ?? {}
      if (state !== 'present' || lag !== 'behind') return []
      const text = `${machineName(id, name)} is behind: it does not apply the changes of other servers. ${
        lagAdvice(lagCause)
      }`
      return { name: 'behind', peer: id.toString(), text }
    })
  }

  async #own (options: AbortOptions): Promise<readonly Problem[]> {
    const { self, sources } = this.#components
    const problems: Problem[] = []
    for (const { name, find } of sources) {
      const text = await find(options)
      if (text !== undefined) problems.push({ name, peer: self.toString(), text })
    }
    return problems
  }

  #misconfigured (servers: ReadonlyMap<string, Member>): readonly Problem[] {
    const about = (name: AlertName, id: PeerId, text: (peer: string) => string): readonly Problem[] => {
      const member = servers.get(id.toString())
      return member === undefined
        ? []
        : [{ name, peer: id.toString(), text: text(machineName(member.id, member.name)) }]
    }
    return [
      ...wrongClocks(this.#components).flatMap(({ peer }) =>
        about(
          'clock',
          peer,
          (name) =>
            `The clock of ${name} differs from the others by more than a minute. Turn on time synchronization on that machine`
        )
      ),
      ...this.#components.monitor.doubled().flatMap((peer) =>
        about(
          'identity',
          peer,
          (name) =>
            `Two machines use the identity of ${name}. A copied configuration folder causes this. Stop one of them, and join it again with a new folder`
        )
      )
    ]
  }

  async #report (failures: readonly Problem[]): Promise<ReplicationReport | undefined> {
    const problems = failures.map(({ name, peer = '' }) => name + peer).join()
    this.#freshLeft = problems === this.#peerProblems ? Math.max(0, this.#freshLeft - 1) : freshReports
    this.#peerProblems = problems
    return await this.#components.report(this.#freshLeft > 0)
  }
}

function ofPins (report: ReplicationReport, failures: readonly Problem[]): readonly Problem[] {
  const { counts, states, overdue, offline, reconciler, repair } = report
  // `counts` includes new pins that are still being fetched. Unless a server has failed, such pins are reported only
  // after the grace period.
  const waited = failures.length > 0 ? counts.unavailable : Math.min(counts.unavailable, overdue)
  const unavailable = Math.max(states?.unavailable ?? 0, waited)
  const names = offline.slice(0, 3).map(({ id, name }) => machineName(id, name))
  const cause = names.length === 0 ? '' : `. Offline: ${names.join(', ')}`
  const remedy = reconciler === undefined && repair !== 'on' ? '. No machine has automatic repair turned on' : ''
  return [
    ...unavailable === 0
      ? []
      : [{ name: 'unavailable', text: `${have(unavailable)} no reachable copy${cause}` } as const],
    ...overdue === 0 ? [] : [{ name: 'under_replicated', text: `${have(overdue)} too few copies${remedy}` } as const]
  ]
}

function ofRepair ({ missingChanges = 0, reconciler, repair, caveats }: ReplicationReport): readonly Problem[] {
  const gap = 'No machine has supplied a change of the file list for the grace period, so repair only adds copies. '
    + 'Start the machine that made the change, or run "pinswarm health sync --give-up"'
  const cause = caveats.includes('syncing')
    ? 'The file list is not synchronized: see "pinswarm health sync"'
    : 'Check the clocks, and that a server with repair is in trusted_peers'
  const idle = `Repair is enabled, but no machine is repairing files. ${cause}`
  return [
    ...missingChanges > 0 ? [{ name: 'history_gap', text: gap } as const] : [],
    ...repair === 'on' && reconciler === undefined ? [{ name: 'no_reconciler', text: idle } as const] : []
  ]
}
