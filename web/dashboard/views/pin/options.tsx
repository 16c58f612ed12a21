/** Displays and edits a pin's options. */
import type { JSX } from 'preact'
import { useState } from 'preact/hooks'
import { markInMetadata } from '../../../../src/content/versions/encryption-mark.ts'
import type { PinEdit } from '../../../../src/model/pin/editing.ts'
import type { Pin } from '../../../../src/model/pin/pin.ts'
import { isEverywhere } from '../../../../src/model/pin/pin.ts'
import { titleOf } from '../../format.ts'
import { editBetween, editPins, requestOf } from '../../pin-edits.ts'
import type { Session } from '../../session/session.ts'
import {
  Button,
  Dialog,
  Facts,
  Failure,
  formatBytes,
  formatTime,
  MiddleText,
  Panel,
  plural,
  toast
} from '../../ui/index.ts'
import { useMachineName } from '../../use-names.ts'
import type { OptionsError } from '../pin-options.tsx'
import { draftOf, OptionsFields, requestFrom } from '../pin-options.tsx'

function replicationText (pin: Pin): string {
  if (isEverywhere(pin)) return 'On all machines'
  const { replicationFactorMin: min, replicationFactorMax: max } = pin
  return min === max ? plural(min, 'copy', 'copies') : `${min} to ${max} copies`
}

/** The label for each pin type. The label for `pin` is shown only for direct pins, hence "First block only". */
const names: Readonly<Record<Pin['type'], string>> = {
  pin: 'First block only',
  'meta-pin': 'Sharded content',
  'clusterdag-pin': 'Cluster DAG',
  'shard-pin': 'Shard',
  'bad-type': 'Unknown'
}

export function PinFacts (
  { session, pin, size }: { readonly session: Session, readonly pin: Pin, readonly size: number | undefined }
): JSX.Element {
  const nameOf = useMachineName(session)
  const sealed = markInMetadata(pin.metadata)?.nameKey?.sealed
  const metadata = Object.entries(pin.metadata).filter(([, value]) => value !== sealed)
  return (
    <Panel title="Options">
      <Facts
        items={[
          ...pin.type === 'pin' && pin.mode !== 'direct' ? [] : [['Type', names[pin.type]] as const],
          ['Copies', replicationText(pin)],
          ...pin.allocations.length === 0
            ? []
            : [
              [
                'Assigned to',
                <ul key="to" class="ids">
                  {pin.allocations.map((peer) => (
                    <li key={peer.toString()} title={peer.toString()}>
                      {nameOf(peer.toString())}
                    </li>
                  ))}
                </ul>
              ] as const
            ],
          ...size === undefined ? [] : [['Size', formatBytes(size)] as const],
          ['Added', formatTime(pin.timestamp)],
          ['Expires', pin.expireAt === undefined ? 'Never' : formatTime(pin.expireAt)],
          ...pin.reference === undefined
            ? []
            : [['Reference', <MiddleText key="reference" text={pin.reference.toString()} />] as const]
        ]}
      />
      {metadata.length > 0 && (
        <>
          <h3>Metadata</h3>
          <Facts items={metadata} />
        </>
      )}
    </Panel>
  )
}

export function EditDialog (
  { session, pin, onClose }: { readonly session: Session, readonly pin: Pin, readonly onClose: () => void }
): JSX.Element {
  // Remember the pin as it was when the dialog opened. Only the fields that the user changes from this state are saved,
  // so that concurrent changes to other fields are kept.
  const [before] = useState(pin)
  const [draft, setDraft] = useState(() => draftOf(pin))
  const [error, setError] = useState<OptionsError>()
  const [failure, setFailure] = useState<unknown>()
  const [busy, setBusy] = useState(false)
  const apply = async (edit: PinEdit): Promise<void> => {
    const failures = await editPins(session.client, [pin.cid.toString()], edit)
    if (failures.length > 0) throw failures[0]
  }
  const save = async (): Promise<void> => {
    const parsed = requestFrom(draft, before)
    if ('error' in parsed) return setError(parsed.error)
    const edit = editBetween(requestOf(before), parsed.request)
    if (Object.keys(edit).length === 0) return onClose()
    setBusy(true)
    setFailure(undefined)
    try {
      await apply(edit)
      toast({
        text: `Updated ${titleOf(before)}`,
        undo: async () => await apply(editBetween(parsed.request, requestOf(before)))
      })
      onClose()
    } catch (cause) {
      setFailure(cause)
      setBusy(false)
    }
  }
  return (
    <Dialog
      title={`Edit ${titleOf(before)}`}
      onClose={onClose}
      actions={
        <>
          <Button onClick={onClose}>Cancel</Button>
          <Button
            tone="primary"
            busy={busy}
            onClick={() => {
              void save()
            }}
          >
            Save
          </Button>
        </>
      }
    >
      <form
        class="form"
        onSubmit={(event) => {
          event.preventDefault()
          void save()
        }}
      >
        <OptionsFields
          session={session}
          draft={draft}
          onChange={(next) => {
            setDraft(next)
            setError(undefined)
          }}
          error={error}
          open
        />
        {failure !== undefined && <Failure what="Could not save" error={failure} />}
        <button type="submit" hidden disabled={busy} />
      </form>
    </Dialog>
  )
}
