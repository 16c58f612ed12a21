/** The dialogs that add, drain and replace a machine. */
import type { JSX } from 'preact'
import { useState } from 'preact/hooks'
import type { DrainStatus } from '../../../../src/api/client.ts'
import { clientOf } from '../../../../src/api/client/client-of.ts'
import { memberListApi } from '../../../../src/api/definitions/member-list.ts'
import { nameOf } from '../../../../src/api/overview/access.ts'
import type { Machine } from '../../../../src/api/overview/machines.ts'
import { files } from '../../../../src/api/overview/phrases.ts'
import { unlessNotFound } from '../../session/optional-route.ts'
import type { Session } from '../../session/session.ts'
import {
  Button,
  confirm,
  CopyText,
  Dialog,
  Failure,
  Notice,
  plural,
  toast,
  useInterval,
  useLoaded,
  valueOf
} from '../../ui/index.ts'

function JoinSteps ({ session }: { readonly session: Session }): JSX.Element {
  const [loaded] = useLoaded(
    session,
    'member list',
    async (signal) =>
      session.mode === 'tab' ? undefined : await clientOf(memberListApi, session.client.json, { signal }).memberList()
  )
  const list = valueOf(loaded)
  const managers = list?.peers.filter(({ role }) => role === 'manager').map(nameOf) ?? []
  const hasManagers = list === undefined ? session.peer?.joined.memberListKey !== undefined : list.mode !== 'open'
  return (
    <ol class="steps">
      <li>
        On {hasManagers ? managers.join(' or ') || 'a manager of this cluster' : 'a machine of this cluster'}, run{' '}
        <code>pinswarm invite</code>.
      </li>
      <li>
        Install pinswarm on the new machine, and run the <code>pinswarm join</code> command that was printed.
      </li>
    </ol>
  )
}

export function AddMachineDialog ({ session, onClose }: Pick<Props, 'session' | 'onClose'>): JSX.Element {
  return (
    <Dialog title="Add a machine" onClose={onClose} actions={<Button onClick={onClose}>Close</Button>}>
      <JoinSteps session={session} />
      <p class="muted">The machine appears here within a minute. To add a phone or a browser, use Invite.</p>
    </Dialog>
  )
}

interface Props {
  readonly session: Session
  readonly machine: Machine
  /** Whether a peer repairs pins. Undefined if that is unknown, as in a tab. */
  readonly repairs: boolean | undefined
  readonly onChanged: () => void
  readonly onClose: () => void
}

function Replacing ({ session, machine: { name, holdings }, repairs }: Props): JSX.Element {
  const unavailable = holdings?.unavailable.files ?? 0
  return (
    <>
      <p>
        If {name} still exists, switch it on, and check that <code>pinswarm</code>{' '}
        runs there. It then rejoins by itself. Replace it only if it is gone for good.
      </p>
      {unavailable > 0 && (
        <Notice tone="error">
          {files(unavailable, 'has', 'have')}{' '}
          no copy on any reachable machine, and a replacement cannot restore that content. If the disk is readable, move
          it to another machine instead.
        </Notice>
      )}
      <p>To replace it, first add a new machine if the others lack space:</p>
      <JoinSteps session={session} />
      <p>
        Then remove this one. {repairs === false
          ? 'Automatic repair is off, so its copies are replaced only after you enable it.'
          : 'Automatic repair then replaces its copies without waiting for it to return.'}
      </p>
    </>
  )
}

function drainText ({ draining, complete, allocated, unconfirmed = 0, reconciler }: DrainStatus): string {
  if (complete) return 'The drain is complete. Remove the machine, and then stop it.'
  if (reconciler === undefined) return 'Draining needs automatic repair, which no machine is running. See Settings.'
  return draining
    ? `${
      files(allocated + unconfirmed, 'has', 'have')
    } yet to move. Even a few files can take 15 minutes. The drain continues if you close this page.`
    : 'Draining moves all files of this machine to the others, and each file keeps at least its minimum number of copies. The machine can then be removed.'
}

function Draining ({ status }: { readonly status: DrainStatus }): JSX.Element {
  const { draining, blocked, blockedPins, unprotected } = status
  return (
    <>
      <p role="status">{drainText(status)}</p>
      {draining && blocked > 0 && (
        <Notice tone="warning">
          {plural(blocked, 'item')} cannot move now:{' '}
          {[...new Set(blockedPins.map(({ reason }) => reason))].join(', ')}. Add a machine, or lower the number of
          copies.
        </Notice>
      )}
      {unprotected > 0 && (
        <Notice tone="warning">
          {files(unprotected, 'is', 'are')}{' '}
          held only by machines with Go IPFS Cluster or an older pinswarm. Do not add them again during the drain.
        </Notice>
      )}
    </>
  )
}

