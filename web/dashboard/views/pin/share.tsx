/** The Share button of a pin's page, and the dialog that creates, shows and ends its link. */
import type { JSX } from 'preact'
import { useEffect, useState } from 'preact/hooks'
import { clientOf } from '../../../../src/api/client/client-of.ts'
import {
  announceSummary,
  canShare,
  exposureNotes,
  linkNotes,
  shareLink
} from '../../../../src/api/client/share-links.ts'
import type { SharingInfo } from '../../../../src/api/definitions/sharing.ts'
import { sharingApi } from '../../../../src/api/definitions/sharing.ts'
import type { Pin } from '../../../../src/pin/pin.ts'
import { isShared, shareKey } from '../../../../src/pin/sharing.ts'
import { titleOf } from '../../format.ts'
import { unlessNotFound } from '../../session/optional-route.ts'
import type { Session } from '../../session/session.ts'
import { Button, CopyButton, Dialog, Failure, Loading, Notice, toast, useLoaded } from '../../ui/index.ts'

/** Time between updates of the announcement status, in ms. */
const refreshInterval = 3000

interface ShareProps {
  readonly session: Session
  readonly pin: Pin
  /** Called after the pin was shared or unshared. */
  readonly onChange: () => void
}

/** `info` is undefined if the connected peer does not support sharing. */
function Explanation ({ pin, info }: { readonly pin: Pin, readonly info: SharingInfo | undefined }): JSX.Element {
  if (info === undefined) {
    return (
      <p>
        To manage share links, open the dashboard of a machine that has a current pinswarm installed.
      </p>
    )
  }
  if (!canShare(info)) {
    return (
      <p>
        This machine has no gateway. To create links, set <code>gateway.listen_multiaddress</code> in its{' '}
        <code>service.json</code>, for example to <code>/ip4/0.0.0.0/tcp/8090</code>, and restart it.
      </p>
    )
  }
  if (!isShared(pin)) {
    return <p>Anyone who has the link or the CID will be able to read all of {titleOf(pin)}.</p>
  }
  const link = shareLink(info, pin.cid.toString(), pin.name)
  return (
    <>
      <p>Anyone who has this link can read all of {titleOf(pin)}.</p>
      <p>
        <a class="mono" href={link} target="_blank" rel="noreferrer">{link}</a>
      </p>
      {info.announce !== undefined && <p>{announceSummary(info.announce)}</p>}
    </>
  )
}

function ShareDialog ({ session, pin, onChange, onClose }: ShareProps & { readonly onClose: () => void }): JSX.Element {
  const { client } = session
  const [loaded, reload] = useLoaded(
    session,
    'sharing',
    async (signal) => await unlessNotFound(clientOf(sharingApi, client.json, { signal }).sharing())
  )
  const [busy, setBusy] = useState(false)
  const [failure, setFailure] = useState<unknown>()
  const info = loaded.kind === 'loaded' ? loaded.value : undefined
  const [cid, shared] = [pin.cid.toString(), isShared(pin)]
  const isAnnouncing = shared && info?.announce !== undefined
  useEffect(() => {
    const timer = isAnnouncing ? setInterval(reload, refreshInterval) : undefined
    return () => clearInterval(timer)
  }, [isAnnouncing, reload])
  const hasGateway = info !== undefined && canShare(info)
  const toggle = async (): Promise<void> => {
    setBusy(true)
    setFailure(undefined)
    try {
      for await (const { error } of client.pinSet([cid], { metadata: { [shareKey]: shared ? null : cid } })) {
        if (error !== undefined) throw new Error(error)
      }
      onChange()
      if (!shared) return
      toast({ text: 'No longer shared. Copies that were already downloaded remain.' })
      onClose()
    } catch (cause) {
      setFailure(cause)
    } finally {
      setBusy(false)
    }
  }
  const onToggle = (): void => void toggle()
  const notes = info === undefined ? [] : shared ? linkNotes(info) : exposureNotes(info)
  return (
    <Dialog
      title="Share"
      onClose={onClose}
      actions={
        <>
          {shared && info !== undefined && <Button busy={busy} onClick={onToggle}>Stop sharing</Button>}
          {hasGateway && (shared
            ? <CopyButton text={shareLink(info, cid, pin.name)} label="Copy link" caption="Copy link" />
            : <Button tone="primary" busy={busy} onClick={onToggle}>Create link</Button>)}
        </>
      }
    >
      {loaded.kind === 'loading' && <Loading text="Loading…" />}
      {loaded.kind === 'failed' && <Failure what="Could not load the gateway's address" error={loaded.error} />}
      {loaded.kind === 'loaded' && <Explanation pin={pin} info={info} />}
      {notes.map((note) => <Notice key={note} tone="warning">{note}</Notice>)}
      {failure !== undefined && (
        <Failure what={shared ? 'Could not stop sharing' : 'Could not share'} error={failure} />
      )}
    </Dialog>
  )
}

export function ShareButton (props: ShareProps): JSX.Element {
  const [isOpen, setIsOpen] = useState(false)
  return (
    <>
      <Button icon={isShared(props.pin) ? 'check' : 'open'} onClick={() => setIsOpen(true)}>
        {isShared(props.pin) ? 'Shared' : 'Share'}
      </Button>
      {isOpen && <ShareDialog {...props} onClose={() => setIsOpen(false)} />}
    </>
  )
}
