/** Finds the problems to show for a replication report. Each source detects one kind of problem. */
import { machineName } from '../../cluster/members/machine-name.ts'
import { addMachine, type ProblemSource, sentences } from '../../model/problem.ts'
import { type BlockedReason, itemsOf, type OfflineHolder, type ReplicationReport } from './reconciler/report.ts'

export interface RepairFacts {
  /** Undefined in a browser tab, and on a peer in follower mode. */
  readonly report?: ReplicationReport | undefined
  /** Formats a number of items, such as `3 items`. */
  readonly files: (count: number) => string
  /** True if a server is offline, full, behind or without working storage. */
  readonly hasFailedServer?: boolean
  /** The number of items without a copy that no offline, failed or full server explains. Only the overview knows it. */
  readonly lost?: number
  /** True if the cluster has files, and only one server. */
  readonly hasOneServer?: boolean
  /** True if some files are not on every server. Only such files need repair. */
  readonly hasAllocations?: boolean
}

export const enableRepairCommand = 'pinswarm service replication enable'

type Source<Name extends string> = ProblemSource<RepairFacts, Name>

const have = ({ files }: RepairFacts, count: number): string => `${files(count)} ${count === 1 ? 'has' : 'have'}`

const namesOf = (holders: readonly OfflineHolder[]): string =>
  holders.slice(0, 3).map(({ id, name }) => machineName(id, name)).join(', ')

const unavailable: Source<'unavailable'> = {
  name: 'unavailable',
  shownAs: 'headline',
  find: (facts) => {
    if (facts.report === undefined) return []
    const [{ offline }, { states, withoutCopy, overdue, unreached = 0 }] = [facts.report, itemsOf(facts.report)]
    // `withoutCopy` includes new files that are still being fetched. Unless a server has failed, such files are
    // reported only after the grace period.
    const waited = facts.hasFailedServer === true ? withoutCopy - unreached : Math.min(withoutCopy, overdue)
    const count = Math.max(states.unavailable - unreached, waited)
    const failed = offline.filter(({ storageFailed }) => storageFailed === true)
    const stopped = offline.filter(({ storageFailed }) => storageFailed !== true)
    const remedy = failed.length > 0 && stopped.length === 0 ? 'Repair the storage' : 'Start a machine that has a copy'
    const advice = sentences(
      stopped.length > 0 && `Offline: ${namesOf(stopped)}.`,
      failed.length > 0 && `Failed storage: ${namesOf(failed)}.`,
      `${remedy}, add the content again, or restore it with "pinswarm restore".`
    )
    return count === 0 ? [] : [{ title: `${have(facts, count)} no reachable copy`, advice }]
  }
}

const underReplicated: Source<'under_replicated'> = {
  name: 'under_replicated',
  shownAs: 'headline',
  find: (facts) => {
    const { report, files } = facts
    if (report === undefined || itemsOf(report).overdue === 0) return []
    const [{ reconciler, repair, caveats }, { overdue, blocked, unverified }] = [report, itemsOf(report)]
    return [{
      title: `${have(facts, overdue)} too few copies`,
      advice: sentences(
        reconciler === undefined
          && (repair === 'on' ? 'No machine is repairing files.' : 'No machine has automatic repair turned on.'),
        blocked > 0 && `Repair is blocked for ${files(blocked)}.`,
        unverified > 0 && `The copies of ${files(unverified)} could not be checked.`,
        caveats.includes('isolated') && 'No other server is online, so this machine may be cut off.'
      ),
      commands: [['For details', 'pinswarm health replication']]
    }]
  }
}

const lost: Source<'lost'> = {
  name: 'lost',
  shownAs: 'task',
  find: ({ lost: count = 0, files }) =>
    count === 0 ? [] : [{
      title: `No machine can supply ${files(count)}`,
      advice: 'Add the content again, restore it from a backup, or start a machine that has it.',
      action: 'show-files',
      commands: [
        ['To list what is missing', 'pinswarm health replication --list unavailable'],
        ['To restore it', 'pinswarm restore FOLDER']
      ],
      isUrgent: true
    }]
}

