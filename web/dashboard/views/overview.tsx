/** The start page: whether the files are safe, what needs a person, the machines and the history. */
import type { JSX } from 'preact'
import { useState } from 'preact/hooks'
import { clientOf } from '../../../src/api/client/client-of.ts'
import { historyApi } from '../../../src/api/definitions/history.ts'
import { settingsApi } from '../../../src/api/definitions/settings.ts'
import { machineCriteria } from '../../../src/api/overview/criteria.ts'
import { failedJobs } from '../../../src/api/overview/jobs.ts'
import { readmitCommand } from '../../../src/api/overview/situation.ts'
import '../styles/overview.css'
import { isFollower, tasksOf } from '../../../src/api/overview/tasks.ts'
import { isLarge } from '../../../src/api/overview/triage.ts'
import { setQuery } from '../route.ts'
import { unlessNotFound } from '../session/optional-route.ts'
import { mayChange } from '../session/permissions.ts'
import type { Session } from '../session/session.ts'
import { Notice, useInterval, useLoaded, valueOf } from '../ui/index.ts'
import { lazy } from '../ui/lazy.tsx'
import { Attention } from './overview/attention.tsx'
import { FirstSteps } from './overview/first-steps.tsx'
import { History, StoragePerDay } from './overview/history.tsx'
import { Jobs } from './overview/jobs.tsx'
import { MachineCards } from './overview/machine-cards.tsx'
import { AddMachineDialog, MachineDialog } from './overview/machine-dialogs.tsx'
import { RaftPanel, useRaft } from './overview/raft.tsx'
import { Repairs } from './overview/repairs.tsx'
import { Summary } from './overview/summary.tsx'
import type { Health } from './overview/use-health.ts'

const AccessDialog = lazy(async () => (await import('./overview/access.tsx')).AccessDialog)
const Details = lazy(async () => (await import('./overview/details.tsx')).Details)

/** The polling interval in ms for the work of the reconciler and for alerts, which emit no events. */
const pollInterval = 10_000

/** Loads what only servers know. */
async function loadServerState ({ mode, client }: Session, signal: AbortSignal) {
  if (mode === 'tab') return undefined
  const [report, alerts = [], settings] = await Promise.all([
    unlessNotFound(client.replication({ signal })),
    unlessNotFound(clientOf(historyApi, client.json, { signal }).activeAlerts()),
    unlessNotFound(clientOf(settingsApi, client.json, { signal }).settings())
  ])
  return { report, alerts, settings }
}

export function OverviewView (
  { session, health: { headline, situation, inventory, machines, jobs }, showsDetails }: {
    readonly session: Session,
    readonly health: Health,
    readonly showsDetails: boolean
  }
): JSX.Element {
  const [loaded, reload] = useLoaded(session, 'server', async (signal) => await loadServerState(session, signal), [
    'member:changed'
  ])
  useInterval(reload, pollInterval)
  const { report, alerts = [], settings } = valueOf(loaded) ?? {}
  const raft = useRaft(session)
  const [dialog, setDialog] = useState<{ readonly machine: string | undefined }>()
  const [showsAccess, setShowsAccess] = useState(false)
  const open = (machine?: string): void => setDialog({ machine })
  const close = (): void => setDialog(undefined)
  const chosen = machines.find(({ id }) => id === dialog?.machine)
  const isReader = !mayChange(session)
  const isOperator = !isFollower({ report, isReader })
  const minimumCopies = settings?.values.replication_factor_min
  const tasks = [
    ...tasksOf({ machines, inventory, report, alerts, raft, situation, isReader, minimumCopies }),
    // An alert already reports an overdue job.
    ...failedJobs(jobs.filter(({ overdue }) => !overdue))
  ]
  // The task about a machine that is down says more than the headline's cause.
  const isCauseListed = tasks.some(({ title, action }) => action === 'replace' || title === headline.cause)
  const isEmpty = situation === undefined && inventory?.files === 0 && !inventory.caveats.includes('pinset_lost')
  return (
    <div class="view overview">
      <Summary
        headline={isCauseListed ? { ...headline, cause: undefined } : headline}
        unsteady={inventory?.without_steady_holder?.files
          ? machines.filter(({ holdings }) => holdings?.steadiness !== undefined)
          : []}
        isEmpty={isEmpty && isOperator}
        onAddMachine={isOperator ? () => open() : undefined}
      />
      {situation?.kind === 'revoked' && (
        <Notice>
          <p>To let it back in, run this on a manager, or use Access on a manager’s dashboard:</p>
          <p>
            <code>{readmitCommand(situation)}</code>
          </p>
        </Notice>
      )}
      {settings?.web_page_warning !== undefined && <Notice tone="warning">{settings.web_page_warning}.</Notice>}
      <Attention session={session} tasks={tasks} onOpen={open} onChanged={reload} />
      {isEmpty && isOperator && (
        <FirstSteps machines={machines} hasAlerts={session.mode === 'remote'} onAddMachine={() => open()} />
      )}
      {inventory !== undefined && situation === undefined && (
        <Repairs inventory={inventory} report={report} merges={isLarge(machines.length)} />
      )}
      {machines.length > 0 && (
        <MachineCards
          canDrain={session.mode === 'remote'}
          machines={machines}
          criteria={isLarge(machines.length) ? machineCriteria(report, alerts) : undefined}
          draining={new Set(report?.draining.map(({ id }) => id))}
          onOpen={isOperator ? open : undefined}
          onAccess={session.mode === 'remote' && raft === undefined ? () => setShowsAccess(true) : undefined}
        />
      )}
      <Jobs jobs={jobs} />
      <div class="overview-columns">
        {!isEmpty && <StoragePerDay session={session} machines={machines} />}
        <History session={session} />
      </div>
      <details
        class="more"
        open={showsDetails}
        onToggle={({ currentTarget }) => setQuery({ details: currentTarget.open ? '1' : '' }, { replace: true })}
      >
        <summary>Technical details</summary>
        {showsDetails && (
          <div class="overview-details">
            {raft !== undefined && <RaftPanel raft={raft} />}
            <Details session={session} machines={machines} />
          </div>
        )}
      </details>
      {dialog !== undefined && dialog.machine === undefined && <AddMachineDialog session={session} onClose={close} />}
      {showsAccess && <AccessDialog session={session} onClose={() => setShowsAccess(false)} />}
      {chosen !== undefined && (
        <MachineDialog
          session={session}
          machine={chosen}
          repairs={report && report.reconciler !== undefined}
          onChanged={reload}
          onClose={close}
        />
      )}
    </div>
  )
}
