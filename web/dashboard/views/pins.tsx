/** The Files view: search, filters and a list that stays fast with 100,000 pins. */
import type { JSX } from 'preact'
import { useLayoutEffect, useState } from 'preact/hooks'
import { criteriaOf, isFiltered } from '../pin-list/criteria.ts'
import type { PinList } from '../pin-list/pin-list.ts'
import { pinListOf } from '../pin-list/pin-list.ts'
import { hrefWith, parseRoute, useRoute } from '../route.ts'
import { mayChange } from '../session/permissions.ts'
import type { Session } from '../session/session.ts'
import {
  Button,
  ErrorState,
  formatBytes,
  formatCount,
  LinkButton,
  Loading,
  plural,
  useChanges,
  useWhyOffline
} from '../ui/index.ts'
import { lazy } from '../ui/lazy.tsx'
import { stageAndShow } from './add/drop.tsx'
import { PickButton } from './add/pick-button.tsx'
import { NoMatches, NoPins } from './pins/empty.tsx'
import { PinFilters, SearchBox } from './pins/filters.tsx'
import { PinGrid } from './pins/grid.tsx'
import { loadedText, MorePages, OfflineList } from './pins/pages.tsx'
import { SelectionBar } from './pins/selection.tsx'
import '../styles/pins.css'

const FolderResults = lazy(async () => (await import('./pins/folder-results.tsx')).FolderResults)
const RemovedView = lazy(async () => (await import('./removed/removed.tsx')).RemovedView)
const NewFolderDialog = lazy(async () => (await import('./pins/new-folder.tsx')).NewFolderDialog)

/** Returns the number and the size of the listed files, such as `40 of 5,012 items, 1.2 GB`. */
function totalsText (list: PinList): string {
  const { load, table, criteria, listing: { rows, files, bytes, unsized }, inventory: { watch: { state } } } = list
  if (list.position !== undefined) {
    if (load.kind !== 'loaded' || !list.isCurrent) return criteria.search.trim() === '' ? '' : 'Searching…'
    if (list.hasMore) return loadedText(list)
    if (list.position.search !== '') return plural(rows.length, 'match', 'matches')
  }
  if (load.kind === 'loading') return table.size === 0 ? '' : `Loading… ${formatCount(table.size)}`
  // A tab may still be receiving the pinset. Removed rows count too, because the inventory lags behind removals.
  const expected = state.kind === 'loaded' && list.position === undefined ? state.inventory.files : 0
  if (expected > table.length) return `${formatCount(files)} of ${plural(expected, 'item')} received`
  if (criteria.type === 'part') return plural(rows.length, 'part')
  const count = isFiltered(criteria) ? `${formatCount(rows.length)} of ${plural(files, 'item')}` : plural(files, 'item')
  return unsized === rows.length ? count : `${count}, ${unsized > 0 ? 'at least ' : ''}${formatBytes(bytes)}`
}

/** Returns true if the list comes from a server, and none is reachable. */
const isOffline = ({ peer }: Session, { position }: PinList): boolean =>
  position !== undefined && peer?.serverReachable === false

function Body ({ session, list }: { readonly session: Session, readonly list: PinList }): JSX.Element {
  if (isOffline(session, list)) {
    return session.live.state === 'connecting' ? <Loading text="Loading files…" /> : <OfflineList />
  }
  if (list.load.kind === 'failed') {
    return <ErrorState title="Could not load the files" error={list.load.error} onRetry={list.reload} />
  }
  if (list.table.size === 0) {
    if (list.load.kind === 'loading') return <Loading text="Loading files…" />
    const isSelection = list.hasMore || (list.position?.search ?? '') !== ''
    return isSelection ? <NoMatches list={list} /> : <NoPins session={session} list={list} />
  }
  return (
    <>
      <PinGrid list={list} />
      {list.isCurrent && list.rows.length === 0 && isFiltered(list.criteria) && (
        <div class="grid-empty">
          <NoMatches list={list} />
        </div>
      )}
    </>
  )
}

function CreateButtons ({ session }: { readonly session: Session }): JSX.Element {
  const [isCreating, setCreating] = useState(false)
  const blocked = useWhyOffline(session)
  return (
    <div class="view-actions pins-create">
      <PickButton kind="upload" onItems={stageAndShow}>Upload</PickButton>
      <Button icon="add" blocked={blocked} onClick={() => setCreating(true)}>New folder</Button>
      {isCreating && <NewFolderDialog session={session} onClose={() => setCreating(false)} />}
    </div>
  )
}

function FilesView ({ session }: { readonly session: Session }): JSX.Element {
  const list = useChanges(pinListOf(session))
  const route = useRoute()
  useLayoutEffect(() => {
    // Reads the URL itself, because `route` can lag behind the text that is being typed.
    const { parts, query } = parseRoute(location.hash)
    // The URL of the next view can arrive before this one closes. The criteria must survive that.
    if (parts.join('/') === 'pins') list.show(criteriaOf(query))
  }, [list, route])
  const isUnavailable = isOffline(session, list) || (list.position !== undefined && list.load.kind === 'failed')
  const totals = isUnavailable ? '' : totalsText(list)
  const search = list.criteria.search.trim()
  return (
    <div class="pins">
      <header class="pins-head">
        <div class="pins-title">
          <h1>Files</h1>
          <p class="num muted" role="status" aria-live="polite">
            {list.load.kind === 'loading' ? <span aria-hidden="true">{totals}</span> : totals}
          </p>
        </div>
        <SearchBox list={list} />
        {mayChange(session) && <CreateButtons session={session} />}
        <LinkButton tone="quiet" icon="trash" href={hrefWith(['pins'], { view: 'removed' })}>
          <span class="wide-label">Recently removed</span>
        </LinkButton>
        {!isUnavailable && <PinFilters list={list} />}
        {search !== '' && list.position === undefined && (
          <div class="pins-note">
            <LinkButton icon="folder" href={hrefWith(['pins'], { view: 'folders', q: search })}>
              Search inside folders
            </LinkButton>
          </div>
        )}
        {list.inventory.isUnavailable && list.table.size > 0 && (
          <p class="pins-note muted">
            No machine is reporting sizes and copies here, so only the files on screen are fully checked.
          </p>
        )}
      </header>
      {list.table.selected > 0 && !isUnavailable && <SelectionBar session={session} list={list} />}
      <div class="pins-body">
        <Body session={session} list={list} />
      </div>
      {list.hasMore && list.load.kind === 'loaded' && !isUnavailable && <MorePages list={list} />}
    </div>
  )
}

export function PinsView ({ session }: { readonly session: Session }): JSX.Element {
  const { view, q: text = '' } = useRoute().query
  if (view === 'folders' && text.trim() !== '') return <FolderResults session={session} text={text} />
  return view === 'removed' ? <RemovedView session={session} /> : <FilesView session={session} />
}
