/** Shows a pin's content at a path: a folder to browse, or a file with next and previous. */
import type { JSX } from 'preact'
import { useEffect, useLayoutEffect, useMemo, useRef, useState } from 'preact/hooks'
import type { Pin } from '../../../../src/model/pin/pin.ts'
import type { Item, Path } from '../../content/location.ts'
import { itemFinder } from '../../content/location.ts'
import { orderNamed, sorted } from '../../content/order.ts'
import { firstEntries, maxEntries, type Reader } from '../../content/read.ts'
import type { Copies } from '../../copies.ts'
import { rememberedOrder, rememberOrder } from '../../session/saved-settings.ts'
import type { ContentLinks, Session } from '../../session/session.ts'
import type { Loaded } from '../../ui/hooks.ts'
import { useLoaded, valueOf } from '../../ui/hooks.ts'
import { Empty, ErrorState, formatCount, Loading } from '../../ui/index.ts'
import { DeniedNotice } from './denied-notice.tsx'
import type { Statuses } from './details.ts'
import { useCopies } from './holders.tsx'
import { ItemContent } from './item.tsx'
import { Crumbs, type HrefOf, Stepper } from './navigation.tsx'
import { useSelection } from './selection.ts'

/** Time in ms to wait for the content before showing an explanation of the delay. */
const hintDelay = 5_000

/** Explains why the content is not arriving and what the user can do. */
function missingText ({ state, copies, tabs, unreachable }: Copies): readonly [title: string, text: string] {
  if (copies + tabs > 0 || state === 'unknown') {
    return ['The content is loading slowly', 'The machines that have it are busy or hard to reach.']
  }
  return unreachable > 0
    ? ['The machines that store this content are unreachable', 'Restart one of them, or add the file again.']
    : ['No machine has this content', 'Add the file again from a device that has it.']
}

/** The pin that holds the content, and its status on each machine. */
interface Held {
  readonly pin: Pin
  readonly statuses: Loaded<Statuses>
}

/**
 * Shows a waiting message while the content is being fetched. The fetch never ends with "not found"; it continues until
 * a peer provides the content.
 */
function Searching ({ session, pin, statuses }: Held & { readonly session: Session }): JSX.Element {
  const copies = useCopies(session, pin, statuses)
  const [isLate, setIsLate] = useState(false)
  useEffect(() => {
    const timer = setTimeout(() => {
      setIsLate(true)
    }, hintDelay)
    return () => {
      clearTimeout(timer)
    }
  }, [])
  if (!isLate || copies === undefined) return <Loading text="Looking for the content…" />
  const [title, text] = missingText(copies)
  return <Empty icon="search" title={title}>{text} The content will appear once a machine provides it.</Empty>
}

/** How often the links of the open item are renewed, in ms. They expire after an hour. */
const renewalInterval = 20 * 60_000

/** Provides the controls that change the content. */
export interface ContentEditor {
  /** Returns the buttons for the open file or folder. */
  readonly itemActions: (item: Item) => JSX.Element
  /** Returns the buttons beside an entry of the open folder. */
  readonly entryAction?: (name: string) => JSX.Element
  /** Returns the buttons for the selected entries of the open folder. */
  readonly selectionActions?: (names: readonly string[]) => JSX.Element
}

/** What the buttons of the page refer to. */
export interface Focus {
  readonly isFile: boolean
  /** The names of the selected entries of the open folder. */
  readonly selected: readonly string[]
}

export const noFocus: Focus = { isFile: false, selected: [] }

interface PinContentProps {
  readonly session: Session
  /** Undefined while it loads, and for a customer. */
  readonly held: Held | undefined
  readonly onFocus: (focus: Focus) => void
  /** The CID of the content. For a version of a name, it differs from the CID of the pin. */
  readonly root: string
  readonly rootName: string
  readonly reader: Reader
  /** The path of the open item, with the names that `reader` lists. */
  readonly path: Path
  readonly hrefOf: HrefOf
  readonly editor?: ContentEditor | undefined
  /** A note below an open folder. */
  readonly folderNote?: string | undefined
}

