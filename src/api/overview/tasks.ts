/** Lists the problems that need a person, each with the action that fixes it. */
import { spaceAdvice } from '../../features/alerts/machines.ts'
import type { ActiveAlert } from '../../features/alerts/types.ts'
import type { Inventory } from '../../features/repair/inventory/report.ts'
import type { ReplicationReport } from '../../features/repair/reconciler/report.ts'
import { raftSummary } from '../client/raft-summary.ts'
import type { RaftJson } from '../json/raft.ts'
import { formatBytes, plural } from './format.ts'
import { isFull, isLow, type Machine } from './machines.ts'
import { files, type Noun, offlineText } from './phrases.ts'

export type Remedy =
  | { readonly kind: 'replace' | 'show-files', readonly machine: Machine }
  | { readonly kind: 'enable-repair' | 'raise-limit' | 'retry' | 'add-machine' }

export interface Task {
  readonly tone: 'bad' | 'busy'
  readonly title: string
  readonly text: string
  /** Undefined if the problem has to be fixed on the machine itself. */
  readonly remedy?: Remedy | undefined
}

export interface TaskSources {
  readonly machines: readonly Machine[]
  readonly inventory: Inventory | undefined
  /** Undefined in a tab. */
  readonly report: ReplicationReport | undefined
  readonly alerts: readonly ActiveAlert[]
  readonly raft?: RaftJson | undefined
}

function offlineTask (machine: Machine, noun: Noun): Task {
  const unavailable = machine.holdings?.unavailable.files ?? 0
  return {
    tone: unavailable > 0 ? 'bad' : 'busy',
    title: offlineText(machine),
    text: unavailable > 0
      ? `Start it again, because ${files(unavailable, 'has', 'have', noun)} no copy on any reachable machine.`
      : machine.isMember
      ? 'Start it again, or replace it if it is gone for good.'
      : 'It is no longer in the cluster, but some of its copies have not been replaced yet.',
    remedy: { kind: machine.isMember ? 'replace' : 'show-files', machine }
  }
}

function spaceTask (machine: Machine, problem: string): Task {
  const { name, isSelf, space } = machine
  const left = space === undefined
    ? ''
    : space.free === 0
    ? 'It has no free space. '
    : `It can store only ${formatBytes(space.free)} more. `
  return {
    tone: 'busy',
    title: `${name} ${problem}`,
    text: left + spaceAdvice({ isHere: isSelf, hasBin: space?.use === undefined || space.use.bin !== undefined }),
    remedy: isSelf ? { kind: 'raise-limit' } : { kind: 'show-files', machine }
  }
}

function machineTasks (machine: Machine, alerts: readonly ActiveAlert[], noun: Noun): readonly Task[] {
  const { id, name, state, holdings } = machine
  if (state === 'offline') return [offlineTask(machine, noun)]
  if (state === 'unresponsive') {
    const text = 'It is connected, but does not report its copies. Check its disk and its IPFS daemon.'
    return [{ tone: 'bad', title: `${name} is not responding`, text, remedy: { kind: 'show-files', machine } }]
  }
  if (isFull(machine)) return [spaceTask(machine, 'is full')]
  const { failed = 0, full = 0 } = holdings ?? {}
  // For files that do not fit, suggest more space instead of a retry, which would not help. The peer retries by itself
  // once it has more space.
  const tasks = full > 0
    ? [spaceTask(machine, `lacks the space for ${plural(full, noun)}`)]
    : isLow(machine)
    ? [spaceTask(machine, 'is running out of space')]
    : []
  // Do not suggest a retry if all failures are due to space, or if the machine's pinset is behind. In the second case,
  // the `behind` alert gives the remedy.
  if (failed === full || alerts.some((alert) => alert.name === 'behind' && alert.peer === id)) return tasks
  const title = `${name} failed to store ${plural(failed - full, noun)}`
  return [...tasks, {
    tone: 'busy',
    title,
    text: 'The status of each file shows the error.',
    remedy: { kind: 'retry' }
  }]
}

function* clusterTasks ({ machines, inventory, report }: TaskSources, noun: Noun): Generator<Task> {
  if (inventory === undefined || inventory.files === 0) return
  // A tab that has just joined does not know all servers yet, but the peer that supplied the inventory knows them.
  const servers = Math.max(machines.filter(({ isTab }) => !isTab).length, inventory.servers ?? inventory.peers.length)
  if (servers === 1) {
    const text = 'A second machine protects your files against a disk failure.'
    yield { tone: 'busy', title: 'Only one machine stores your files', text, remedy: { kind: 'add-machine' } }
    return
  }
  if (report === undefined) return
  // Files that every server holds need no repair.
  const hasAllocations = report.offline.some(({ pins }) => pins > 0)
    || inventory.peers.some((peer) => peer.files < inventory.files)
    || inventory.peers.length < servers
  if (report.repair === 'off' && report.reconciler === undefined && hasAllocations) {
    const text = 'If a machine fails, its copies are not replaced.'
    yield { tone: 'busy', title: 'Automatic repair is off', text, remedy: { kind: 'enable-repair' } }
  }
  const homeless = report.blocked['no eligible peer']
  if (homeless > 0) {
    const title = `${plural(homeless, noun)} cannot get another copy`
    yield { tone: 'busy', title, text: 'No other machine is online with free space.', remedy: { kind: 'add-machine' } }
  }
  if (report.counts.reappeared > 0) {
    const title = `${plural(report.counts.reappeared, `removed ${noun}`)} reappeared`
    yield { tone: 'busy', title, text: 'To list them, run “pinswarm health replication --list reappeared”.' }
  }
}

/**
 * The alerts that are not shown, because another task reports the same problem. Every other alert becomes a task,
 * including an unknown alert from a newer release.
 */
const coveredAlerts = new Set([
  'offline',
  'storage_failed',
  'storage_full',
  'storage_low',
  'unavailable',
  'under_replicated'
])

/** Converts an alert to a task. The first sentence becomes the title, and the rest gives the cause and the remedy. */
function alertTask ({ text }: ActiveAlert): Task {
  const [title = '', ...others] = text.split(/\. (?=[A-Z])/)
  const rest = others.length > 0 ? `${others.join('. ')}.` : 'To list all alerts, run “pinswarm health problems”.'
  return { tone: 'busy', title, text: rest }
}

/** Returns the tasks, the most urgent first. */
export const tasksOf = (sources: TaskSources, noun: Noun = 'file'): readonly Task[] =>
  [
    ...sources.raft?.leader === ''
      ? [{ tone: 'bad', title: 'Files cannot be added or removed', text: raftSummary(sources.raft) } as const]
      : [],
    ...sources.machines.flatMap((machine) => machine.isTab ? [] : machineTasks(machine, sources.alerts, noun)),
    ...sources.alerts.filter(({ name }) => !coveredAlerts.has(name)).map(alertTask),
    ...clusterTasks(sources, noun)
  ].toSorted((one, other) => Number(other.tone === 'bad') - Number(one.tone === 'bad'))
