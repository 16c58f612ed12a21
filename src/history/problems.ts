/** Finds the problems that exist in the cluster now, as far as this server can see them. */
import type { PeerId } from '@libp2p/interface'
import { raceSignal } from '../async/signals.ts'
import type { PeerContext } from '../cluster/components.ts'
import { isAuthorizationError } from '../cluster/errors.ts'
import { wrongClocks } from '../cluster/members/clock-skew.ts'
import type { Member } from '../cluster/types.ts'
import type { AbortOptions } from '../component.ts'
import { errorText } from '../component.ts'
import type { ReplicationReport } from '../replication/report.ts'
import { timedCall } from '../rpc/timed-call.ts'
import type { Problem, Survey } from './alerts.ts'
import { lacksSpace, machineName } from './machines.ts'
import { countOfPins } from './recorder.ts'
import type { AlertName } from './types.ts'

export interface ProblemSources
  extends Pick<PeerContext, 'self' | 'options' | 'consensus' | 'monitor' | 'rpc' | 'clock'>
{
  readonly members: () => readonly Member[]
  /** Returns a text while no trusted peer takes this peer's changes. */
  readonly ignoredChanges?: (() => string | undefined) | undefined
  /** Returns the replication report. Unless `isFresh` is set, it may be several minutes old. */
  readonly report: (isFresh: boolean) => Promise<ReplicationReport | undefined>
}

/** The number of surveys that request a fresh report after a peer has failed or recovered. */
const freshReports = 8

const resolutions: Readonly<Record<AlertName, (peer: string) => string>> = {
  offline: (peer) => `${peer} is online again`,
  storage_failed: (peer) => `The storage of ${peer} works again`,
  storage_full: (peer) => `${peer} has free space again`,
  unavailable: () => 'Every pin has a reachable copy again',
  under_replicated: () => 'Every pin has its minimum number of copies again',
  clock: (peer) => `The clock of ${peer} is correct again`,
  identity: (peer) => `Only one machine uses the identity of ${peer} now`,
  history_gap: () => 'No change of the pinset is missing any longer',
  no_reconciler: () => 'Repair is active again, or was turned off',
  untrusted: (peer) => `The changes of ${peer} are accepted now`
}

const have = (count: number): string => `${countOfPins(count)} ${count === 1 ? 'has' : 'have'}`

export class ProblemFinder {
  readonly #sources: ProblemSources
  #peerProblems = ''
  #freshLeft = 0

  constructor (sources: ProblemSources) {
    this.#sources = sources
  }

  async survey (options: AbortOptions): Promise<Survey> {
    const { self, members, options: { followerMode } } = this.#sources
    // A follower cannot fix other peers or the pinset, so it watches only itself.
    const servers = members().filter(({ id, kind }) => followerMode ? id.equals(self) : kind === 'server')
    const byId = new Map(servers.map((member) => [member.id.toString(), member]))
    const unchecked = new Set<string>()
    const failures = (await Promise.all(servers.map(async (member) => {
      const { problem, isChecked } = await this.#ofServer(member, options)
      if (!isChecked) unchecked.add(member.id.toString())
      return problem ?? []
    }))).flat()
    const report = followerMode ? undefined : await raceSignal(this.#report(failures), options.signal)
    const ignored = this.#sources.ignoredChanges?.()
    return {
      problems: [
        ...failures,
        ...this.#misconfigured(byId),
        ...ignored === undefined ? [] : [{ name: 'untrusted', peer: self.toString(), text: ignored } as const],
        ...report === undefined ? [] : [...ofPins(report, failures), ...ofRepair(report)]
      ],
      resolution: ({ name, peer }) => {
        if (name === 'history_gap' || name === 'no_reconciler') return resolutions[name]('')
        if (peer === undefined) {
          const left = report?.counts[name === 'unavailable' ? name : 'under_replicated'] ?? 0
          return left > 0 || report?.caveats.includes('syncing') === true ? undefined : resolutions[name]('')
        }
        const member = byId.get(peer)
        if (member === undefined) return `${machineName(peer)} is no longer in the cluster`
        const isKnown = name.startsWith('storage_') ? !unchecked.has(peer) : member.state === 'present'
        return isKnown ? resolutions[name](machineName(member.id, member.name)) : undefined
      }
    }
  }

  /** `isChecked` is false if the server's free space is unknown. */
  async #ofServer (member: Member, options: AbortOptions): Promise<{ problem?: Problem, isChecked: boolean }> {
    const [peer, shown] = [member.id.toString(), machineName(member.id, member.name)]
    if (member.state === 'silent') {
      return { problem: { name: 'offline', peer, text: `${shown} is offline` }, isChecked: false }
    }
    if (member.state !== 'present') return { isChecked: false }
    const hasFailed = this.#sources.monitor.latestPing(member.id)?.storageFailed === true
    if (!hasFailed && this.#announcesSpace(member.id)) return { isChecked: true }
    try {
      const { repoSize, storageMax } = await timedCall(this.#sources, member.id, 'IPFSConnector.RepoStat', {}, options)
      if (hasFailed) throw new Error('its log gives the cause')
      if (!lacksSpace(Number(storageMax - repoSize), Number(storageMax))) return { isChecked: true }
      const text = `${shown} is full. Raise its storage limit, free disk space or remove pins`
      return { problem: { name: 'storage_full', peer, text }, isChecked: true }
    } catch (error) {
      options.signal?.throwIfAborted()
      const isUnknown = isAuthorizationError(error) || !this.#hasStoppedAnnouncing(member.id)
      if (isUnknown && !hasFailed) return { isChecked: false }
      const text = `The storage of ${shown} does not work: ${errorText(error).slice(0, 500)}`
      return { problem: { name: 'storage_failed', peer, text }, isChecked: false }
    }
  }

  /** Returns true if a peer's valid `freespace` metric shows enough space, which saves a request. */
  #announcesSpace (peer: PeerId): boolean {
    const metric = this.#sources.monitor.latestValid('freespace').find((each) => each.peer.equals(peer))
    return !lacksSpace(Number(metric?.value) || 0)
  }

  /** A failed request alone may be a network problem. A peer whose storage has failed also stops its disk metric. */
  #hasStoppedAnnouncing (peer: PeerId): boolean {
    const { monitor } = this.#sources
    return !['freespace', 'reposize'].some((name) => monitor.latestValid(name).some((each) => each.peer.equals(peer)))
  }