/** The interval in ms at which the progress of a drain is polled. Each request scans the pinset. */
const drainInterval = 5_000

/** Drains a machine that is online, or replaces one that is offline. */
export function MachineDialog (props: Props): JSX.Element {
  const { session, machine: { id, name, state, isSelf, holdings }, onChanged, onClose } = props
  const { client } = session
  const isOffline = state === 'offline'
  // The dialog keeps its purpose, so that no other button appears under the pointer.
  const [wasOffline] = useState(isOffline)
  const [loaded, reload] = useLoaded(
    session,
    `drain ${id} ${state}`,
    async (signal) => isOffline ? undefined : await unlessNotFound(client.peerDrainStatus(id, { signal }))
  )
  const status = valueOf(loaded)
  useInterval(reload, status?.draining === true ? drainInterval : undefined)
  const [running, setRunning] = useState<string>()
  const [failure, setFailure] = useState<{ readonly what: string, readonly error: unknown }>()
  const action = (verb: string, call: () => Promise<void>): { busy: boolean, onClick: () => void } => ({
    busy: running === verb,
    onClick: () => {
      setRunning(verb)
      setFailure(undefined)
      void call().catch((error: unknown) => setFailure({ what: `Could not ${verb} ${name}`, error })).finally(() => {
        setRunning(undefined)
        reload()
        onChanged()
      })
    }
  })
  const remove = action('remove', async () => {
    // Without an inventory, it is unknown which files depend on the machine.
    const lost = isOffline ? holdings?.unavailable.files : 0
    const text = lost === undefined
      ? 'If it has the only copy of a file, the cluster cannot restore that file without it.'
      : `${files(lost, 'has', 'have')} no copy on any other reachable machine, and cannot be restored without it.`
    const question = { title: `Remove ${name}?`, text, action: 'Remove anyway', danger: true, isUnprompted: true }
    if (lost !== 0 && !await confirm(question)) return
    await client.peerRemove(id)
    toast({ text: isOffline ? `Removed ${name}` : `Removed ${name}. If it is still running, stop it.` })
    onClose()
  })
  const drain = action('drain', async () => await client.peerDrain(id))
  const cancel = action('stop draining', async () => await client.peerDrainCancel(id))
  const canDrain = status?.reconciler !== undefined
  // The peer refuses to remove a running machine that holds the last copy of a file.
  const canRemove = !isSelf && (isOffline || session.mode === 'remote') && loaded.kind === 'loaded'
    && (!canDrain || status.complete)
  if (wasOffline !== isOffline) {
    return (
      <Dialog
        title={`${name} is ${isOffline ? 'offline' : 'back online'}`}
        onClose={onClose}
        actions={<Button onClick={onClose}>Close</Button>}
      >
        <p role="status">{isOffline ? 'A drain needs the machine. Start it again.' : 'There is nothing left to do.'}</p>
      </Dialog>
    )
  }
  return (
    <Dialog
      title={`${isOffline ? 'Start or replace' : 'Drain'} ${name}`}
      onClose={onClose}
      actions={
        <>
          <Button onClick={onClose}>Close</Button>
          {status?.draining === true && <Button {...cancel}>Stop draining</Button>}
          {canDrain && !status.draining && <Button tone="primary" {...drain}>Start draining</Button>}
          {canRemove && <Button tone="danger" icon="trash" {...remove}>Remove from the cluster</Button>}
        </>
      }
    >
      {isOffline && <Replacing {...props} />}
      {status !== undefined && <Draining status={status} />}
      {!isOffline && loaded.kind === 'loading' && <p role="status">Checking the files of {name}…</p>}
      {!isOffline && loaded.kind === 'loaded' && status === undefined && (
        <p>To drain a machine, open the dashboard of one that runs a current pinswarm.</p>
      )}
      {canRemove && <p>A removed machine keeps its access until you revoke it, or change the cluster secret.</p>}
      {loaded.kind === 'failed' && <Failure what="Could not check the machine" error={loaded.error} />}
      {failure !== undefined && <Failure {...failure} />}
      <p class="muted">
        <CopyText text={id} label="Copy the peer ID" />
      </p>
    </Dialog>
  )
}
