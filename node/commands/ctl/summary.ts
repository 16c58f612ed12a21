/** Formats the dashboard's overview for a terminal, with commands in place of its buttons. */
import { clientOf } from '../../../src/api/client/client-of.ts'
import { historyApi } from '../../../src/api/definitions/history.ts'
import { jobsApi } from '../../../src/api/definitions/jobs.ts'
import { memberListApi, type MemberListStatus } from '../../../src/api/definitions/member-list.ts'
import { replicationApi } from '../../../src/api/definitions/replication.ts'
import { settingsApi } from '../../../src/api/definitions/settings.ts'
import { roleText, statusNotes } from '../../../src/api/overview/access.ts'
import { activitiesOf } from '../../../src/api/overview/activities.ts'
import { machineCriteria } from '../../../src/api/overview/criteria.ts'
import { formatBytes, formatCount } from '../../../src/api/overview/format.ts'
import { type Headline, headlineOf } from '../../../src/api/overview/headline.ts'
import { overdueFirst, withJobs } from '../../../src/api/overview/jobs.ts'
import { type Machine, totalSpaceText } from '../../../src/api/overview/machines.ts'
import { notificationProblems } from '../../../src/api/overview/notifications.ts'
import type { Noun } from '../../../src/api/overview/phrases.ts'
import { readmitCommand, type Situation, situationHeadline, situationOf } from '../../../src/api/overview/situation.ts'
import { isFollower, tasksOf } from '../../../src/api/overview/tasks.ts'
import { type Criteria, isLarge } from '../../../src/api/overview/triage.ts'
import { printable } from '../../../src/base/encoding/printable.ts'
import { listText } from '../../../src/base/format-list.ts'
import type { ActiveAlert } from '../../../src/features/alerts/types.ts'
import { jobJson, type JobView } from '../../../src/features/jobs/views.ts'
import type { Inventory } from '../../../src/features/repair/inventory/report.ts'
import type { ReplicationReport } from '../../../src/features/repair/reconciler/report.ts'
import type { Problem } from '../../../src/model/problem.ts'
import { quoted } from '../invocation.ts'
import { type CtlContext, isForPerson, nounOf, UsageError } from './command.ts'
import { formatJobs } from './format/jobs.ts'
import { problemLines } from './format/problem.ts'
import { maxShown, shortlist } from './format/shortlist.ts'
import { formatDate, table, wrapped } from './format/table.ts'
import { machineSelectors, stateText, withListed } from './lookup/machines.ts'
import { rescuedPins } from './lookup/rescued-pins.ts'
import { loadInventory, loadMachines, unlessUnsupported } from './overview.ts'

/** The search for rescued files reads every pin, so it is skipped in a cluster with more files. */
const maxSearchedFiles = 100_000

interface Summary {
  readonly headline: Headline
  readonly situation: Situation | undefined
  readonly machines: readonly Machine[]
  /** Set if only the machines that need attention are listed. */
  readonly criteria: Criteria<Machine> | undefined
  readonly jobs: readonly JobView[]
  readonly activities: readonly string[]
  readonly tasks: readonly Problem[]
  /** The problems of the webhook and the heartbeat. Only a terminal shows them. */
  readonly notifications: readonly Problem[]
  /** True if the server never hashes its copies. Only a terminal shows that. */
  readonly lacksScrub: boolean
  /** The names of the pins in which `publish` has kept other people's files. */
  readonly rescued: readonly string[]
  readonly conflicted: Inventory['conflicted']
}

