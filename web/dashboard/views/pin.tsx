/** The detail view of a pin: its content, its holders and their progress, and its options. */
import { CID } from 'multiformats/cid'
import type { JSX } from 'preact'
import { useEffect, useState } from 'preact/hooks'
import { markInMetadata } from '../../../src/content/versions/encryption-mark.ts'
import { versionOf } from '../../../src/content/versions/record.ts'
import type { Pin } from '../../../src/model/pin/pin.ts'
import { isShared } from '../../../src/model/pin/sharing.ts'
import { recover, restoreRequestOf, unpin } from '../actions.ts'
import { hrefOfName, hrefOfPath, parsePath, type Path } from '../content/location.ts'
import { keyringOf } from '../encryption/keyring.ts'
import { titleOf } from '../format.ts'
import { isRetryable } from '../pin-list/health.ts'
import { pinListOf } from '../pin-list/pin-list.ts'
import { httpStatus } from '../problem.ts'
import { hrefOf, redirect, useRoute } from '../route.ts'
import { mayChange } from '../session/permissions.ts'
import type { Session } from '../session/session.ts'
import { Button, Empty, ErrorState, LinkButton, Loading, toast, toastError, useChanges } from '../ui/index.ts'
import { useRefusedDrops } from './add/drop.tsx'
import { KeyNotice } from './name/key-notice.tsx'
import { type Focus, noFocus, PinContent } from './pin/content.tsx'
import type { PinDetails } from './pin/details.ts'
import { hasRetryableError, usePinDetails } from './pin/details.ts'
import { PinHolders, useCopies } from './pin/holders.tsx'
import { PageHead, useEscapeUp } from './pin/navigation.tsx'
import { EditDialog, PinFacts } from './pin/options.tsx'
import { ShareButton } from './pin/share.tsx'
import '../styles/pin.css'

/** Updates the size when the inventory arrives, without rendering the content again. */
function SizedFacts ({ session, pin }: { readonly session: Session, readonly pin: Pin }): JSX.Element {
  return <PinFacts session={session} pin={pin} size={useChanges(pinListOf(session)).sizes.get(pin.cid.toString())} />
}

function NotPinned (
  { session, cid, last }: { readonly session: Session, readonly cid: string, readonly last: Pin | undefined }
): JSX.Element {
  const pinAgain = (): void => {
    session.client.pin(cid, last === undefined ? {} : restoreRequestOf(last)).then((pin) => {
      toast({ text: `Added ${titleOf(pin)}` })
    }, (error: unknown) => {
      toastError('Could not add', error)
    })
  }
  return (
    <Empty
      icon="pin"
      title={last === undefined ? 'Not in this cluster' : 'This file was removed'}
      action={
        <>
          {mayChange(session) && (
            <Button tone="primary" icon="pin" onClick={pinAgain}>
              {last === undefined ? 'Pin this CID' : 'Restore'}
            </Button>
          )}
          <LinkButton href={hrefOf('pins')}>All files</LinkButton>
        </>
      }
    >
      The cluster is not keeping this content.
    </Empty>
  )
}

function Actions (
  { session, pin, details, selected }: {
    readonly session: Session,
    readonly pin: Pin,
    readonly details: PinDetails,
    readonly selected: readonly string[]
  }
): JSX.Element {
  const [editing, setEditing] = useState(false)
  const [busy, setBusy] = useState(false)
  const cid = pin.cid.toString()
  const copies = useCopies(session, pin, details.statuses)
  const isInFolder = parsePath(useRoute().query['path']).length > 0
  const run = (work: Promise<unknown>): void => {
    setBusy(true)
    void work.finally(() => {
      setBusy(false)
    })
  }
  return (
    <div class="view-actions pin-actions">
      {(pin.type === 'meta-pin' ? isRetryable(copies) : hasRetryableError(details)) && (
        <Button icon="recover" busy={busy} onClick={() => run(recover(session, [cid]).then(details.reload))}>
          Retry
        </Button>
      )}
      {mayChange(session) && (
        <>
          {(markInMetadata(pin.metadata) === undefined || isShared(pin)) && (
            <ShareButton
              session={session}
              file={{ cid, name: pin.name }}
              isPublic={isShared(pin)}
              selected={selected}
              onChange={details.reload}
            />
          )}
          <Button
            icon="settings"
            onClick={() => {
              setEditing(true)
            }}
          >
            Edit
          </Button>
          <Button
            icon="trash"
            busy={busy}
            onClick={() => {
              run(
                unpin(session, [cid]).then((done) => {
                  if (done) location.hash = pinListOf(session).href
                })
              )
            }}
          >
            {isInFolder ? `Remove all of ${titleOf(pin)}` : 'Remove'}
          </Button>
        </>
      )}
      {editing && (
        <EditDialog
          session={session}
          pin={pin}
          onClose={() => {
            setEditing(false)
          }}
        />
      )}
    </div>
  )
}

