/** The dialog that lists the versions in which one file was added, changed or removed, and restores one of them. */
import type { JSX } from 'preact'
import { mapInOrder } from '../../../../src/base/async/concurrently.ts'
import { toArray } from '../../../../src/base/async/to-array.ts'
import type { NameVersion } from '../../../../src/content/versions/names.ts'
import { keysOf } from '../../../../src/content/versions/recipients.ts'
import { pathLookup } from '../../content/blocks.ts'
import { hrefOfName, type Path } from '../../content/location.ts'
import { keyringOf } from '../../encryption/keyring.ts'
import { plural } from '../../format.ts'
import { redirect } from '../../route.ts'
import { mayChange } from '../../session/permissions.ts'
import { ActionButton } from '../../ui/action-button.tsx'
import { openDialog } from '../../ui/dialog.tsx'
import { Dialog, Failure, Loading, Tag, useLoaded } from '../../ui/index.ts'
import { dateOf, type NameProps, restorePath, storedPathOf } from './actions.ts'

interface Entry {
  readonly version: NameVersion
  /** Undefined if the version has removed the file. */
  readonly cid: string | undefined
  readonly change: string
}

/** Covers the versions with the current keys, because a file can be restored only from those. */
async function loadEntries ({ session, state }: NameProps, path: Path, signal: AbortSignal) {
  const { current } = state
  const cipher = current.nameKey && await keyringOf(session).keys.open(current.nameKey)
  const cidAt = pathLookup(session, { signal }, cipher)
  const versions = state.versions.filter((version) => keysOf(version) === keysOf(current))
  const cids = await toArray(mapInOrder(versions, async (version) => await cidAt(version, path.join('/'))))
  const entries = versions.flatMap((version, at): Entry | [] => {
    const [cid, older] = [cids[at], cids[at + 1]]
    const first = at === versions.length - 1 ? 'In the oldest kept version' : 'Added'
    return cid === older
      ? []
      : { version, cid, change: cid === undefined ? 'Removed' : older === undefined ? first : 'Changed' }
  })
  return { entries, now: await cidAt(current, path.join('/')), omitted: state.versions.length - versions.length }
}

function FileHistory (
  { path, onClose, ...props }: NameProps & { readonly path: Path, readonly onClose: () => void }
): JSX.Element {
  const { session, state, blocked } = props
  const [loaded] = useLoaded(session, 'file history', async (signal) => await loadEntries(props, path, signal))
  if (loaded.kind === 'loading') return <Loading />
  if (loaded.kind === 'failed') return <Failure what="Could not load the history" error={loaded.error} />
  const { entries, now, omitted } = loaded.value
  const stored = storedPathOf(props, path)
  const restore = async (version: NameVersion): Promise<void> => {
    if (!await restorePath(props, version, path.join('/'))) return
    onClose()
    redirect(hrefOfName(state.name, stored))
  }
  return (
    <>
      <ul class="folder versions" aria-label="Versions of the file">
        {entries.map(({ version, cid, change }, at) => (
          <li key={version.cid}>
            <a href={hrefOfName(state.name, cid === undefined ? [] : stored, version.cid)} onClick={onClose}>
              <span class="entry-name num">{dateOf(version)}</span>
              {at === 0 && cid !== undefined && cid === now && <Tag>Current</Tag>}
              <span class="version-details">{change}{version.writer && ` · by ${version.writer}`}</span>
            </a>
            {cid !== undefined && cid !== now && mayChange(session) && (
              <ActionButton verb="restore" blocked={blocked} run={async () => await restore(version)}>
                Restore this file
              </ActionButton>
            )}
          </li>
        ))}
      </ul>
      {omitted > 0 && <p class="muted">This list leaves out {plural(omitted, 'version')} with other keys.</p>}
    </>
  )
}

export async function showFileHistory (props: NameProps, path: Path): Promise<void> {
  await openDialog((end) => (
    <Dialog title={`History of “${path.at(-1)}”`} onClose={() => end()}>
      <FileHistory {...props} path={path} onClose={() => end()} />
    </Dialog>
  ))
}