export function PinContent (
  { session, held, root, rootName, reader, path, hrefOf, editor, folderNote, onFocus }: PinContentProps
): JSX.Element {
  const [limit, setLimit] = useState(firstEntries)
  const [order, setOrder] = useState(() => orderNamed(rememberedOrder()))
  useEffect(() => rememberOrder(order), [order])
  const key = [limit, root, ...path].join('/')
  const [listed, setListed] = useState({ key, count: 0 })
  const find = useMemo(() => itemFinder(reader, root), [reader, root, limit])
  // Without links, the content is read through `reader`. A link to encrypted content would deliver the ciphertext, and
  // a peer of an earlier release has no tickets.
  const linksAt = async (cid: string, at: Path, signal: AbortSignal): Promise<ContentLinks | undefined> =>
    reader.encryption === undefined
      ? await session.contentLinks?.({ cid, path: [root, ...at] }, signal).catch(() => undefined)
      : undefined
  const [loaded, reload] = useLoaded(
    session,
    key,
    async (signal): Promise<readonly [Item, ContentLinks | undefined]> => {
      const item = await find(path, { signal, limit, onListed: (count) => setListed({ key, count }) })
      return [item, await linksAt(item.cid, path, signal)]
    }
  )
  useEffect(() => {
    const timer = setInterval(reload, renewalInterval)
    return () => clearInterval(timer)
  }, [reload])
  const name = path.at(-1)
  // The item that was shown last. While the next one loads, it keeps the stepper in place, and with it the focus.
  const last = useRef<{ readonly item: Item, readonly path: readonly string[] }>(undefined)
  const cameFrom = useMemo(() => last.current?.path[path.length], [key])
  const [item, links] = valueOf(loaded) ?? []
  if (item !== undefined) last.current = { item, path }
  const folderPath = path.slice(0, -1)
  const parent = last.current?.path.slice(0, -1).join('/') === folderPath.join('/')
    ? last.current.item.parent
    : undefined
  const folder = useMemo(() => parent && sorted(parent, order), [parent, order])
  const open = useMemo(
    () => item?.content.kind === 'directory' ? sorted(item.content, order) : undefined,
    [item?.content, order]
  )
  const selection = useSelection(path, open)
  const isFile = last.current !== undefined && last.current.item.content.kind !== 'directory'
  useLayoutEffect(() => onFocus({ isFile, selected: selection.entries.map((entry) => entry.name) }), [
    isFile,
    selection.entries
  ])
  return (
    <section class={isFile ? 'panel content of-file' : 'panel content'} aria-label="Content">
      {name !== undefined && (
        <div class="content-bar">
          <Crumbs hrefOf={hrefOf} rootName={rootName} path={path} />
          {folder !== undefined && <Stepper hrefOf={hrefOf} folderPath={folderPath} folder={folder} name={name} />}
        </div>
      )}
      {loaded.kind === 'loading' && (listed.key === key && listed.count > 0
        ? <Loading text={`Listing the folder… ${formatCount(listed.count)} entries`} />
        : held === undefined
        ? <Loading />
        : <Searching key={key} session={session} {...held} />)}
      {item !== undefined && <DeniedNotice session={session} item={item} title={name ?? rootName} />}
      {loaded.kind === 'failed' && (
        <ErrorState title="Could not load the content" error={loaded.error} onRetry={reload} />
      )}
      {item !== undefined && (
        <ItemContent
          key={key}
          client={reader}
          item={{ ...item, content: open ?? item.content }}
          links={links}
          linksOf={async (entry, signal) => await linksAt(entry.cid, [...path, entry.name], signal)}
          title={name ?? rootName}
          lastOpened={cameFrom}
          hrefOf={(entry) => hrefOf([...path, entry])}
          actions={editor?.itemActions(item)}
          entryAction={editor?.entryAction}
          order={order}
          onOrder={setOrder}
          selection={selection}
          selectionActions={editor?.selectionActions}
          onListAll={() => setLimit(maxEntries)}
        />
      )}
      {open !== undefined && folderNote !== undefined && <p class="field-note">{folderNote}</p>}
    </section>
  )
}
