/** The page of a name: the content of its current version or of the version in the URL, and its history. */
import type { JSX } from 'preact'
import { useEffect, useRef } from 'preact/hooks'
import type { NameVersion } from '../../../src/content/versions/names.ts'
import { keysOf } from '../../../src/content/versions/recipients.ts'
import { sitePrefix, versionPrefix } from '../../../src/content/versions/syntax.ts'
import type { Pin } from '../../../src/model/pin/pin.ts'
import { recover, unpin } from '../actions.ts'
import { hrefOfName, parsePath, type Path } from '../content/location.ts'
import { encryptedHeadOf, keyringOf } from '../encryption/keyring.ts'
import { isMergeable, mergeConflicts } from '../name-merge.ts'
import { pinListOf } from '../pin-list/pin-list.ts'
import { setQuery, useRoute } from '../route.ts'
import { getName } from '../session/get-name.ts'
import { mayChange } from '../session/permissions.ts'
import type { Session } from '../session/session.ts'
import { Empty, ErrorState, LinkButton, Loading, Notice, plural, useChanges, useLoaded, valueOf } from '../ui/index.ts'
import { ReadersNote } from './add/readers-note.tsx'
import { UploadList } from './add/uploads.tsx'
import { ActionButton } from './name/action-button.tsx'
import { dateOf, makeCurrent, type NameProps, removeVersion, thenShow } from './name/actions.ts'
import { editorOf } from './name/editing.tsx'
import { History } from './name/history.tsx'
import { KeyNotice } from './name/key-notice.tsx'
import { NameKeyNotice } from './name/name-key-notice.tsx'
import { SiteNotice } from './name/site-notice.tsx'
import { PinContent } from './pin/content.tsx'
import { hasRetryableError, usePinDetails } from './pin/details.ts'
import { PinHolders } from './pin/holders.tsx'
import { PageHead, useEscapeUp } from './pin/navigation.tsx'
import { ShareButton } from './pin/share.tsx'
import { changeCopies } from './pins/selection.tsx'
import '../styles/add.css'
import '../styles/pin.css'

interface VersionProps extends NameProps {
  readonly version: NameVersion
}

/** Shows a notice if the displayed version is not the current one, or if the current version has conflicts. */
function VersionNotice ({ version, ...props }: VersionProps): JSX.Element | null {
  const { session, state: { name, current, conflicts } } = props
  const isCurrent = version.cid === current.cid
  const isConflict = conflicts.some(({ cid }) => cid === version.cid)
  if (isCurrent && conflicts.length === 0) return null
  const canMerge = (isCurrent || isConflict) && isMergeable(props.state)
    && keyringOf(session).canChangePaths(props.state)
  // Only `pinswarm publish` changes the keys of a name, and nothing turns its encryption off.
  const canRestore = keysOf(version) === keysOf(encryptedHeadOf(props.state) ?? {})
  const merge = async (): Promise<void> => await thenShow(hrefOfName(name), mergeConflicts(session, props.state))
  return (
    <Notice tone={isCurrent || isConflict ? 'warning' : 'note'}>
      <div class="content-bar">
        <p>
          {isCurrent
            ? `This version lacks the changes of ${
              plural(conflicts.length, 'other version')
            } published at the same time.`
            : `This is ${isConflict ? 'a conflicting' : 'an old'} version, from ${dateOf(version)}.`}{' '}
          <a href={hrefOfName(name, [], isCurrent ? conflicts[0]?.cid : undefined)}>
            {isCurrent ? 'Show the conflict' : 'Show the current version'}
          </a>
        </p>
        {mayChange(session) && (
          <div class="view-actions">
            {canMerge && <ActionButton tone="primary" verb="merge" run={merge}>Merge</ActionButton>}
            {canRestore && (
              <ActionButton
                tone={canMerge ? 'plain' : 'primary'}
                verb="publish"
                run={async () => await makeCurrent(props, version)}
              >
                {isCurrent ? 'Keep this version' : 'Restore this version'}
              </ActionButton>
            )}
            {!isCurrent && (
              <ActionButton verb="remove" run={async () => await removeVersion(props, version)}>
                Remove this version
              </ActionButton>
            )}
          </div>
        )}
      </div>
    </Notice>
  )
}

