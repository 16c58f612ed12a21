/** The actions on the selected files. */
import type { JSX } from 'preact'
import { useMemo, useState } from 'preact/hooks'
import type { PinEdit } from '../../../../src/model/pin/editing.ts'
import type { Pin } from '../../../../src/model/pin/pin.ts'
import { namesAmong, recover, setCopies, unpin } from '../../actions.ts'
import { isRetryable } from '../../pin-list/health.ts'
import { type PinList, pinListOf } from '../../pin-list/pin-list.ts'
import { mayChange } from '../../session/permissions.ts'
import type { Session } from '../../session/session.ts'
import { openDialog } from '../../ui/dialog.tsx'
import { Button, Dialog, formatCount, Notice, plural } from '../../ui/index.ts'
import { CopiesFields, draftOf, emptyOptions, type OptionsDraft, requestFrom } from '../pin-options.tsx'

function CopiesDialog (
  { session, count, pin, onEnd }: {
    readonly session: Session,
    readonly count: number,
    readonly pin: Pin | undefined,
    readonly onEnd: (edit?: PinEdit) => void
  }
): JSX.Element {
  const [draft, setDraft] = useState<OptionsDraft>(
    pin === undefined ? { ...emptyOptions, replication: 'copies' } : draftOf(pin)
  )
  const parsed = requestFrom(draft, pin)
  const submit = (event: Event): void => {
    event.preventDefault()
    if ('error' in parsed) return
    const { replicationFactorMin, replicationFactorMax } = parsed.request
    onEnd({ replicationFactorMin, replicationFactorMax })
  }
  return (
    <Dialog title={`Change the copies of ${plural(count, 'item')}`} onClose={() => onEnd()}>
      <form class="form" onSubmit={submit}>
        <CopiesFields
          session={session}
          draft={draft}
          onChange={setDraft}
          error={'error' in parsed ? parsed.error : undefined}
        />
        {'request' in parsed && parsed.request.replicationFactorMax === 1 && (
          <Notice tone="warning">A file with one copy is lost if its machine fails.</Notice>
        )}
        <div class="dialog-actions">
          <Button onClick={() => onEnd()}>Cancel</Button>
          <Button tone="primary" type="submit">Save</Button>
        </div>
      </form>
    </Dialog>
  )
}

/** Asks the user for the number of copies, and sets it. The dialog starts with the number of copies of `pin`. */
export async function changeCopies (
  session: Session,
  cids: readonly string[],
  names = namesAmong(session, cids),
  pin?: Pin
): Promise<void> {
  const edit = await openDialog<PinEdit>((end) => (
    <CopiesDialog session={session} count={cids.length} pin={pin} onEnd={end} />
  ))
  // Clear the selection, because the changed files may no longer match the filter, and would stay selected but hidden.
  if (edit !== undefined && await setCopies(session, cids, edit, names)) pinListOf(session).clearSelection()
}

type Action = (session: Session, cids: readonly string[]) => Promise<unknown>

export function SelectionBar ({ session, list }: { readonly session: Session, readonly list: PinList }): JSX.Element {
  const { table } = list
  const [running, setRunning] = useState<Action>()
  const retryableRows = useMemo(
    () => [...table.cids.keys()].filter((row) => isRetryable(list.healthOf(row))),
    [list.listing]
  )
  const failed = retryableRows.filter((row) => table.isSelected(row)).map((row) => table.cids[row] ?? '')
  const run = (action: Action, cids?: readonly string[]) => ({
    busy: running === action,
    disabled: running !== undefined && running !== action,
    onClick: (): void => {
      setRunning(() => action)
      void action(session, cids ?? table.selectedCids()).finally(() => setRunning(undefined))
    }
  })
  return (
    <div class="selection" role="region" aria-label="Selection">
      <strong class="num" role="status">{formatCount(table.selected)} selected</strong>
      {mayChange(session) && (
        <>
          {session.account === undefined && <Button icon="copy" {...run(changeCopies)}>Copies…</Button>}
          <Button icon="trash" {...run(unpin)}>Remove</Button>
        </>
      )}
      {failed.length > 0 && (
        <Button icon="recover" {...run(recover, failed)}>Retry {plural(failed.length, 'item')}</Button>
      )}
      <Button tone="quiet" onClick={() => list.clearSelection()}>Clear</Button>
    </div>
  )
}