const unverified: Source<'unverified'> = {
  name: 'unverified',
  shownAs: 'task',
  find: ({ report, files }) => {
    if (report?.basis !== 'statuses' || report.caveats.includes('starting')) return []
    const { states: { unknown }, unverified: count } = itemsOf(report)
    return unknown === 0 || count === 0 ? [] : [{
      title: `The holders of ${files(count)} refuse to report their copies`,
      advice: 'Add the trusted servers to trusted_peers on these holders.',
      commands: [['To list the affected pins', 'pinswarm health replication --list unverified']]
    }]
  }
}

const historyGap: Source<'history_gap'> = {
  name: 'history_gap',
  shownAs: 'task',
  find: ({ report }) =>
    (report?.missingChanges ?? 0) === 0 ? [] : [{
      title: 'No machine has supplied a change of the pinset for the grace period, so repair only adds copies',
      advice: 'Start the machine that made the change, or run "pinswarm health sync --give-up".'
    }]
}

const noReconciler: Source<'no_reconciler'> = {
  name: 'no_reconciler',
  shownAs: 'alert',
  find: ({ report }) =>
    report?.repair !== 'on' || report.reconciler !== undefined ? [] : [{
      title: 'Repair is enabled, but no machine is repairing files',
      advice: report.caveats.includes('syncing')
        ? 'The pinset is not synchronized: see "pinswarm health sync".'
        : 'Check the clocks, and that a server with repair is in trusted_peers.'
    }]
}

export const repairOff: Source<'repair_off'> = {
  name: 'repair_off',
  shownAs: 'task',
  find: ({ report, hasAllocations, hasOneServer }) =>
    report?.repair !== 'off' || report.reconciler !== undefined || hasAllocations !== true || hasOneServer === true
      ? []
      : [{
        title: 'Automatic repair is off',
        advice: 'If a machine fails, its copies are not replaced.',
        action: 'enable-repair',
        commands: [['To turn it on for each trusted server', enableRepairCommand]]
      }]
}

/**
 * Counts the items that are blocked for a reason. The report counts only pins by reason, and an item can have several.
 */
const blockedBy = (report: ReplicationReport | undefined, reason: BlockedReason): number =>
  report === undefined ? 0 : Math.min(report.blocked[reason], itemsOf(report).blocked)

const tooManyFailures: Source<'too_many_failures'> = {
  name: 'too_many_failures',
  shownAs: 'task',
  find: ({ report, files }) => {
    const count = blockedBy(report, 'too many failed replicas')
    return count === 0 ? [] : [{
      title: `Repair has stopped for ${files(count)}, because too many copies have failed`,
      advice: 'Fix the errors of the holders, or add the content again.',
      commands: [['To see the errors', 'pinswarm status --filter error']]
    }]
  }
}

const noEligiblePeer: Source<'no_eligible_peer'> = {
  name: 'no_eligible_peer',
  shownAs: 'task',
  find: ({ report, files, hasOneServer }) => {
    const count = blockedBy(report, 'no eligible peer')
    return count === 0 || hasOneServer === true ? [] : [{
      title: `${files(count)} cannot get another copy`,
      advice: 'No other machine is online with free space.',
      action: 'add-machine',
      commands: [addMachine]
    }]
  }
}

const reappeared: Source<'reappeared'> = {
  name: 'reappeared',
  shownAs: 'task',
  find: (facts) => {
    const count = facts.report?.counts.reappeared ?? 0
    return count === 0 ? [] : [{
      title: `${have(facts, count)} reappeared after a removal`,
      advice: sentences(
        'To list them, run "pinswarm health replication --list reappeared".',
        'Add those again that you want to keep, and remove the others with "pinswarm pin rm --reappeared".'
      )
    }]
  }
}

/** The sources whose problems make up the text of the monitor's alert `replication`. */
export const copySources = [underReplicated, unavailable, reappeared] as const

export const repairSources = [
  ...copySources,
  lost,
  unverified,
  historyGap,
  noReconciler,
  repairOff,
  tooManyFailures,
  noEligiblePeer
] as const
