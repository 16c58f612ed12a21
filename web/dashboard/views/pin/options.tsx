/** Displays and edits a pin's options. */
import type { JSX } from 'preact'
import { useState } from 'preact/hooks'
import type { Pin } from '../../../../src/pin/pin.ts'
import { isEverywhere } from '../../../../src/pin/pin.ts'
import { requestOf, titleOf } from '../../actions.ts'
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
  Tag,
  toast,
  useMembers
} from '../../ui/index.ts'
import type { OptionsError } from '../pin-options.tsx'
import { draftOf, OptionsFields, requestFrom } from '../pin-options.tsx'

function replicationText (pin: Pin): string {
  if (isEverywhere(pin)) return 'All peers'
  const { replicationFactorMin: min, replicationFactorMax: max } = pin
  return min === max ? `${min} ${min === 1 ? 'copy' : 'copies'}` : `${min} to ${max} copies`
}

const names: Readonly<Record<Pin['type'], string>> = {
  pin: 'Pin',
  'meta-pin': 'Sharded content',
  'clusterdag-pin': 'Cluster DAG',
  'shard-pin': 'Shard',
  'bad-type': 'Unknown'
}

export function PinFacts (
  { session, pin, size }: { readonly session: Session, readonly pin: Pin, readonly size: number | undefined }
): JSX.Element {
  const members = useMembers(session)
  const metadata = Object.entries(pin.metadata)
  return (
    <Panel title="Options">
      <Facts
        items={[
          [
            'Type',
            <>
              {names[pin.type]}
              {pin.mode === 'direct' && (
                <>
                  {' '}
                  <Tag>direct</Tag>
                </>
              )}
            </>
          ],
          ['Replication', replicationText(pin)],
          ...pin.allocations.length === 0
            ? []
            : [
              [
                'Allocated to',
                <ul key="to" class="ids">
                  {pin.allocations.map((peer) => (
                    <li key={peer.toString()}>
                      {members.nameOf(peer.toString()) || <MiddleText text={peer.toString()} tail={6} />}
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
  const [draft, setDraft] = useState(() => draftOf(pin))
  const [error, setError] = useState<OptionsError>()
  const [failure, setFailure] = useState<unknown>()
  const [busy, setBusy] = useState(false)
  const save = async (): Promise<void> => {
    const parsed = requestFrom(draft, pin)
    if ('error' in parsed) return setError(parsed.error)
    setBusy(true)
    setFailure(undefined)
    try {
      const { request } = parsed
      // Keeps the current allocations unless the replication factors change.
      const isSameReplication = request.replicationFactorMin === pin.replicationFactorMin
        && request.replicationFactorMax === pin.replicationFactorMax
      await session.client.pin(pin.cid, {
        ...request,
        mode: pin.mode,
        origins: pin.origins,
        ...isSameReplication ? { userAllocations: pin.allocations } : {}
      })
      toast({
        text: `Updated ${titleOf(pin)}`,
        undo: async () => {
          await session.client.pin(pin.cid, requestOf(pin))
        }
      })
      onClose()
    } catch (cause) {
      setFailure(cause)
      setBusy(false)
    }
  }
  return (
    <Dialog
      title="Edit options"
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
