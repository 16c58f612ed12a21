/** The results of a search inside folders, with its progress. */
import type { JSX } from 'preact'
import { useCallback, useEffect, useMemo, useState } from 'preact/hooks'
import { FolderSearch, type Match, maxMatches, type SearchRoot } from '../../content/folder-search.ts'
import { hrefOfName, hrefOfPath, type Path } from '../../content/location.ts'
import type { ContentKeys } from '../../encryption/content-keys.ts'
import { keyringOf } from '../../encryption/keyring.ts'
import { listText, nameTitle } from '../../format.ts'
import { type PinList, pinListOf } from '../../pin-list/pin-list.ts'
import { hrefWith } from '../../route.ts'
import type { Session } from '../../session/session.ts'
import type { Column } from '../../ui/index.ts'
import {
  Button,
  ErrorState,
  formatBytes,
  formatCount,
  LinkButton,
  Loading,
  Notice,
  Panel,
  plural
} from '../../ui/index.ts'
import { Progress, shorten, Table, useChanges, useInterval, ViewHead } from '../../ui/index.ts'

/** The interval in ms at which the progress and the results are drawn. */
const drawInterval = 200

/** Returns the listed files that are folders, or whose kind is still unknown. */
const rootsOf = ({ table, inventory, account }: PinList, keys: ContentKeys): readonly SearchRoot[] =>
  table.cids.flatMap((cid, row): SearchRoot | [] => {
    if (table.isGone(row) || table.types[row] === 'part' || inventory.nonFolders.has(cid)) return []
    const version = table.nameAt(row)?.current
    const marked = version ?? table.markAt(row) ?? {}
    const [reader, stored] = [keys.readerOf(marked), (path: Path): Path => keys.storedPath(marked, path)]
    return version === undefined
      ? {
        title: table.names[row] || shorten(cid),
        content: cid,
        reader,
        hrefOf: (path) => hrefOfPath(cid, stored(path))
      }
      : {
        title: nameTitle({ account }, version.name),
        content: `${cid}/content`,
        reader,
        hrefOf: (path) => hrefOfName(version.name, stored(path))
      }
  })

const columns: ReadonlyArray<Column<Match>> = [
  {
    key: 'name',
    title: 'Name',
    cell: ({ root, path, entry }) => (
      <div class="found">
        <a href={root.hrefOf(path)} dir="auto">{entry.name}</a>
        <p class="muted">
          in <bdi>{[root.title, ...path.slice(0, -1)].join(' / ')}</bdi>
        </p>
      </div>
    )
  },
  {
    key: 'size',
    title: 'Size',
    numeric: true,
    cell: ({ entry }) => entry.type === 'directory' ? 'Folder' : formatBytes(entry.size)
  }
]

function outcomeText ({ state, matches, searched, roots, compared }: FolderSearch): string {
  const found = plural(matches.length, 'match', 'matches')
  if (state === 'complete') return `${found} among ${plural(compared, 'item')}.`
  if (state === 'truncated') return `These are the first ${formatCount(maxMatches)} matches. Add a word to find fewer.`
  return `The search was cancelled after ${formatCount(searched)} of ${plural(roots.length, 'folder')}, with ${found}.`
}

function Results (
  { session, list, text }: { readonly session: Session, readonly list: PinList, readonly text: string }
): JSX.Element {
  const [round, setRound] = useState(0)
  const search = useMemo(() => new FolderSearch(rootsOf(list, keyringOf(session).keys), text), [
    session,
    list,
    text,
    round
  ])
  const [, setDrawn] = useState(0)
  const draw = useCallback(() => setDrawn((count) => count + 1), [])
  useEffect(() => {
    void search.run().then(draw)
    return () => search.cancel()
  }, [search, draw])
  const { state, matches, unreadable, hidden, searched, roots, compared } = search
  useInterval(draw, state === 'running' ? drawInterval : undefined)
  const action = state === 'running'
    ? <Button onClick={() => search.cancel()}>Cancel</Button>
    : <Button icon="recover" onClick={() => setRound(round + 1)}>Search again</Button>
  return (
    <>
      {unreadable.length > 0 && (
        <Notice tone="warning">The results may be incomplete, because {listText(unreadable)} could not be read.</Notice>
      )}
      {hidden.length > 0 && (
        <Notice>The file names in {listText(hidden)} are hidden. To search them, enter the key on their page.</Notice>
      )}
      <Panel title={`Results for “${text}”`} aside={action}>
        <div>
          {state === 'running' && (
            <Progress
              label="Search"
              value={searched / roots.length || 0}
              text={`${formatCount(searched)} of ${plural(roots.length, 'folder')}, ${plural(compared, 'item')}`}
            />
          )}
          <p role="status">{state !== 'running' && outcomeText(search)}</p>
        </div>
        {matches.length > 0 && (
          <Table caption="Matches" columns={columns} rows={matches} keyOf={({ root, path }) => root.hrefOf(path)} />
        )}
      </Panel>
    </>
  )
}

export function FolderResults ({ session, text }: { readonly session: Session, readonly text: string }): JSX.Element {
  const list = useChanges(pinListOf(session))
  const { load, inventory } = list
  return (
    <div class="view">
      <ViewHead title="Search inside folders" note="Old versions of published names are not searched.">
        <LinkButton icon="back" href={hrefWith(['pins'], { q: text })}>Files</LinkButton>
      </ViewHead>
      {list.position !== undefined
        ? (
          <Notice>
            This browser does not have the whole list of files. To search inside all folders, open the dashboard of a
            server.
          </Notice>
        )
        : load.kind === 'failed'
        ? <ErrorState title="Could not load the files" error={load.error} onRetry={list.reload} />
        : load.kind === 'loading' || inventory.isLoading
        ? <Loading text="Loading files…" />
        : <Results session={session} list={list} text={text} />}
    </div>
  )
}
