/** Shows a pin's content: a browsable folder, or a file to preview and download. */
import type { JSX } from 'preact'
import { useEffect, useState } from 'preact/hooks'
import type { DirectoryEntry, RemoteNode } from '../../../../src/api/client.ts'
import type { Pin } from '../../../../src/pin/pin.ts'
import type { Tally } from '../../copies.ts'
import type { Session } from '../../session/session.ts'
import type { Loaded } from '../../ui/hooks.ts'
import { useLoaded, useMembers } from '../../ui/hooks.ts'
import { Button, Empty, ErrorState, formatBytes, Icon, Loading, Panel, plural } from '../../ui/index.ts'
import type { Statuses } from './details.ts'
import { FileContent } from './file.tsx'
import { tallyOfPin } from './holders.tsx'

const maxEntries = 2_000

export type Shown =
  | { readonly kind: 'directory', readonly entries: readonly DirectoryEntry[], readonly isTruncated: boolean }
  | { readonly kind: 'file', readonly size: number | undefined, readonly head: Uint8Array }
  | { readonly kind: 'symlink', readonly target: string }

async function entriesOf (entries: AsyncIterable<DirectoryEntry>): Promise<Shown> {
  const found: DirectoryEntry[] = []
  for await (const entry of entries) {
    if (found.length === maxEntries) return { kind: 'directory', entries: found, isTruncated: true }
    found.push(entry)
  }
  return { kind: 'directory', entries: found, isTruncated: false }
}

/** Reads only the first bytes of a file. */
async function headOf (content: AsyncIterable<Uint8Array>): Promise<Uint8Array> {
  for await (const chunk of content) if (chunk.length > 0) return chunk.slice(0, 4096)
  return new Uint8Array(0)
}

async function inspect (node: RemoteNode): Promise<Shown> {
  switch (node.kind) {
    case 'directory':
      return await entriesOf(node.entries)
    case 'symlink':
      return node
    case 'file':
      return {
        kind: 'file',
        size: node.size === undefined ? undefined : Number(node.size),
        head: await headOf(node.content)
      }
  }
}

function Folder (
  { entries, isTruncated, onOpen }: {
    readonly entries: readonly DirectoryEntry[],
    readonly isTruncated: boolean,
    readonly onOpen: (name: string) => void
  }
): JSX.Element {
  if (entries.length === 0) return <p class="muted">This folder is empty.</p>
  const sorted = entries.toSorted((a, b) =>
    Number(b.type === 'directory') - Number(a.type === 'directory') || a.name.localeCompare(b.name)
  )
  return (
    <>
      <ul class="folder" aria-label="Folder">
        {sorted.map(({ name, type, size }) => (
          <li key={name}>
            <button
              type="button"
              onClick={() => {
                onOpen(name)
              }}
            >
              <Icon name={type === 'directory' ? 'folder' : 'file'} />
              <span class="folder-name">{name}</span>
              <span class="num muted">{type === 'directory' ? '' : formatBytes(size)}</span>
            </button>
          </li>
        ))}
      </ul>
      {isTruncated && <p class="muted">Only the first {plural(maxEntries, 'entry', 'entries')} are shown.</p>}
    </>
  )
}

function Crumbs (
  { root, path, onPath }: {
    readonly root: string,
    readonly path: readonly string[],
    readonly onPath: (path: readonly string[]) => void
  }
): JSX.Element {
  return (
    <nav class="crumbs" aria-label="Path in the content">
      {[root, ...path].map((name, depth) =>
        depth === path.length
          ? <span key={depth} aria-current="page">{name}</span>
          : (
            <span key={depth}>
              <button
                type="button"
                onClick={() => {
                  onPath(path.slice(0, depth))
                }}
              >
                {name}
              </button>
              <span aria-hidden="true"> / </span>
            </span>
          )
      )}
    </nav>
  )
}

/** Time in ms to wait for the content before showing an explanation of the delay. */
const hintDelay = 5_000

/** Explains why the content is not arriving and what the user can do. */
export function missingText ({ durable, tabs, unreachable }: Tally): readonly [title: string, text: string] {
  if (durable + tabs > 0) return ['The content is loading slowly', 'The peers that have it are busy or hard to reach.']
  return unreachable > 0
    ? ['The peers that store this content are unreachable', 'Restart one of them, or add the file again.']
    : ['No cluster peer has this content', 'Add the file again from a device that has it.']
}

/**
 * Shows a waiting message while the content is being fetched. The fetch never ends with "not found"; it continues until
 * a peer provides the content.
 */
function Searching ({ tally }: { readonly tally: Tally | undefined }): JSX.Element {
  const [isLate, setIsLate] = useState(false)
  useEffect(() => {
    const timer = setTimeout(() => {
      setIsLate(true)
    }, hintDelay)
    return () => {
      clearTimeout(timer)
    }
  }, [])
  if (!isLate || tally === undefined) return <Loading text="Looking for the content…" />
  const [title, text] = missingText(tally)
  return <Empty icon="search" title={title}>{text} The content will appear once a peer provides it.</Empty>
}

interface PinContentProps {
  readonly session: Session
  readonly pin: Pin
  readonly statuses: Loaded<Statuses>
}

export function PinContent ({ session, pin, statuses }: PinContentProps): JSX.Element {
  const { name } = pin
  const cid = pin.cid.toString()
  const members = useMembers(session)
  const [path, setPath] = useState<readonly string[]>([])
  const [isOpen, setIsOpen] = useState(true)
  const target = [cid, ...path].join('/')
  const [shown, reload] = useLoaded(
    session,
    isOpen ? target : '',
    async (signal): Promise<Shown | undefined> =>
      isOpen ? await inspect(await session.client.get(target, { signal, timeout: 0 })) : undefined
  )
  const title = path.at(-1) ?? (name === '' ? cid.slice(-12) : name)
  return (
    <Panel
      title="Content"
      aside={
        <Button
          tone="quiet"
          icon={isOpen ? 'up' : 'down'}
          label={isOpen ? 'Hide the content' : 'Show the content'}
          onClick={() => {
            setIsOpen(!isOpen)
          }}
        />
      }
    >
      {isOpen && path.length > 0 && <Crumbs root={name === '' ? 'root' : name} path={path} onPath={setPath} />}
      {isOpen && shown.kind === 'loading' && (
        <Searching
          key={target}
          tally={statuses.kind === 'loaded' ? tallyOfPin(pin, statuses.value, members) : undefined}
        />
      )}
      {isOpen && shown.kind === 'failed' && (
        <ErrorState title="Could not load the content" error={shown.error} onRetry={reload} />
      )}
      {isOpen && shown.kind === 'loaded' && shown.value?.kind === 'directory' && (
        <Folder
          entries={shown.value.entries}
          isTruncated={shown.value.isTruncated}
          onOpen={(entry) => {
            setPath([...path, entry])
          }}
        />
      )}
      {isOpen && shown.kind === 'loaded' && shown.value?.kind === 'file' && (
        <FileContent
          key={target}
          session={session}
          target={target}
          title={title}
          size={shown.value.size}
          head={shown.value.head}
        />
      )}
      {isOpen && shown.kind === 'loaded' && shown.value?.kind === 'symlink' && (
        <p>
          Symbolic link to <span class="mono">{shown.value.target}</span>
        </p>
      )}
    </Panel>
  )
}
