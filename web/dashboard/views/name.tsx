/** The page of a name: the content of its current version or of the version in the URL, and its history. */
import type { ComponentChildren, JSX } from 'preact'
import { useEffect, useRef, useState } from 'preact/hooks'
import type { NameVersion } from '../../../src/content/versions/names.ts'
import { keysOf } from '../../../src/content/versions/recipients.ts'
import { sitePrefix, versionPrefix } from '../../../src/content/versions/syntax.ts'
import { shareableOf } from '../../../src/features/sharing/titles.ts'
import type { Pin } from '../../../src/model/pin/pin.ts'
import { recover, unpin } from '../actions.ts'
import { hrefOfName, parsePath, type Path } from '../content/location.ts'
import { encryptedHeadOf, keyringOf } from '../encryption/keyring.ts'
import { nameTitle } from '../format.ts'
import { isMergeable, mergeConflicts } from '../name-merge.ts'
import { pinListOf } from '../pin-list/pin-list.ts'
import { redirect, setQuery, useRoute } from '../route.ts'
import { getName } from '../session/get-name.ts'
import { mayChange, mayShare } from '../session/permissions.ts'
import type { Session } from '../session/session.ts'
import { ActionButton } from '../ui/action-button.tsx'
import {
  Empty,
  ErrorState,
  LinkButton,
  Loading,
  Notice,
  plural,
  useChanges,
  useLoaded,
  useWhyOffline,
  valueOf
} from '../ui/index.ts'
import { useRefusedDrops } from './add/drop.tsx'
import { ReadersNote } from './add/readers-note.tsx'
import { UploadList } from './add/uploads.tsx'
import {
  dateOf,
  makeCurrent,
  type NameProps,
  removeVersion,
  restorePath,
  storedPathOf,
  thenShow
} from './name/actions.ts'
import { editorOf, viewerOf } from './name/editing.tsx'
import { History } from './name/history.tsx'
import { KeyNotice } from './name/key-notice.tsx'
import { NameKeyNotice } from './name/name-key-notice.tsx'
import { SiteNotice } from './name/site-notice.tsx'
import { noFocus, PinContent } from './pin/content.tsx'
import { hasRetryableError, type PinDetails, usePinDetails } from './pin/details.ts'
import { PinHolders } from './pin/holders.tsx'
import { PageHead, useEscapeUp } from './pin/navigation.tsx'
import { ShareButton } from './pin/share.tsx'
import { changeCopies } from './pins/selection.tsx'
import '../styles/add.css'
import '../styles/pin.css'

interface VersionProps extends NameProps {
  readonly version: NameVersion
}

/**
 * Shows a notice if the displayed version is not the current one, or if the current version has conflicts. `file` is the
 * path of the open file, if it is in a folder.
 */
function VersionNotice (
  { version, file, ...props }: VersionProps & { readonly file: Path | undefined }
): JSX.Element | null {
  const { session, state: { name, current, conflicts }, blocked } = props
  const isCurrent = version.cid === current.cid
  const isConflict = conflicts.some(({ cid }) => cid === version.cid)
  if (isCurrent && conflicts.length === 0) return null
  const canMerge = (isCurrent || isConflict) && isMergeable(props.state)
    && keyringOf(session).canChangePaths(props.state)
  // Only `pinswarm publish` changes the keys of a name, and nothing turns its encryption off.
  const canRestore = keysOf(version) === keysOf(encryptedHeadOf(props.state) ?? {})
  const merge = async () => await thenShow(hrefOfName(name), mergeConflicts(session, props.state))
  const restoresFile = canRestore && !isCurrent && file !== undefined
  const restoreFile = async (path: Path): Promise<void> => {
    if (await restorePath(props, version, path.join('/'))) redirect(hrefOfName(name, storedPathOf(props, path)))
  }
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
            {restoresFile && (
              <ActionButton tone="primary" verb="restore" blocked={blocked} run={async () => await restoreFile(file)}>
                Restore this file
              </ActionButton>
            )}
            {canMerge && !restoresFile && (
              <ActionButton tone="primary" verb="merge" blocked={blocked} run={merge}>Merge</ActionButton>
            )}
            {canRestore && !restoresFile && (isCurrent || session.account === undefined) && (
              <ActionButton
                blocked={blocked}
                tone={canMerge ? 'plain' : 'primary'}
                verb="publish"
                run={async () => await makeCurrent(props, version)}
              >
                {isCurrent ? 'Keep this version' : 'Restore this version'}
              </ActionButton>
            )}
            {!isCurrent && !restoresFile && (
              <ActionButton verb="remove" blocked={blocked} run={async () => await removeVersion(props, version)}>
                Remove this version
              </ActionButton>
            )}
          </div>
        )}
      </div>
    </Notice>
  )
}

interface PageProps extends VersionProps {
  readonly stored: Path
  /** The state of the version's pin, which a customer cannot see. */
  readonly details?: PinDetails
  readonly onChange: () => void
}

/** Returns the reason why dropped files cannot be added to a version, unless its open item takes them. */
function whyNoDrops ({ session, state, version }: VersionProps): string {
  if (version.cid !== state.current.cid) return 'this is not the current version. Open that one first'
  const keyring = keyringOf(session)
  if (keyring.hasOtherNameKey(state)) return 'the key for the file names has changed. Accept it first'
  return keyring.canChangePaths(state)
    ? 'the folder has not loaded yet'
    : 'the file names are hidden. Enter the key first'
}

