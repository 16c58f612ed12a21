/** The files that were removed from folders in the last 30 days, with buttons to restore them. */
import type { JSX } from 'preact'
import { forEachConcurrently } from '../../../../src/base/async/concurrently.ts'
import { toArray } from '../../../../src/base/async/to-array.ts'
import { day } from '../../../../src/content/versions/history.ts'
import { HiddenNamesError } from '../../content/read.ts'
import { listText, nameTitle, timeOfVersion } from '../../format.ts'
import { unlessNotFound } from '../../session/optional-route.ts'
import { mayChange } from '../../session/permissions.ts'
import type { Session } from '../../session/session.ts'
import { ActionButton } from '../../ui/action-button.tsx'
import {
  type Column,
  Failure,
  formatTime,
  Loading,
  Notice,
  Panel,
  Table,
  useLoaded,
  useWhyOffline
} from '../../ui/index.ts'
import { restorePath } from '../name/actions.ts'
import { type RemovedPath, removedPaths } from './removed-paths.ts'

const maxListed = 500
/** Leaves some of the browser's six connections to the rest of the dashboard. */
const concurrency = 3

async function search (session: Session, signal: AbortSignal) {
  const { names } = session.client
  const since = Date.now() - 30 * day
  const [files, hidden, unreadable]: [RemovedPath[], string[], string[]] = [[], [], []]
  const changed = (await unlessNotFound(toArray(names.list({ signal }))) ?? [])
    .filter(({ versionCount, current }) => versionCount > 1 && timeOfVersion(current) >= since)
  await forEachConcurrently(changed, concurrency, async ({ name }) => {
    try {
      const state = await names.get(name, { signal })
      let count = 0
      for await (const file of state === undefined ? [] : removedPaths(session, state, since, { signal })) {
        files.push(file)
        if (++count > maxListed) break
      }
    } catch (error) {
      signal.throwIfAborted()
      const list = error instanceof HiddenNamesError ? hidden : unreadable
      list.push(`“${nameTitle(session, name)}”`)
    }
  })
  return { files: files.sort((one, other) => other.removedAt - one.removedAt), hidden, unreadable }
}

export function RemovedInFolders ({ session }: { readonly session: Session }): JSX.Element {
  const [loaded] = useLoaded(session, 'removed paths', async (signal) => await search(session, signal), ['pin:added'])
  const blocked = useWhyOffline(session)
  if (loaded.kind === 'loading') return <Loading text="Searching the history of folders…" />
  if (loaded.kind === 'failed') return <Failure what="Could not search the folders" error={loaded.error} />
  const { files, hidden, unreadable } = loaded.value
  const action: Column<RemovedPath> = {
    key: 'restore',
    title: 'Action',
    numeric: true,
    cell: ({ state, path, version }) => (
      <ActionButton
        icon="recover"
        verb="restore"
        blocked={blocked}
        run={async () => await restorePath({ session, state }, version, path)}
      >
        Restore<span class="sr-only">{` ${path}`}</span>
      </ActionButton>
    )
  }
  const columns: ReadonlyArray<Column<RemovedPath>> = [
    {
      key: 'name',
      title: 'Name',
      cell: ({ state, path }) => (
        <div class="found">
          <bdi>{path.split('/').at(-1)}</bdi>
          <p class="muted">
            in <bdi>{[nameTitle(session, state.name), ...path.split('/').slice(0, -1)].join(' / ')}</bdi>
          </p>
        </div>
      )
    },
    { key: 'removed', title: 'Removed', cell: ({ removedAt }) => formatTime(removedAt) },
    ...mayChange(session) ? [action] : []
  ]
  return (
    <Panel title="Removed from folders">
      <p class="muted">
        {files.length === 0 ? 'None were found. ' : ''}A file stays restorable while its folder keeps a version that has
        it.
        {files.length > maxListed && ` These are the latest ${maxListed}. The history of each folder has the others.`}
      </p>
      {hidden.length > 0 && (
        <Notice>The file names in {listText(hidden)} are hidden. To list them, enter the key on their page.</Notice>
      )}
      {unreadable.length > 0 && (
        <Notice tone="warning">The list may be incomplete, because {listText(unreadable)} could not be read.</Notice>
      )}
      {files.length > 0 && (
        <Table
          caption="Files removed from folders"
          columns={columns}
          rows={files.slice(0, maxListed)}
          keyOf={({ version, path }) => `${version.cid}/${path}`}
        />
      )}
    </Panel>
  )
}