/** Loads the summary of the cluster. Returns undefined if the peer cannot count copies. */
async function loadSummary (context: CtlContext, noun: Noun): Promise<Summary | undefined> {
  const inventory = await loadInventory(context)
  if (inventory === undefined) return undefined
  const { client, out, signal } = context
  const [machines = [], report, alerts = [], raft, list, settings, rescued, jobs = []] = await Promise.all([
    loadMachines(context, inventory),
    loadReport(context),
    loadAlerts(context),
    unlessUnsupported(client.raft({ signal })),
    loadMemberList(context),
    isForPerson(context) ? unlessUnsupported(clientOf(settingsApi, client, { signal }).settings()) : undefined,
    inventory.files > maxSearchedFiles ? [] : rescuedPins(context),
    loadJobs(context)
  ])
  const situation = ownSituation(machines, list, inventory)
  const headline = headlineOf({ kind: 'loaded', inventory }, machines, { noun, formatTime: formatDate })
  const merges = out.isPlain && isLarge(machines.length)
  return {
    headline: withJobs(situation === undefined ? headline : situationHeadline(situation, headline, formatDate), jobs),
    jobs: overdueFirst(jobs),
    situation,
    machines,
    criteria: merges ? machineCriteria(report, alerts) : undefined,
    activities: situation === undefined ? activitiesOf(inventory, report, noun, merges) : [],
    notifications: settings === undefined ? [] : notificationProblems(settings),
    rescued,
    conflicted: inventory.conflicted,
    lacksScrub: settings?.scrubs === false && inventory.files > 0,
    tasks: tasksOf(
      {
        machines,
        inventory,
        report,
        alerts,
        raft,
        minimumCopies: settings?.values.replication_factor_min,
        situation,
        merges,
        hasFixedLimit: await hasFixedLimit(context, report),
        selectorOf: quotedSelectors(machines),
        formatTime: formatDate
      },
      noun
    )
  }
}

/**
 * Loads the remedies that `status` shows, for a report that the caller already has. A machine that reaches no other
 * server names those that are offline, but suggests no command, because it may itself be cut off.
 */
export async function loadTasks (context: CtlContext, report: ReplicationReport): Promise<readonly Problem[]> {
  const inventory = await loadInventory(context)
  const [machines = [], alerts = []] = await Promise.all([loadMachines(context, inventory), loadAlerts(context)])
  const isIsolated = report.caveats.includes('isolated')
  return tasksOf({
    machines,
    inventory,
    report,
    alerts,
    merges: context.out.isPlain,
    hasFixedLimit: await hasFixedLimit(context, report),
    selectorOf: quotedSelectors(machines),
    formatTime: formatDate
  })
    .map((task) => isIsolated && task.action === 'replace' ? { ...task, commands: [] } : task)
}

async function hasFixedLimit ({ client, signal }: CtlContext, report: ReplicationReport | undefined): Promise<boolean> {
  if (!isFollower({ report })) return false
  const settings = await unlessUnsupported(clientOf(settingsApi, client, { signal }).settings())
  return settings?.read_only['storage_max'] !== undefined
}

const loadReport = async ({ client, signal }: CtlContext): Promise<ReplicationReport | undefined> =>
  await unlessUnsupported(clientOf(replicationApi, client, { signal }).replication())

const loadAlerts = async ({ client, signal }: CtlContext): Promise<readonly ActiveAlert[] | undefined> =>
  await unlessUnsupported(clientOf(historyApi, client, { signal }).activeAlerts())

const loadJobs = async ({ client, signal }: CtlContext): Promise<readonly JobView[] | undefined> =>
  await unlessUnsupported(clientOf(jobsApi, client, { signal }).jobs())

function quotedSelectors (machines: readonly Machine[]): (machine: Machine) => string {
  const selectorOf = machineSelectors(machines)
  return (machine) => quoted(selectorOf(machine))
}

interface MachineFormat {
  readonly noun: Noun
  readonly list?: MemberListStatus | undefined
  /** Set in a large cluster. The table then shows these states. */
  readonly criteria?: Criteria<Machine> | undefined
}

