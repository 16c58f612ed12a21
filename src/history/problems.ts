/** Finds the problems that exist in the cluster now, as far as this server can see them. */
import type { PeerId } from '@libp2p/interface'
import type { PeerContext } from '../cluster/components.ts'
import { isAuthorizationError } from '../cluster/errors.ts'
import { wrongClocks } from '../cluster/members/clock-skew.ts'
import type { Member } from '../cluster/types.ts'
import type { AbortOptions } from '../component.ts'
import { errorText } from '../component.ts'
import type { ReplicationReport } from '../replication/report.ts'
import { timedCall } from '../rpc/timed-call.ts'
import type { Problem, Survey } from './alerts.ts'
import { countOfPins, nameOfPeer } from './recorder.ts'
import type { AlertName } from './types.ts'

export interface ProblemSources
  extends Pick<PeerContext, 'self' | 'options' | 'consensus' | 'monitor' | 'rpc' | 'clock'>
{
  readonly members: () => readonly Member[]
  /** Returns the replication report. Unless `isFresh` is set, it may be several minutes old. */
  readonly report: (isFresh: boolean) => Promise<ReplicationReport | undefined>
}

/** Storage counts as full below this many free bytes, or below 5% of a small capacity. */
const minFree = 100e6
/** The number of surveys that request a fresh report after a peer has failed or recovered. */
const freshReports = 8

const resolutions: Readonly<Record<AlertName, (peer: string) => string>> = {
  offline: (peer) => `${peer} is online again`,
  storage_failed: (peer) => `The storage of ${peer} works again`,
  storage_full: (peer) => `${peer} has free space again`,
  unavailable: () => 'Every pin has a reachable copy again',
  under_replicated: () => 'Every pin has its minimum number of copies again',
  clock: (peer) => `The clock of ${peer} is correct again`,
  identity: (peer) => `Only one machine uses the identity of ${peer} now`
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
    const ofPeers = [
      ...(await Promise.all(servers.map(async (member) => await this.#ofServer(member, options)))).flat(),
      ...this.#misconfigured(byId)
    ]
    const report = followerMode ? undefined : await this.#report(ofPeers)
    return {
      problems: [...ofPeers, ...report === undefined ? [] : ofPins(report)],
      resolution: ({ name, peer }) => {
        if (peer === undefined) {
          const isOver = name !== 'under_replicated' || (report?.counts.under_replicated ?? 0) === 0
          return isOver && report?.caveats.includes('syncing') !== true ? resolutions[name]('') : undefined
        }
        const member = byId.get(peer)
        if (member === undefined) return 'The peer is no longer in the cluster'
        // The storage and the clock of a peer are unknown while it is offline.
        const isKnown = member.state === 'present'
          && !(name === 'storage_full' && ofPeers.some((each) => each.peer === peer && each.name === 'storage_failed'))
        return isKnown ? resolutions[name](nameOfPeer(member)) : undefined
      }
    }
  }

  async #ofServer (member: Member, options: AbortOptions): Promise<readonly Problem[]> {
    const [peer, shown] = [member.id.toString(), nameOfPeer(member)]
    if (member.state === 'silent') return [{ name: 'offline', peer, text: `${shown} is offline` }]
    if (member.state !== 'present' || this.#announcesSpace(member.id)) return []
    try {
      const { repoSize, storageMax } = await timedCall(this.#sources, member.id, 'IPFSConnector.RepoStat', {}, options)
      if (Number(storageMax - repoSize) > Math.min(minFree, Number(storageMax) / 20)) return []
      const text = `${shown} is full. Raise its storage limit, free disk space or remove pins`
      return [{ name: 'storage_full', peer, text }]
    } catch (error) {
      options.signal?.throwIfAborted()
      if (isAuthorizationError(error) || !this.#hasStoppedAnnouncing(member.id)) return []
      const text = `The storage of ${shown} does not work: ${errorText(error).slice(0, 200)}`
      return [{ name: 'storage_failed', peer, text }]
    }
  }

  /** Returns true if a peer's valid `freespace` metric shows enough space, which saves a request. */
  #announcesSpace (peer: PeerId): boolean {
    const metric = this.#sources.monitor.latestValid('freespace').find((each) => each.peer.equals(peer))
    return Number(metric?.value) >= minFree
  }

  /** A failed request alone may be a network problem. A peer whose storage has failed also stops its disk metric. */
  #hasStoppedAnnouncing (peer: PeerId): boolean {
    const { monitor } = this.#sources
    return !['freespace', 'reposize'].some((name) => monitor.latestValid(name).some((each) => each.peer.equals(peer)))
  }

  #misconfigured (servers: ReadonlyMap<string, Member>): readonly Problem[] {
    const about = (name: AlertName, id: PeerId, text: (peer: string) => string): readonly Problem[] => {
      const member = servers.get(id.toString())
      return member === undefined ? [] : [{ name, peer: id.toString(), text: text(nameOfPeer(member)) }]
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

  async #report (ofPeers: readonly Problem[]): Promise<ReplicationReport | undefined> {
    const problems = ofPeers.map(({ name, peer = '' }) => name + peer).join()
    this.#freshLeft = problems === this.#peerProblems ? Math.max(0, this.#freshLeft - 1) : freshReports
    this.#peerProblems = problems
    return await this.#sources.report(this.#freshLeft > 0)
  }
}

function ofPins ({ counts: { unavailable }, overdue, offline, reconciler }: ReplicationReport): readonly Problem[] {
  const names = offline.slice(0, 3).map(({ id, name }) => name.slice(0, 80) || `peer …${id.slice(-8)}`)
  const cause = names.length === 0 ? '' : `. Offline: ${names.join(', ')}`
  const remedy = reconciler === undefined ? '. No peer has automatic repair turned on' : ''
  return [
    ...unavailable === 0
      ? []
      : [{ name: 'unavailable', text: `${have(unavailable)} no reachable copy${cause}` } as const],
    ...overdue === 0 ? [] : [{ name: 'under_replicated', text: `${have(overdue)} too few copies${remedy}` } as const]
  ]
}