function VersionPage ({ version, stored, ...props }: VersionProps & { readonly stored: Path }): JSX.Element {
  const { session, state } = props
  const { name, current } = state
  const isCurrent = version.cid === current.cid
  const isEditable = isCurrent && mayChange(session)
  const head = encryptedHeadOf(state)
  const isEncrypted = head !== undefined
  const keyring = useChanges(keyringOf(session))
  const { keys } = keyring
  // Open the key for the file names. The notices and the content show why that fails.
  useEffect(() => void keyring.nameCipherFor(state).catch(() => {}), [keys, head?.cid])
  const path = keys.plainPath(version, stored)
  const details = usePinDetails(session, version.cid)
  const { statuses, progress, reload } = details
  // Keep showing the previous pin while the next one loads. Otherwise, the Share dialog would close when the user
  // shares the name, because sharing creates a new version.
  const lastPin = useRef<Pin>(undefined)
  const pin = lastPin.current = valueOf(details.pin) ?? lastPin.current
  const hrefOf = (to: Path): string =>
    hrefOfName(name, keys.storedPath(version, to), isCurrent ? undefined : version.cid)
  useEscapeUp(session, path, hrefOf)
  const remove = async (): Promise<void> => {
    if (await unpin(session, [current.cid], new Map([[current.cid, state]]))) location.hash = pinListOf(session).href
  }
  return (
    <>
      <PageHead session={session} title={name} cid={version.content}>
        <div class="view-actions pin-actions">
          {hasRetryableError(details) && (
            <ActionButton
              icon="recover"
              verb="retry"
              run={async () => await recover(session, [version.cid]).then(reload)}
            >
              Retry
            </ActionButton>
          )}
          {isEditable && pin !== undefined && (
            <>
              {!isEncrypted && <ShareButton session={session} pin={pin} onChange={reload} />}
              <ActionButton
                icon="copy"
                verb="change the copies"
                run={async () => await changeCopies(session, [current.cid], new Map([[current.cid, state]]), pin)}
              >
                Copies…
              </ActionButton>
              <ActionButton icon="trash" verb="remove" run={remove}>
                {path.length > 0 ? `Remove all of “${name}”` : 'Remove'}
              </ActionButton>
            </>
          )}
        </div>
      </PageHead>
      <VersionNotice {...props} version={version} />
      <KeyNotice {...props} version={version} />
      {mayChange(session) && <NameKeyNotice {...props} />}
      {isEditable && !isEncrypted && !current.shared && <ReadersNote session={session} />}
      {current.shared && name.startsWith(sitePrefix) && <SiteNotice session={session} name={name} />}
      <div class="pin-columns">
        <div class="pin-column">
          <UploadList session={session} name={name} />
          {details.pin.kind === 'failed'
            ? <ErrorState title="Could not load the version" error={details.pin.error} onRetry={reload} />
            : pin === undefined
            ? <Loading />
            : (
              <PinContent
                // Drop everything that was read with another key.
                key={version.recipientsHash === undefined ? 'plaintext' : keyring.revision}
                reader={keys.readerOf(version)}
                path={path}
                session={session}
                pin={pin}
                statuses={statuses}
                root={version.content}
                rootName={name}
                hrefOf={hrefOf}
                editor={isEditable ? editorOf(props, path) : undefined}
              />
            )}
        </div>
        <div class="pin-column">
          <History {...props} shown={version} />
          {pin !== undefined && (
            <PinHolders
              session={session}
              pin={pin}
              statuses={statuses}
              progress={progress}
              onRetry={reload}
              onQueryAll={details.queryAll}
            />
          )}
        </div>
      </div>
    </>
  )
}

export function NameView ({ session, name }: { readonly session: Session, readonly name: string }): JSX.Element {
  const { query } = useRoute()
  const [loaded, reload] = useLoaded(
    session,
    name,
    async (signal) => await getName(session, name, signal),
    // Reload after every removal, because the event does not include the pin's name.
    ['pin:removed']
  )
  useEffect(() => session.live.subscribe(['pin:added'], (event) => {
    if (event.type === 'pin:added' && event.data.name.startsWith(versionPrefix)) reload()
  }), [session])
  const state = valueOf(loaded)
  const version = state?.versions.find(({ cid }) => cid === (query['version'] ?? state.current.cid))
  // If the URL's `version` parameter is the current version, remove the parameter, so that the page follows later
  // versions. Otherwise, an edit would seem to have no effect.
  const namesCurrent = state !== undefined && query['version'] === state.current.cid
  useEffect(() => {
    if (namesCurrent) setQuery({ version: undefined }, { replace: true })
  }, [namesCurrent])
  if (state !== undefined && version !== undefined) {
    return (
      <div class="view name-view">
        <VersionPage session={session} state={state} version={version} stored={parsePath(query['path'])} />
      </div>
    )
  }
  return (
    <div class="view">
      <PageHead session={session} title={name} />
      {loaded.kind === 'loading' && <Loading text="Loading the file…" />}
      {loaded.kind === 'failed' && <ErrorState title="Could not load the file" error={loaded.error} onRetry={reload} />}
      {loaded.kind === 'loaded' && (state === undefined
        ? (
          <Empty
            icon="search"
            title="No such name"
            action={<LinkButton href={pinListOf(session).href}>All files</LinkButton>}
          >
            It was removed, or has not been published yet.
          </Empty>
        )
        : (
          <Empty
            icon="search"
            title="This version is no longer kept"
            action={<LinkButton href={hrefOfName(name)}>Show the current version</LinkButton>}
          />
        ))}
    </div>
  )
}