/** Formats a table of `shown`. Their names are distinct among all `machines`. */
function formatMachines (
  machines: readonly Machine[],
  { noun, list, criteria }: MachineFormat,
  shown = machines
): string {
  const roles = list && new Map(list.peers.map((peer) => [peer.id, roleText(peer)]))
  const selectorOf = machineSelectors(machines)
  const rows = shown.map((machine) => {
    const { isSelf, isTab, isMember, holdings, space, state } = machine
    const held = holdings?.held ?? holdings
    return [
      selectorOf(machine) + (isSelf ? ' (this one)' : isTab ? ' (browser)' : isMember ? '' : ' (removed)'),
      ...roles === undefined ? [] : [roles.get(machine.id) ?? 'unlisted'],
      isTab || state === 'offline' ? stateText(machine) : criteria?.stateOf(machine) ?? stateText(machine),
      ...held === undefined ? ['-', '-'] : [formatCount(held.files), formatBytes(held.bytes)],
      space === undefined || state === 'offline' ? '-' : formatBytes(space.free)
    ]
  })
  const header = ['MACHINE', ...roles === undefined ? [] : ['ROLE'], 'STATE', `${noun}s`.toUpperCase(), 'SIZE', 'FREE']
  return [...table(header, rows)].join('')
}

/** Formats the totals of a large cluster, and the machines that need attention. */
const formatAttention = (machines: readonly Machine[], criteria: Criteria<Machine>, format: MachineFormat): string =>
  shortlist(
    machines,
    true,
    { ...criteria, note: totalSpaceText(machines), command: 'pinswarm peers ls --all' },
    (shown) => formatMachines(machines, { ...format, criteria }, shown)
  )

/** Formats the machines with their roles. Closed browsers accumulate, so they are only counted once there are many. */
export function formatListed (machines: readonly Machine[], list: MemberListStatus, format: MachineFormat): string {
  const all = withListed(machines, list)
  const others = all.filter(({ isTab, state }) => !isTab || state !== 'offline')
  const closed = all.length - others.length
  return closed <= maxShown
    ? formatMachines(all, { ...format, list })
    : `${formatMachines(others, { ...format, list })}and ${
      formatCount(closed)
    } closed browsers. To list them, run: pinswarm peers mode${format.criteria === undefined ? '' : ' --all'}\n`
}

const more = ({ length }: readonly unknown[]): string =>
  length > maxShown ? `and ${formatCount(length - maxShown)} more\n` : ''

const formatRescued = (names: readonly string[]): string =>
  wrapped("A publish has removed other people's files from a name, and has kept them in:")
  + names.slice(0, maxShown).map((name) => `  ${printable(quoted(name))}\n`).join('') + more(names)
  + wrapped('Download the files with "pinswarm get". To let them go, use "pinswarm rm".')

const formatConflicted = ({ count, names }: NonNullable<Summary['conflicted']>): string =>
  wrapped(
    'These names were changed in two places at once. Each has a conflict, whose changes its current version lacks:'
  )
  + names.map((name) => `  ${printable(quoted(name))}\n`).join('')
  + (count > names.length ? `and ${formatCount(count - names.length)} more\n` : '')
  + wrapped(
    '"pinswarm name log NAME" shows the conflicts. "pinswarm sync" merges them, and "pinswarm name rollback" chooses one version.'
  )

function formatSummary (
  { headline: { sentence, cause, notes }, ...summary }: Summary,
  noun: Noun
): string {
  const { machines, criteria, jobs, activities, tasks, notifications, lacksScrub, rescued, conflicted } = summary
  return [
    wrapped(`${sentence}${cause === undefined ? '' : `: ${cause}`}${sentence.endsWith('…') ? '' : '.'}`, ...notes),
    criteria === undefined
      ? formatMachines(machines, { noun }, machines.slice(0, maxShown)) + more(machines)
      : formatAttention(machines, criteria, { noun }),
    formatJobs(jobs.slice(0, maxShown)) + more(jobs),
    wrapped(...activities.slice(0, maxShown)) + more(activities),
    tasks.length === 0
      ? ''
      : wrapped('What to do:', ...tasks.slice(0, maxShown).flatMap(problemLines)) + more(tasks),
    conflicted === undefined ? '' : formatConflicted(conflicted),
    rescued.length === 0 ? '' : formatRescued(rescued),
    notifications.length === 0 ? '' : wrapped('Monitoring:', ...notifications.flatMap(problemLines)),
    lacksScrub ? 'Nothing checks the copies here: set cluster.replication.scrub_interval to 720h.\n' : ''
  ].filter((paragraph) => paragraph !== '').join('\n')
}

