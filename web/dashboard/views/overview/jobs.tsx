/** Shows the repeated syncs, publishes and backups of all servers, with their last successes. */
import type { JSX } from 'preact'
import { intervalText, jobState, jobTitle, overdueFirst } from '../../../../src/api/overview/jobs.ts'
import { shortList } from '../../../../src/base/format-list.ts'
import { machineName } from '../../../../src/cluster/members/machine-name.ts'
import type { JobView } from '../../../../src/features/jobs/views.ts'
import { Badge, formatTime, Panel, type Tone } from '../../ui/index.ts'

const maxShown = 20

const tones: Readonly<Record<ReturnType<typeof jobState>, Tone>> = {
  overdue: 'bad',
  failed: 'busy',
  running: 'busy',
  ok: 'good',
  'not overdue': 'idle'
}

function Job ({ job }: { readonly job: JobView }): JSX.Element {
  const { peer, peername, last_success: lastSuccess, local } = job
  const state = jobState(job)
  return (
    <li>
      <div>
        <h3>{jobTitle(job)}</h3>
        <p class="muted">
          On {machineName(peer, peername)}, every {intervalText(job)}. Last success:{' '}
          <time dateTime={lastSuccess}>{formatTime(Date.parse(lastSuccess))}</time>
        </p>
        {local?.error !== undefined && <p class="muted">Last error: {local.error}</p>}
        {local?.left_out !== undefined && <p class="muted">Left out: {shortList(local.left_out)}</p>}
      </div>
      <Badge tone={tones[state]}>{state}</Badge>
    </li>
  )
}

export function Jobs ({ jobs }: { readonly jobs: readonly JobView[] }): JSX.Element | null {
  if (jobs.length === 0) return null
  return (
    <Panel title="Jobs">
      <ul class="jobs">{overdueFirst(jobs).slice(0, maxShown).map((job, index) => <Job key={index} job={job} />)}</ul>
      {jobs.length > maxShown && <p class="muted">And {jobs.length - maxShown} more.</p>}
    </Panel>
  )
}
