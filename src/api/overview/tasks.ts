/** Lists the problems that the user must resolve, for the dashboard and for `pinswarm status`. */
import { machineName } from '../../cluster/members/machine-name.ts'
import { groupTitle, isLarge, maxNamed } from '../../features/alerts/groups.ts'
import type { TimeFormat } from '../../features/alerts/machines.ts'
import { type ClusterFacts, problemSources } from '../../features/alerts/problem-sources.ts'
import type { ServerFacts } from '../../features/alerts/server-problems.ts'
import type { ActiveAlert } from '../../features/alerts/types.ts'
import type { Inventory } from '../../features/repair/inventory/report.ts'
import type { ReplicationReport } from '../../features/repair/reconciler/report.ts'
import { type Problem, splitMessage } from '../../model/problem.ts'
import { raftSummary } from '../client/raft-summary.ts'
import type { RaftJson } from '../json/raft.ts'
import { repairStarts } from './activities.ts'
import { plural } from './format.ts'
import type { Machine } from './machines.ts'
import type { Noun } from './phrases.ts'
import type { Situation } from './situation.ts'

export interface TaskSources {
  readonly machines: readonly Machine[]
  readonly inventory: Inventory | undefined
  /** Undefined in a tab. */
  readonly report: ReplicationReport | undefined
  readonly alerts: readonly ActiveAlert[]
  readonly raft?: RaftJson | undefined
  /** The minimum number of copies that this machine gives new files. */
  readonly minimumCopies?: number | undefined
  /** If set, only the problems of this machine itself are listed, and the lack of a Raft leader. */
  readonly situation?: Situation | undefined
  /** True in a tab that has joined as a reader. A server's `report` says whether that server is a follower. */
  readonly isReader?: boolean
  /** True for a follower whose storage limit is not a setting that can be changed. */
  readonly hasFixedLimit?: boolean
  /** Returns the argument that selects a machine in a command. */
  readonly selectorOf?: (machine: Machine) => string
  /** @default the format of the locale */
  readonly formatTime?: TimeFormat
  /** Whether a large cluster gets one task for a problem that many servers share. @default true */
  readonly merges?: boolean
}

/** Counts the items without a copy that no machine that is down or full explains. */
const lostItems = ({ states, peers }: Inventory): number =>
  peers.reduce(
    (left, { problem, unavailable: { files }, full = 0 }) => left - (problem === null ? Math.min(files, full) : files),
    states.unavailable.files
  )

function factsOf (
  { machines, inventory, report, alerts, raft, minimumCopies, selectorOf, formatTime }: TaskSources,
  noun: Noun
): ClusterFacts {
  const behind = new Map<string | undefined, ServerFacts['behind']>([
    ...alerts.filter(({ name }) => name === 'behind').map(({ peer }) => [peer, {}] as const),
    ...report?.behind?.map((peer) => [peer.id, peer] as const) ?? []
  ])
  const starts = inventory && report && repairStarts(inventory, report)
  const servers = machines.filter(({ isTab }) => !isTab).map((machine) => ({
    ...machine,
    selector: selectorOf?.(machine),
    behind: behind.get(machine.id),
    isExcused: machine.isAway,
    repairStart: starts?.get(machine.id)
  }))
  const facts = {
    servers,
    report,
    minimumCopies,
    formatTime,
    files: (count: number) => plural(count, noun),
    withoutLeader: raft?.leader === '' ? raftSummary(raft) : undefined
  }
  if (inventory === undefined || inventory.files === 0) return facts
  // A tab that has just joined does not know all servers yet, but the peer that supplied the inventory knows them.
  const count = Math.max(servers.length, inventory.servers ?? inventory.peers.length)
  const hasAllocations = report?.offline.some(({ pins }) => pins > 0) === true
    || inventory.peers.some((peer) => peer.files < inventory.files)
    || inventory.peers.length < count
  return { ...facts, lost: Math.max(0, lostItems(inventory)), hasOneServer: count === 1, hasAllocations }
}

/** Converts an alert to a problem. The first sentence becomes the title, and the rest gives the cause and the remedy. */
function problemOf ({ text }: ActiveAlert): Problem {
  const [title, advice = 'To list all alerts, run "pinswarm health problems".'] = splitMessage(text)
  return { title, advice }
}

