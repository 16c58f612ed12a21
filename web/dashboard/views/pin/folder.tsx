/** Shows a folder: its images as a grid of thumbnails, and its other entries as a list. */
import type { JSX } from 'preact'
import { useEffect, useMemo, useRef, useState } from 'preact/hooks'
import type { ClusterClient, DirectoryEntry } from '../../../../src/api/client.ts'
import { isImageName } from '../../content/media.ts'
import type { Folder } from '../../content/read.ts'
import { maxEntries } from '../../content/read.ts'
import { cachedThumbnail, maxThumbnailSource, thumbnailOf } from '../../content/thumbnails.ts'
import { Button, formatBytes, formatCount, Icon, plural } from '../../ui/index.ts'

/** The number of images or rows that are shown at first, and added by "Show more". */
const pageSize = 120

const isImage = ({ type, name }: DirectoryEntry): boolean =>
  type !== 'directory' && type !== 'symlink' && isImageName(name)

/** Returns the entries that next and previous step through from `name`: the images, or else the other files. */
export function siblingsOf ({ entries }: Folder, name: string): readonly DirectoryEntry[] {
  const amongImages = entries.some((entry) => entry.name === name && isImage(entry))
  return entries.filter((entry) => entry.type !== 'directory' && isImage(entry) === amongImages)
}

const watched = new WeakMap<Element, (isVisible: boolean) => void>()
/** Shared by all thumbnails, so that they are reported, and therefore loaded, in the order of the grid. */
const observer = new IntersectionObserver((changes) => {
  for (const { target, isIntersecting } of changes) watched.get(target)?.(isIntersecting)
})

function watchVisibility (element: Element, onChange: (isVisible: boolean) => void): () => void {
  watched.set(element, onChange)
  observer.observe(element)
  return () => {
    observer.unobserve(element)
    watched.delete(element)
  }
}

/** Loads its image while it is on screen, and cancels the download if it is scrolled away first. */
function Thumbnail (
  { client, entry: { cid, size } }: { readonly client: ClusterClient, readonly entry: DirectoryEntry }
): JSX.Element {
  const [url, setUrl] = useState(() => cachedThumbnail(cid))
  const frame = useRef<HTMLSpanElement>(null)
  useEffect(() => {
    if (url !== undefined || size > maxThumbnailSource || frame.current === null) return undefined
    let abort: AbortController | undefined
    const unwatch = watchVisibility(frame.current, (isVisible) => {
      abort?.abort()
      if (!isVisible) return
      abort = new AbortController()
      // The icon stays if the image is unavailable or cannot be decoded. Opening the image shows the reason.
      thumbnailOf(client, cid, abort.signal).then(setUrl, () => {})
    })
    return () => {
      unwatch()
      abort?.abort()
    }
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
  readonly children: (entry: DirectoryEntry) => JSX.Element
}

/** A list of links that grows on request. It returns the focus to the entry that the user came back from. */
function Paged (
  { label, class: style, entries, lastOpened, hrefOf, entryAction, children }: PagedProps
): JSX.Element | null {
  const last = entries.findIndex(({ name }) => name === lastOpened)
  const [shown, setShown] = useState((Math.floor(Math.max(0, last) / pageSize) + 1) * pageSize)
  const list = useRef<HTMLUListElement>(null)
  useEffect(() => {
    list.current?.children[last]?.querySelector('a')?.focus()
  }, [])
  if (entries.length === 0) return null
  return (
    <>
      <ul class={style} aria-label={label} ref={list}>
        {entries.slice(0, shown).map((entry) => (
          <li key={entry.name}>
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

export interface FolderProps extends Pick<PagedProps, 'lastOpened' | 'hrefOf' | 'entryAction'> {
  readonly client: ClusterClient
  readonly folder: Folder
}

export function FolderContent ({ client, folder: { entries, isTruncated }, ...links }: FolderProps): JSX.Element {
  const { images = [], others = [] } = useMemo(
    () => Object.groupBy(entries, (entry) => isImage(entry) ? 'images' : 'others'),
    [entries]
  )
  if (entries.length === 0) return <p class="muted">This folder is empty.</p>
  return (
    <>
      <Paged label="Folder" class="folder" entries={others} {...links}>
        {({ name, type, size }) => (
          <>
            <Icon name={type === 'directory' ? 'folder' : 'file'} />
            <span class="entry-name" dir="auto">{name}</span>
            <span class="num">{type === 'directory' ? '' : formatBytes(size)}</span>
          </>
        )}
      </Paged>
      <Paged label="Images" class="image-grid" entries={images} {...links}>
        {(entry) => (
          <>
            <Thumbnail client={client} entry={entry} />
            <span class="entry-name" dir="auto">{entry.name}</span>
          </>
        )}
      </Paged>
      {isTruncated && (
        <p class="muted">
          Only {plural(maxEntries, 'entry', 'entries')} are listed. Use <code>pinswarm get</code> for the whole folder.
        </p>
      )}
    </>
  )
}
