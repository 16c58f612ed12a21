/** Lists the versions of a name with their changes, and edits how long they are kept. */
import type { JSX } from 'preact'
import { useState } from 'preact/hooks'
import { calendarText } from '../../../../src/content/versions/calendar.ts'
import { day, maxVersions, replaces, settingsOf } from '../../../../src/content/versions/history.ts'
import type { NameVersion } from '../../../../src/content/versions/names.ts'
import { sameContentId, versionId } from '../../../../src/content/versions/version-ids.ts'
import { hrefOfName } from '../../content/location.ts'
import { recipientsHashOf } from '../../encryption/keyring.ts'
import { formatDuration } from '../../format.ts'
import { publishChange, warningsOf } from '../../name-changes.ts'
import { pinListOf } from '../../pin-list/pin-list.ts'
import { mayChange } from '../../session/permissions.ts'
import { ActionButton } from '../../ui/action-button.tsx'
import { openDialog } from '../../ui/dialog.tsx'
import {
  Badge,
  Button,
  Dialog,
  Failure,
  Field,
  formatBytes,
  Notice,
  Panel,
  plural,
  Tag,
  useChanges
} from '../../ui/index.ts'
import { labelOf } from '../pins/row-text.ts'
import { planBetween } from '../plan.tsx'
import { dateOf, type NameProps } from './actions.ts'
import { ChangeSummary } from './change-summary.tsx'

const maxDays = 36_500

function RetentionDialog ({ session, state, onClose }: NameProps & { readonly onClose: () => void }): JSX.Element {
  const { name, current } = state
  const before = settingsOf(state)
  const daysBefore = String(Math.ceil(before.keepFor / day))
  const [count, setCount] = useState(String(before.keep))
  const [days, setDays] = useState(daysBefore)
  const [daily, setDaily] = useState(String(before.keepDaily ?? 0))
  const [monthly, setMonthly] = useState(String(before.keepMonthly ?? 0))
  const [failure, setFailure] = useState<unknown>()
  const [busy, setBusy] = useState(false)
  // Only edited values are sent. The form rounds the period up to whole days, and a period that is sent is no longer
  // the default of a job.
  const edited = (text: string, value = 0): number | undefined => Number(text) === value ? undefined : Number(text)
  const wanted = {
    keep: Number(count),
    keepFor: days === daysBefore ? undefined : Number(days) * day,
    keepDaily: edited(daily, before.keepDaily),
    keepMonthly: edited(monthly, before.keepMonthly)
  }
  const isLower = (['keep', 'keepFor', 'keepDaily', 'keepMonthly'] as const).some((key) =>
    (wanted[key] ?? Infinity) < (before[key] ?? 0)
  )
  const errorOf = (text: string, min: number, max: number): string | undefined =>
    /^\d+$/.test(text) && Number(text) >= min && Number(text) <= max
      ? undefined
      : `Enter a whole number from ${min} to ${max}.`
  const [countError, daysError] = [errorOf(count, 1, maxVersions - 1), errorOf(days, 0, maxDays)]
  const [dailyError, monthlyError] = [errorOf(daily, 0, maxVersions - 2), errorOf(monthly, 0, maxVersions - 2)]
  const warnings = [
    ...isLower ? ['Versions beyond the new limits will be removed.'] : [],
    // Omit the warning that the change becomes public, because the content stays the same.
    ...warningsOf({ ...state, current: { ...current, shared: false } }, 'path')
  ]
  const submit = (event: Event): void => {
    event.preventDefault()
    if (busy || (countError ?? daysError ?? dailyError ?? monthlyError) !== undefined) return
    setBusy(true)
    publishChange(
      session,
      { name, seen: state, source: { kind: 'path', path: current.content } },
      { ...wanted, recipientsHash: current.recipientsHash }
    )
      .then(onClose, setFailure).finally(() => setBusy(false))
  }
  return (
    <Dialog title={`Retention of “${name}”`} onClose={onClose}>
      <form class="form" onSubmit={submit}>
        <Field
          label="Versions to keep"
          type="number"
          min={1}
          value={count}
          onInput={setCount}
          error={countError}
          hint="This includes the current version. Versions with the same content count once."
        />
        <Field
          label="Days to keep a replaced version"
          type="number"
          min={0}
          value={days}
          onInput={setDays}
          error={daysError}
          hint="For this long, a version is kept even if there are more versions than that."
        />
        <Field
          label="Daily versions"
          type="number"
          min={0}
          value={daily}
          onInput={setDaily}
          error={dailyError}
          hint="The last version of this many days is also kept, in UTC. Days without a version do not count."
        />
        <Field
          label="Monthly versions"
          type="number"
          min={0}
          value={monthly}
          onInput={setMonthly}
          error={monthlyError}
          hint="The last version of this many months is also kept."
        />
        {warnings.length > 0 && <Notice tone="warning">{warnings.join(' ')}</Notice>}
        {failure !== undefined && <Failure what="Could not save" error={failure} />}
        <div class="dialog-actions">
          <Button onClick={onClose}>Cancel</Button>
          <Button tone="primary" type="submit" busy={busy}>Save</Button>
        </div>
      </form>
    </Dialog>
  )
}

