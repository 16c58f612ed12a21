/** The pins that were removed in the last 30 days, with buttons to restore them. */
import type { JSX } from 'preact'
import { useState } from 'preact/hooks'
import type { RemovedPin } from '../../../../src/api/client.ts'
import { publishedName } from '../../../../src/features/sharing/titles.ts'
import type { Pin } from '../../../../src/model/pin/pin.ts'
import { sameRemoval } from '../../../../src/model/pin/versions.ts'
import { restore } from '../../actions.ts'
import { pinListOf } from '../../pin-list/pin-list.ts'
import { unlessNotFound } from '../../session/optional-route.ts'
import { mayChange } from '../../session/permissions.ts'
import type { Session } from '../../session/session.ts'
import type { Column } from '../../ui/index.ts'
import { Button, Empty, ErrorState, formatCount, formatTime, LinkButton, Loading } from '../../ui/index.ts'
import { Notice, Panel, plural, shorten, Table, useLoaded, valueOf, ViewHead } from '../../ui/index.ts'
import { RemovedInFolders } from './removed-in-folders.tsx'

const limit = 500

interface RemovedFile extends RemovedPin {
  /** The pins of this file: a single pin or, for a name, the versions that were removed together. */
  readonly pins: Pin[]
}

const nameIn = ({ cid, name }: Pin): string | undefined => publishedName({ cid: String(cid), name })

function nameOf ({ pin, pins }: RemovedFile): string {
  const name = nameIn(pin)
  return name === undefined
    ? pin.name || shorten(String(pin.cid), 12, 8)
    : `${name} (${plural(pins.length, 'version')})`
}

interface Removals {
  readonly files: readonly RemovedFile[]
  readonly isTruncated: boolean
}

/** Leaves out shards and cluster DAGs, which are restored with their file. */
async function latestRemovals (session: Session, signal: AbortSignal): Promise<Removals> {
  const files: RemovedFile[] = []
  const byName = new Map<string, RemovedFile>()
  for await (const removed of session.client.removedPins({ signal })) {
    if (removed.pin.type !== 'pin' && removed.pin.type !== 'meta-pin') continue
    const { pin, removedAt } = removed
    const last = byName.get(pin.name)
    const pins = last !== undefined && Math.abs(last.removedAt - removedAt) < sameRemoval ? last.pins : []
    if (pins.length === 0) {
      if (files.length === limit) return { files, isTruncated: true }
      files.push({ ...removed, pins })
    }
    pins.push(pin)
    if (nameIn(pin) !== undefined) byName.set(pin.name, { ...removed, pins })
  }
  return { files, isTruncated: false }
}

function RemovedTable ({ session, files, isTruncated }: Removals & { readonly session: Session }): JSX.Element {
  const [restoring, setRestoring] = useState<readonly RemovedFile[]>([])
  const run = (chosen: readonly RemovedFile[]): void => {
    setRestoring(chosen)
    void restore(session, chosen.flatMap(({ pins }) => pins)).finally(() => setRestoring([]))
  }
  const action: Column<RemovedFile> = {
    key: 'restore',
    title: 'Action',
    numeric: true,
    cell: (file) => (
      <Button icon="recover" busy={restoring.includes(file)} onClick={() => run([file])}>
        Restore<span class="sr-only">{` ${nameOf(file)}`}</span>
      </Button>
    )
  }
  const columns: ReadonlyArray<Column<RemovedFile>> = [
    { key: 'name', title: 'Name', cell: (file) => <bdi class="removed-name">{nameOf(file)}</bdi> },
    { key: 'removed', title: 'Removed', cell: ({ removedAt }) => formatTime(removedAt) },
    {
      key: 'cid',
      title: 'CID',
      wideOnly: true,
      cell: ({ pin }) => <span class="mono muted">{shorten(String(pin.cid))}</span>
    },
    ...mayChange(session) ? [action] : []
  ]
  const restoreAll = mayChange(session) && files.length > 1 && (
    <Button busy={restoring.length > 1} onClick={() => run(files)}>Restore these {formatCount(files.length)}</Button>
  )
  return (
    <>
      {isTruncated && (
        <Notice>
          These are the latest {formatCount(limit)} removals. Restore earlier ones with{' '}
          <code>pinswarm pin restore</code>.
        </Notice>
      )}
      <Panel title="Last 30 days" aside={restoreAll}>
        <Table caption="Removed files" columns={columns} rows={files} keyOf={({ pin }) => String(pin.cid)} />
      </Panel>
    </>
  )
}

function Body ({ session }: { readonly session: Session }): JSX.Element {
  const [removals, reload] = useLoaded(
    session,
    'removed',
    async (signal) => await unlessNotFound(latestRemovals(session, signal)),
    ['pin:added', 'pin:removed']
  )
  if (removals.kind === 'loading') return <Loading />
  if (removals.kind === 'failed') {
    return <ErrorState title="Could not load the removed files" error={removals.error} onRetry={reload} />
  }
  if (removals.value === undefined) {
    return (
      <Empty icon="trash" title="This machine keeps no record of removals">
        To restore files, open the dashboard of a machine that has a current pinswarm installed.
      </Empty>
    )
  }
  if (removals.value.files.length === 0) return <p class="muted">No whole file or folder was removed.</p>
  return <RemovedTable session={session} {...removals.value} />
}

export function RemovedView ({ session }: { readonly session: Session }): JSX.Element {
  const isCustomer = session.account !== undefined
  const [storage] = useLoaded(
    session,
    'storage',
    async (signal) => isCustomer ? undefined : await session.client.storage({ signal })
  )
  const kuboNote = valueOf(storage)?.kind === 'kubo' ? ' kubo keeps them until its next garbage collection.' : ''
  return (
    <div class="view">
      <ViewHead
        title="Recently removed"
        note={isCustomer
          ? 'You can restore a file for about an hour after removing it from a folder.'
          : `Removed files stay restorable for 30 days, unless the space is needed or the bin is emptied.${kuboNote}`}
      >
        <LinkButton icon="back" href={pinListOf(session).href}>Files</LinkButton>
      </ViewHead>
      {!isCustomer && <Body session={session} />}
      <RemovedInFolders session={session} />
    </div>
  )
}