const peerProblemOf = (alert: ActiveAlert): Problem => ({
  ...problemOf(alert),
  ...alert.peer !== undefined && { peer: alert.peer }
})

const byUrgency = (one: Problem, other: Problem): number =>
  Number(other.isUrgent === true) - Number(one.isUrgent === true)

/**
 * Returns true if an alert should be shown. An alert is hidden if the overview detects and reports the same problem
 * itself. An alert with an unknown name is always shown.
 */
const isShown = ({ name }: ActiveAlert): boolean =>
  problemSources.every((source) => source.name !== name || source.shownAs === 'alert')

/** Merges the problems that one source has found in many servers. The most urgent one supplies the advice. */
function merged (source: string, problems: readonly Problem[], names: ReadonlyMap<string, string>): readonly Problem[] {
  const sorted = problems.toSorted(byUrgency)
  const [first] = sorted
  if (first?.peer === undefined || sorted.length <= maxNamed) return problems
  return [{
    peer: first.peer,
    title: groupTitle(source, sorted.map(({ peer = '' }) => machineName(peer, names.get(peer)))),
    advice: `For example: ${first.title}. ${first.advice}`,
    commands: [...first.commands ?? [], ['To list the machines', 'pinswarm peers ls --all']],
    isUrgent: first.isUrgent === true
  }]
}

/** Replaces the command that raises the storage limit, which a follower of a remote source would refuse. */
const withFollowerLimit = (problem: Problem): Problem =>
  problem.action !== 'raise-limit' ? problem : {
    ...problem,
    advice:
      `${problem.advice} To raise the limit of ipfs-cluster-follow, set follow.max_storage in its service.json, and restart it.`,
    commands: []
  }

/** Returns true for a follower. Its user does not operate the cluster, and the other machines belong to strangers. */
export const isFollower = ({ report, isReader }: Pick<TaskSources, 'report' | 'isReader'>): boolean =>
  isReader === true || report?.repair === 'follower'

/** Returns the problems, the urgent ones first. A follower gets only those of its own machine, as with alerts. */
export function tasksOf (sources: TaskSources, noun: Noun = 'item'): readonly Problem[] {
  const { machines, situation, merges = true } = sources
  if (situation?.kind === 'revoked') return []
  const facts = factsOf(sources, noun)
  const self = machines.find(({ isSelf }) => isSelf)?.id ?? ''
  const applies = (name: string, peer: string | undefined): boolean =>
    situation === undefined
      ? !isFollower(sources) || peer === self || name === 'history_gap'
      : peer === situation.self || name === 'no_leader'
  const alerts = sources.alerts.filter(({ name, peer }) => applies(name, peer))
  const isCrowded = isLarge(machines.length)
  const names = new Map(machines.map(({ id, name }) => [id, name]))
  const brief = (source: string, problems: readonly Problem[]): readonly Problem[] =>
    isCrowded && merges ? merged(source, problems, names) : problems
  const found = problemSources.flatMap(({ name, shownAs, find }) => {
    if (shownAs !== 'task') return []
    const raised = new Map(alerts.filter((alert) => alert.name === name).map((alert) => [alert.peer, alert]))
    const problems = find(facts).filter(({ peer }) => applies(name, peer)).map((problem) => {
      const alert = raised.get(problem.peer)
      raised.delete(problem.peer)
      // Only the server's alert has the error of a failed storage.
      return name === 'storage_failed' && alert !== undefined
        ? { ...problem, ...problemOf(alert), commands: [] }
        : sources.hasFixedLimit === true
        ? withFollowerLimit(problem)
        : problem
    })
    // The overview does not query the storage of each server in a large cluster, so it relies on the alerts.
    const missed = isCrowded && name.startsWith('storage_') ? Array.from(raised.values(), peerProblemOf) : []
    return brief(name, [...problems, ...missed])
  })
  const shown = alerts.filter(isShown)
  return [
    ...found.filter(({ peer }) => peer !== undefined),
    ...isCrowded
      ? [...Map.groupBy(shown, ({ name }) => name)].flatMap(([name, group]) => brief(name, group.map(peerProblemOf)))
      : shown.map(problemOf),
    ...found.filter(({ peer }) => peer === undefined)
  ].toSorted(byUrgency)
}