  #misconfigured (servers: ReadonlyMap<string, Member>): readonly Problem[] {
    const about = (name: AlertName, id: PeerId, text: (peer: string) => string): readonly Problem[] => {
      const member = servers.get(id.toString())
      return member === undefined
        ? []
        : [{ name, peer: id.toString(), text: text(machineName(member.id, member.name)) }]
    }
    return [
      ...wrongClocks(this.#sources).flatMap(({ peer }) =>
        about('clock', peer, (name) => `The clock of ${name} differs from the others by more than a minute`)
      ),
      ...this.#sources.monitor.doubled().flatMap((peer) =>
        about('identity', peer, (name) => `Two machines use the identity of ${name}. Stop one of them`)
      )
    ]
  }

  async #report (failures: readonly Problem[]): Promise<ReplicationReport | undefined> {
    const problems = failures.map(({ name, peer = '' }) => name + peer).join()
    this.#freshLeft = problems === this.#peerProblems ? Math.max(0, this.#freshLeft - 1) : freshReports
    this.#peerProblems = problems
    return await this.#sources.report(this.#freshLeft > 0)
  }
}

function ofPins (report: ReplicationReport, failures: readonly Problem[]): readonly Problem[] {
  const { counts, states, overdue, offline, reconciler, repair } = report
  // `counts` includes new pins that are still being fetched. Unless a server has failed, they get the grace period.
  const waited = failures.length > 0 ? counts.unavailable : Math.min(counts.unavailable, overdue)
  const unavailable = Math.max(states?.unavailable ?? 0, waited)
  const names = offline.slice(0, 3).map(({ id, name }) => machineName(id, name))
  const cause = names.length === 0 ? '' : `. Offline: ${names.join(', ')}`
  const remedy = reconciler === undefined && repair !== 'on' ? '. No peer has automatic repair turned on' : ''
  return [
    ...unavailable === 0
      ? []
      : [{ name: 'unavailable', text: `${have(unavailable)} no reachable copy${cause}` } as const],
    ...overdue === 0 ? [] : [{ name: 'under_replicated', text: `${have(overdue)} too few copies${remedy}` } as const]
  ]
}

function ofRepair ({ missingChanges = 0, reconciler, repair, caveats }: ReplicationReport): readonly Problem[] {
  const gap = 'No peer has supplied a change of the pinset for the grace period, so repair only adds replicas. '
    + 'Start the peer that made the change, or run "ipfs-cluster-ctl health sync --give-up"'
  const cause = caveats.includes('syncing')
    ? 'The pinset is not synchronized: see "ipfs-cluster-ctl health sync"'
    : 'Check the clocks, and that a server with repair is in trusted_peers'
  const idle = `Repair is enabled, but no peer is repairing pins. ${cause}`
  return [
    ...missingChanges > 0 ? [{ name: 'history_gap', text: gap } as const] : [],
    ...repair === 'on' && reconciler === undefined ? [{ name: 'no_reconciler', text: idle } as const] : []
  ]
}