function VersionPage ({ version, stored, details, onChange, ...props }: PageProps): JSX.Element {
  const { session, state, blocked } = props
  const { name, current } = state
  const title = nameTitle(session, name)
  const isCurrent = version.cid === current.cid
  const isEditable = isCurrent && mayChange(session)
  const head = encryptedHeadOf(state)
  const isEncrypted = head !== undefined
  const keyring = useChanges(keyringOf(session))
  const { keys } = keyring
  // Open the key for the file names. The notices and the content show why that fails.
  useEffect(() => void keyring.nameCipherFor(state).catch(() => {}), [keys, head?.cid])
  const path = keys.plainPath(version, stored)
  // Keep showing the previous pin while the next one loads, so that the page stays in place during an edit.
  const lastPin = useRef<Pin>(undefined)
  const pin = lastPin.current = (details && valueOf(details.pin)) ?? lastPin.current
  const [focus, setFocus] = useState(noFocus)
  const hrefOf = (to: Path): string =>
    hrefOfName(name, keys.storedPath(version, to), isCurrent ? undefined : version.cid)
  useEscapeUp(session, path, hrefOf)
  useRefusedDrops(whyNoDrops({ ...props, version }))
  const names = new Map([[current.cid, state]])
  const remove = async (): Promise<void> => {
    if (await unpin(session, [current.cid], names)) location.hash = pinListOf(session).href
  }

  return (
    <>
      <PageHead session={session} title={title} cid={session.account === undefined ? version.content : undefined}>
        <div class="view-actions pin-actions">
          {details !== undefined && hasRetryableError(details) && (
            <ActionButton
              icon="recover"
              verb="retry"
              run={async () => await recover(session, [version.cid]).then(onChange)}
            >
              Retry
            </ActionButton>
          )}
          {isEditable && !isEncrypted && mayShare(session) && (
            <ShareButton
              session={session}
              file={shareableOf(current)}
              isPublic={current.shared}
              selected={focus.selected}
              onChange={onChange}
            />
          )}
          {isEditable && pin !== undefined && (
            <ActionButton
              icon="copy"
              verb="change the copies"
              blocked={blocked}
              run={async () => await changeCopies(session, [current.cid], names, pin)}
            >
              Copies…
            </ActionButton>
          )}
          {isEditable && (
            <ActionButton icon="trash" verb="remove" blocked={blocked} run={remove}>
              {path.length + focus.selected.length > 0 ? `Remove all of “${title}”` : 'Remove'}
            </ActionButton>
          )}
        </div>
      </PageHead>
      {blocked !== undefined && mayChange(session) && (
        <Notice>
          No server is reachable. Uploads wait for one while this page is open, and other changes are turned off.
        </Notice>
      )}
      <VersionNotice {...props} version={version} file={focus.isFile && path.length > 0 ? path : undefined} />
      <KeyNotice {...props} version={version} root={version.content} />
      {mayChange(session) && <NameKeyNotice {...props} />}
      {isEditable && !isEncrypted && !current.shared && !focus.isFile && <ReadersNote session={session} />}
      {current.shared && name.startsWith(sitePrefix) && <SiteNotice session={session} name={name} />}
      <div class="pin-columns">
        <div class="pin-column">
          <UploadList session={session} name={name} />
          <PinContent
            // Drop everything that was read with another key.
            key={version.recipientsHash === undefined ? 'plaintext' : keyring.revision}
            reader={keys.readerOf(version)}
            path={path}
            session={session}
            held={pin && details && { pin, statuses: details.statuses }}
            root={version.content}
            rootName={title}
            hrefOf={hrefOf}
            editor={(isEditable && keyring.canChangePaths(state) ? editorOf : viewerOf)(props, path)}
            onFocus={setFocus}
          />
        </div>
        <div class="pin-column">
          <History {...props} shown={version} />
          {details?.pin.kind === 'failed' && (
            <ErrorState title="Could not load the copies" error={details.pin.error} onRetry={onChange} />
          )}
          {pin !== undefined && details !== undefined && (
            <PinHolders
              session={session}
              pin={pin}
              statuses={details.statuses}
              progress={details.progress}
              onRetry={onChange}
              onQueryAll={details.queryAll}
            />
          )}
        </div>
      </div>
    </>
  )
}

function VersionWithCopies (props: PageProps): JSX.Element {
  const details = usePinDetails(props.session, props.version.cid)
  const onChange = (): void => {
    details.reload()
    props.onChange()
  }
  return <VersionPage {...props} details={details} onChange={onChange} />
}

function MissingName ({ children }: { readonly children: ComponentChildren }): JSX.Element {
  useRefusedDrops('this folder has not loaded. To add a file outside of it, open Add')
  return <div class="view">{children}</div>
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
  const blocked = useWhyOffline(session)
  const Page = session.account === undefined ? VersionWithCopies : VersionPage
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
        <Page
          session={session}
          state={state}
          blocked={blocked}
          version={version}
          stored={parsePath(query['path'])}
          onChange={reload}
        />
      </div>
    )
  }
  return (
    <MissingName>
      <PageHead session={session} title={nameTitle(session, name)} />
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
    </MissingName>
  )
}