function Body (
  { session, cid, details, onFocus }: {
    readonly session: Session,
    readonly cid: string,
    readonly details: PinDetails,
    readonly onFocus: (focus: Focus) => void
  }
): JSX.Element {
  const { pin, statuses, progress, reload } = details
  const { keys, revision } = useChanges(keyringOf(session))
  const stored = parsePath(useRoute().query['path'])
  if (pin.kind === 'loading') return <Loading text="Loading the file…" />
  if (pin.kind === 'failed') {
    return httpStatus(pin.error) === 404
      ? <NotPinned session={session} cid={cid} last={undefined} />
      : <ErrorState title="Could not load the file" error={pin.error} onRetry={reload} />
  }
  if (details.isGone) return <NotPinned session={session} cid={cid} last={pin.value} />
  const mark = markInMetadata(pin.value.metadata) ?? {}
  const hrefOfPlain = (path: Path): string => hrefOfPath(cid, keys.storedPath(mark, path))
  return (
    <>
      <KeyNotice session={session} version={mark} root={cid} />
      <div class="pin-columns">
        <PinContent
          // Drop everything that was read with another key.
          key={revision}
          reader={keys.readerOf(mark)}
          path={keys.plainPath(mark, stored)}
          session={session}
          held={{ pin: pin.value, statuses }}
          onFocus={onFocus}
          root={cid}
          rootName={pin.value.name || cid.slice(-12)}
          hrefOf={hrefOfPlain}
          folderNote={mayChange(session)
            ? 'This folder is fixed: its files cannot be changed. For one that you can edit, choose New folder in Files.'
            : undefined}
        />
        <div class="pin-column">
          <PinHolders
            session={session}
            pin={pin.value}
            statuses={statuses}
            progress={progress}
            onRetry={reload}
            onQueryAll={details.queryAll}
          />
          <SizedFacts session={session} pin={pin.value} />
        </div>
      </div>
    </>
  )
}

function PinPage ({ session, cid }: { readonly session: Session, readonly cid: string }): JSX.Element {
  const details = usePinDetails(session, cid)
  const pin = details.pin.kind === 'loaded' ? details.pin.value : undefined
  const path = parsePath(useRoute().query['path'])
  const [focus, setFocus] = useState(noFocus)
  useRefusedDrops(
    pin && markInMetadata(pin.metadata) && 'this encrypted content is fixed. Open an encrypted folder that you can edit'
  )
  useEscapeUp(session, path, (to) => hrefOfPath(cid, to))
  // If the pin is a version of a name, redirect to the name's page. That page omits the folder that wraps the version's
  // content, so drop the first segment of the path.
  const name = pin?.mode === 'recursive' ? versionOf(pin)?.name : undefined
  useEffect(() => {
    if (name !== undefined) redirect(hrefOfName(name, path.slice(1), cid))
  }, [name])
  if (name !== undefined) return <Loading />
  return (
    <div class="view">
      <PageHead session={session} title={pin === undefined || pin.name === '' ? 'File' : pin.name} cid={cid}>
        {pin !== undefined && !details.isGone && (
          <Actions session={session} pin={pin} details={details} selected={focus.selected} />
        )}
      </PageHead>
      <Body session={session} cid={cid} details={details} onFocus={setFocus} />
    </div>
  )
}

export function PinView ({ session, cid }: { readonly session: Session, readonly cid: string }): JSX.Element {
  let isCid = true
  try {
    CID.parse(cid)
  } catch {
    isCid = false
  }
  if (isCid) return <PinPage session={session} cid={cid} />
  return (
    <div class="view">
      <h1>File</h1>
      <Empty icon="warning" title="Invalid CID" action={<LinkButton href={hrefOf('pins')}>All files</LinkButton>}>
        The URL of this page does not contain a valid CID.
      </Empty>
    </div>
  )
}