export function History ({ shown, ...props }: NameProps & { readonly shown: NameVersion }): JSX.Element {
  const { session, state } = props
  const { inventory } = useChanges(pinListOf(session))
  const settings = settingsOf(state)
  const { keep, keepFor } = settings
  const edit = (): void => void openDialog((end) => <RetentionDialog {...props} onClose={() => end()} />)
  const previous = state.versions[state.versions.indexOf(shown) + 1]
  const compare = async (from: NameVersion): Promise<void> => {
    const plan = await planBetween(session, from, shown)
    void openDialog((end) => (
      <Dialog
        title={`Changes from ${versionId(from, state.versions)} to ${versionId(shown, state.versions)}`}
        onClose={() => end()}
      >
        {plan}
      </Dialog>
    ))
  }
  const row = (version: NameVersion, at: number): JSX.Element => {
    const { cid, size, writer } = version
    const before = state.versions.slice(at + 1).find((older) => replaces(version, older))
    const isCurrent = cid === state.current.cid
    const same = sameContentId(version, state.versions)
    const health = inventory.healthOfPin(cid)
    const label = health === undefined || health.state === 'safe' ? undefined : labelOf(health)
    return (
      <li key={cid}>
        <a href={hrefOfName(state.name, [], isCurrent ? undefined : cid)} aria-current={cid === shown.cid}>
          <span class="entry-name num">{dateOf(version)}</span>
          {isCurrent && <Tag>Current</Tag>}
          {version.recipientsHash === undefined && recipientsHashOf(state) !== undefined && <Tag>Not encrypted</Tag>}
          {state.conflicts.some((conflict) => conflict.cid === cid) && <Badge tone="busy">Conflict</Badge>}
          {label !== undefined && <Badge tone={label[0]}>{label[1]}</Badge>}
          <span class="version-details">
            <span class="mono">{versionId(version, state.versions)}</span>
            {` · ${formatBytes(size)}`}
            {writer && (
              <>
                {' '}
                · by <bdi>{writer}</bdi>
              </>
            )}
            {same !== undefined && (
              <>
                {' · same content as '}
                <span class="mono">{same}</span>
              </>
            )}
          </span>
          {before !== undefined && <ChangeSummary session={session} from={before} to={version} />}
        </a>
      </li>
    )
  }
  return (
    <Panel
      title="History"
      aside={mayChange(session) && !session.account && (
        <Button icon="settings" blocked={props.blocked} onClick={edit}>Retention…</Button>
      )}
    >
      <ul class="folder versions" aria-label="Versions">{state.versions.map(row)}</ul>
      {previous !== undefined && (
        <div>
          <ActionButton verb="compare" run={async () => await compare(previous)}>Changes in this version…</ActionButton>
        </div>
      )}
      <p class="muted">
        Keeps {plural(keep, 'version')}
        {keepFor > 0
          && `, and every version for ${
            keepFor % day === 0 ? plural(keepFor / day, 'day') : formatDuration(keepFor)
          } after it is replaced`}. {calendarText(settings)} Other versions are usually removed after an hour.
      </p>
    </Panel>
  )
}