const loadMemberList = async (context: CtlContext): Promise<MemberListStatus | undefined> =>
  await unlessUnsupported(clientOf(memberListApi, context.client, context).memberList())

/** Reads a revocation from the member list, which also works with a server of 0.4.0. */
function ownSituation (
  machines: readonly Machine[],
  list: MemberListStatus | undefined,
  inventory?: Inventory
): Situation | undefined {
  const self = machines.find(({ isSelf }) => isSelf)?.id ?? ''
  const isRefused = list?.peers.find(({ id }) => id === self)?.access === 'none'
  return situationOf({ self, isTab: false, connection: isRefused ? 'revoked' : undefined, inventory })
}

/** Returns a notice if this machine has lost its access. The other machines then appear offline even if they run. */
function lostAccessNotice (situation: Situation | undefined): string | undefined {
  if (situation?.kind !== 'revoked') return undefined
  const { sentence, notes } = situationHeadline(situation)
  return `${wrapped(`${sentence}.`, notes.join(' '), 'To let it back in, run on a manager:')}${
    readmitCommand(situation)
  }\n`
}

/** Prints the summary. Returns false, and prints nothing, if the peer cannot provide it. */
export async function printSummary (context: CtlContext): Promise<boolean> {
  const noun = nounOf(context)
  const summary = await loadSummary(context, noun)
  if (summary === undefined) return false
  await context.out.text(lostAccessNotice(summary.situation) ?? formatSummary(summary, noun))
  return true
}

/** Prints the jobs of all servers. */
export async function printJobs (context: CtlContext): Promise<void> {
  const jobs = await loadJobs(context)
  if (jobs === undefined) {
    throw new UsageError(
      'this machine cannot list jobs, or the token does not allow it. Use --host to contact a current pinswarm'
    )
  }
  await context.out.value(
    jobs.map(jobJson.encode),
    () => formatJobs(jobs) || 'No jobs. To create one, use --every with sync, publish or backup.\n'
  )
}

/** Names the holders that are not steady. New ones matter only while a file lacks a steady holder. */
export function steadinessNotes (
  machines: readonly Machine[],
  inventory: Inventory | undefined,
  listsAll: boolean
): readonly string[] {
  const selectorOf = machineSelectors(machines)
  const note = (steadiness: string, title: string): readonly string[] => {
    const names = machines.filter(({ holdings }) => holdings?.steadiness === steadiness).map(selectorOf)
    return names.length === 0
      ? []
      : [`${title}: ${printable(listText(listsAll ? names : names.slice(0, maxShown), names.length))}.`]
  }
  return [
    ...note('unsteady', 'Not steady, because often offline'),
    ...(inventory?.without_steady_holder?.files ?? 0) > 0 ? note('new', 'Too new to count as steady') : []
  ]
}

/** Prints the table of machines. Returns false, and prints nothing, if the peer cannot provide it. */
export async function printMachines (context: CtlContext, listsAll: boolean): Promise<boolean> {
  const inventory = await loadInventory(context)
  const machines = await loadMachines(context, inventory)
  if (machines === undefined) return false
  const loaded = await loadMemberList(context)
  const list = loaded?.key === undefined ? undefined : loaded
  const criteria = isLarge(machines.length)
    ? machineCriteria(await loadReport(context), await loadAlerts(context) ?? [])
    : undefined
  const format = { noun: nounOf(context), list, criteria }
  const rows = criteria !== undefined && !listsAll
    ? formatAttention(machines, criteria, format)
    : list === undefined
    ? formatMachines(machines, format)
    : formatListed(machines, list, format)
  const notes = (list && lostAccessNotice(ownSituation(machines, list)))
    ?? wrapped(...steadinessNotes(machines, inventory, listsAll), ...list === undefined ? [] : statusNotes(list))
  await context.out.text(notes === '' ? rows : `${rows}\n${notes}`)
  return true
}
