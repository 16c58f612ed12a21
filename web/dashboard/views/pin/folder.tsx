/** Shows a folder: its images as a grid of thumbnails, and its other entries as a list. */
import type { JSX } from 'preact'
import { useEffect, useMemo, useRef, useState } from 'preact/hooks'
import type { DirectoryEntry } from '../../../../src/api/client.ts'
import { isImageName } from '../../content/media.ts'
import { sizeOf } from '../../content/order.ts'
import type { Folder, Reader } from '../../content/read.ts'
import { maxEntries } from '../../content/read.ts'
import { cachedThumbnail, thumbnailOf } from '../../content/thumbnails.ts'
import { formatDate } from '../../format.ts'
import { Button, formatBytes, formatCount, Icon, Notice } from '../../ui/index.ts'
import { whileVisible } from '../../ui/visibility.ts'
import { FolderBar, type FolderBarProps } from './folder-bar.tsx'
import type { Selection } from './selection.ts'

/** The number of images or rows that are shown at first, and added by "Show more". */
const pageSize = 120

const isImage = ({ type, name }: DirectoryEntry): boolean =>
  type !== 'directory' && type !== 'symlink' && isImageName(name)

/** Returns the entries that next and previous step through from `name`: the images, or else the other files. */
export function siblingsOf ({ entries }: Folder, name: string): readonly DirectoryEntry[] {
  const amongImages = entries.some((entry) => entry.name === name && isImage(entry))
  return entries.filter((entry) => entry.type !== 'directory' && isImage(entry) === amongImages)
}

/** Loads its image while it is on screen, and cancels the download if it is scrolled away first. */
function Thumbnail (
  { client, entry }: { readonly client: Reader, readonly entry: DirectoryEntry }
): JSX.Element {
  const [url, setUrl] = useState(() => cachedThumbnail(client, entry.cid))
  const frame = useRef<HTMLSpanElement>(null)
  useEffect(() => {
    if (url !== undefined || client.encryption === 'locked' || frame.current === null) {
      return undefined
    }
    // The icon stays if the image is unavailable or cannot be decoded. Opening the image shows the reason.
    return whileVisible(frame.current, (signal) => void thumbnailOf(client, entry, signal).then(setUrl, () => {}))
  }, [url])
  return (
    <span class="thumbnail" ref={frame}>
      {url === undefined ? <Icon name="file" size={28} /> : <img src={url} alt="" />}
    </span>
  )
}

interface PagedProps {
  readonly label: string
  readonly class: string
  readonly entries: readonly DirectoryEntry[]
  readonly lastOpened: string | undefined
  readonly hrefOf: (name: string) => string
  readonly entryAction: ((name: string) => JSX.Element) | undefined
  readonly selection: Selection
  readonly children: (entry: DirectoryEntry) => JSX.Element
}

/** A list of links that grows on request. It returns the focus to the entry that the user came back from. */
function Paged (
  { label, class: style, entries, lastOpened, hrefOf, entryAction, selection, children }: PagedProps
): JSX.Element | null {
  const last = entries.findIndex(({ name }) => name === lastOpened)
  const [shown, setShown] = useState((Math.floor(Math.max(0, last) / pageSize) + 1) * pageSize)
  const list = useRef<HTMLUListElement>(null)
  useEffect(() => {
    list.current?.children[last]?.querySelector('a')?.focus()
  }, [])
  /** The entry whose checkbox was clicked last. A click with Shift changes all entries from there. */
  const anchor = useRef<string>(undefined)
  const toggle = (entry: DirectoryEntry, index: number, { shiftKey }: MouseEvent): void => {
    const found = shiftKey ? entries.findIndex(({ name }) => name === anchor.current) : -1
    const from = found < 0 ? index : found
    selection.set(entries.slice(Math.min(from, index), Math.max(from, index) + 1), !selection.has(entry))
    anchor.current = entry.name
  }
  if (entries.length === 0) return null
  return (
    <>
      <ul class={style} aria-label={label} ref={list}>
        {entries.slice(0, shown).map((entry, index) => (
          <li key={entry.name}>
            <label class="entry-check">
              <input
                type="checkbox"
                aria-label={`Select ${entry.name}`}
                checked={selection.has(entry)}
                onClick={(event) => toggle(entry, index, event)}
              />
            </label>
            <a href={hrefOf(entry.name)} title={entry.name}>{children(entry)}</a>
            {entryAction !== undefined && <span class="entry-actions">{entryAction(entry.name)}</span>}
          </li>
        ))}
      </ul>
      {shown < entries.length && (
        <Button class="show-more" onClick={() => setShown(shown + pageSize)}>
          Show more ({formatCount(entries.length - shown)} left)
        </Button>
      )}
    </>
  )
}

function EntryDate ({ entry: { mtime } }: { readonly entry: DirectoryEntry }): JSX.Element | null {
  // The stored time can be any number.
  const date = new Date((mtime ?? Number.NaN) * 1000)
  if (Number.isNaN(date.getTime())) return null
  return (
    <time class="entry-date num" dateTime={date.toISOString()} title={date.toLocaleString()}>{formatDate(date)}</time>
  )
}

export interface FolderProps extends FolderBarProps, Pick<PagedProps, 'lastOpened' | 'hrefOf' | 'entryAction'> {
  /** Lists more entries of a truncated folder. */
  readonly onListAll: () => void
}

export function FolderContent (props: FolderProps): JSX.Element {
  const { client, folder: { entries, isTruncated }, onListAll } = props
  const { images = [], others = [] } = useMemo(
    () => Object.groupBy(entries, (entry) => isImage(entry) ? 'images' : 'others'),
    [entries]
  )
  if (entries.length === 0) return <p class="muted">This folder is empty.</p>
  return (
    <>
      {isTruncated && (
        <Notice>
          <div class="content-bar">
            <p>
              This large folder is listed in part. Sorting and selecting cover {formatCount(entries.length)} entries.
            </p>
            {entries.length < maxEntries
              ? <Button onClick={onListAll}>List all entries</Button>
              : (
                <p>
                  Use <code>pinswarm get</code> for the whole folder.
                </p>
              )}
          </div>
        </Notice>
      )}
      <FolderBar {...props} />
      <Paged {...props} label="Folder" class="folder entries" entries={others}>
        {(entry) => {
          const size = sizeOf(entry)
          return (
            <>
              <Icon name={entry.type === 'directory' ? 'folder' : 'file'} />
              <span class="entry-name" dir="auto">{entry.name}</span>
              <EntryDate entry={entry} />
              <span class="entry-size num">{size !== undefined && formatBytes(size)}</span>
            </>
          )
        }}
      </Paged>
      <Paged {...props} label="Images" class="image-grid" entries={images}>
        {(entry) => (
          <>
            <Thumbnail client={client} entry={entry} />
            <span class="entry-name" dir="auto">{entry.name}</span>
            <EntryDate entry={entry} />
          </>
        )}
      </Paged>
    </>
  )
}
