/** Lists the problems that the user must resolve, for the dashboard and for `pinswarm status`. */
import { type ClusterFacts, problemSources } from '../../features/alerts/problem-sources.ts'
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
  /** If set, only the problems of this machine itself are listed, and the lack of a Raft leader. */
  readonly situation?: Situation | undefined
  /** Returns the argument that selects a machine in a command. */
  readonly selectorOf?: (machine: Machine) => string
}

/** Counts the items without a copy that no machine that is down or full explains. */
const lostItems = ({ states, peers }: Inventory): number =>
  peers.reduce(
    (left, { problem, unavailable: { files }, full = 0 }) => left - (problem === null ? Math.min(files, full) : files),
    states.unavailable.files
  )

function factsOf ({ machines, inventory, report, alerts, raft, selectorOf }: TaskSources, noun: Noun): ClusterFacts {
  const isBehind = (id: string): boolean => alerts.some(({ name, peer }) => name === 'behind' && peer === id)
  const starts = inventory && report && repairStarts(inventory, report)
  const servers = machines.filter(({ isTab }) => !isTab).map((machine) => ({
    ...machine,
    selector: selectorOf?.(machine),
    behind: report?.behind?.find(({ id }) => id === machine.id) ?? (isBehind(machine.id) ? {} : undefined),
    repairStart: starts?.get(machine.id)
  }))
  const facts = {
    servers,
    report,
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

/** Only the server's alert has the error of a failed storage, so it replaces the text of the overview's own problem. */
function withAlertText (problem: Problem, alerts: readonly ActiveAlert[]): Problem {
  const alert = alerts.find(({ name, peer }) => name === 'storage_failed' && peer === problem.peer)
  return alert === undefined ? problem : { ...problem, ...problemOf(alert), commands: [] }
}

/**
 * Returns true if an alert should be shown. An alert is hidden if the overview detects and reports the same problem
 * itself. An alert with an unknown name is always shown.
 */
const isShown = ({ name }: ActiveAlert): boolean =>
  problemSources.every((source) => source.name !== name || source.shownAs === 'alert')

/** Returns the problems, the urgent ones first. */
export function tasksOf (sources: TaskSources, noun: Noun = 'item'): readonly Problem[] {
  const { alerts, situation } = sources
  if (situation?.kind === 'revoked') return []
  const facts = factsOf(sources, noun)
  const applies = (name: string, peer: string | undefined): boolean =>
    situation === undefined || peer === situation.self || name === 'no_leader'
  const found = problemSources.flatMap(({ name, shownAs, find }) =>
    shownAs === 'task'
      ? find(facts).filter(({ peer }) => applies(name, peer))
        .map((problem) => name === 'storage_failed' ? withAlertText(problem, alerts) : problem)
      : []
  )
  return [
    ...found.filter(({ peer }) => peer !== undefined),
    ...alerts.filter((alert) => isShown(alert) && applies(alert.name, alert.peer)).map(problemOf),
    ...found.filter(({ peer }) => peer === undefined)
  ].toSorted((one, other) => Number(other.isUrgent === true) - Number(one.isUrgent === true))
}
