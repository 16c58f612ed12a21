/** The dialogs that create a folder in a name, and that rename or move its entries. */
import type { JSX } from 'preact'
import { useMemo, useState } from 'preact/hooks'
import { bytesOfName } from '../../../../src/base/encoding/file-names.ts'
import { maxNameBytes } from '../../../../src/content/versions/merge/copy-name.ts'
import type { NameVersion } from '../../../../src/content/versions/names.ts'
import { hrefOfName, itemFinder, type Path } from '../../content/location.ts'
import { keyringOf } from '../../encryption/keyring.ts'
import { listText, nameTitle } from '../../format.ts'
import { publishChange, warningsOf } from '../../name-changes.ts'
import { openDialog } from '../../ui/dialog.tsx'
import { Button, Dialog, Failure, Field, Loading, Notice, toast, useLoaded, valueOf } from '../../ui/index.ts'
import { type NameProps, storedPathOf, thenShow, titleOfEntries } from './actions.ts'

/** Returns the reason why a typed name is refused in any folder. */
function spellingProblem (name: string): string | undefined {
  if (/^\.\.?$|\//.test(name)) return 'A name cannot contain a slash, or be “.” or “..”.'
  if (name !== name.trim()) return 'A name cannot start or end with a space.'
  if (bytesOfName(name).length > maxNameBytes) {
    return `A name can be at most ${maxNameBytes} bytes long, or it cannot be saved to a disk.`
  }
  return undefined
}

/** Returns the reason why a new entry cannot have this name in a folder that has the normalized names `taken`. */
function problemOf (name: string, taken: ReadonlySet<string>, { shared, hidden }: NameVersion): string | undefined {
  if (shared && name.startsWith('.') && !hidden.includes(name)) {
    return 'In shared content, a name cannot start with a dot.'
  }
  return taken.has(name.normalize()) ? `This folder already has “${name}”.` : undefined
}

interface PickerProps {
  readonly rootName: string
  readonly path: Path
  /** The names of the folders in `path` that can be chosen. Undefined while they are loading. */
  readonly subfolders: readonly string[] | undefined
  readonly onChange: (path: Path) => void
}

/** Shows the chosen folder, with buttons that lead to its parent and to its subfolders. */
function FolderPicker ({ rootName, path, subfolders, onChange }: PickerProps): JSX.Element {
  return (
    <div class="folder-picker" role="group" aria-label="Destination">
      <div>
        <Button
          icon="up"
          label="Parent folder"
          disabled={path.length === 0}
          onClick={() => onChange(path.slice(0, -1))}
        />
        <p aria-live="polite">
          In the folder <strong dir="auto">{[rootName, ...path].join(' / ')}</strong>
        </p>
      </div>
      {subfolders === undefined ? <Loading /> : subfolders.length > 0 && (
        <ul>
          {subfolders.map((name) => (
            <li key={name}>
              <Button tone="quiet" icon="folder" onClick={() => onChange([...path, name])}>{name}</Button>
            </li>
          ))}
        </ul>
      )}
    </div>
  )
}

interface PathDialogProps extends NameProps {
  readonly title: string
  /** The folder that is chosen at first. */
  readonly parent: Path
  /** The names of the entries of `parent` to move. A single one can also be renamed. Empty for a new folder. */
  readonly entries: readonly string[]
  /** Receives the chosen folder, and the names that the entries have there. */
  readonly save: (folder: Path, names: readonly string[]) => Promise<void>
  readonly onClose: () => void
}

function PathDialog ({ session, state, title, parent, entries, save, onClose }: PathDialogProps): JSX.Element {
  const { current } = state
  const [name, setName] = useState(entries[0] ?? '')
  const [path, setPath] = useState(parent)
  const [failure, setFailure] = useState<unknown>()
  const [busy, setBusy] = useState(false)
  const find = useMemo(() => itemFinder(keyringOf(session).keys.readerOf(current), current.content), [
    session,
    current.content
  ])
  const [loaded] = useLoaded(session, path.join('/'), async (signal) => (await find(path, { signal })).content)
  const content = valueOf(loaded)
  const folder = content?.kind === 'directory' ? content : undefined
  const staysInFolder = path.join('/') === parent.join('/')
  const isSeveral = entries.length > 1
  const names = isSeveral ? entries : [name]
  const own = useMemo(() => new Set(entries), [entries])
  const isOwn = (each: string): boolean => staysInFolder && own.has(each)
  const taken = useMemo(
    () => new Set(folder?.entries.flatMap((each) => isOwn(each.name) ? [] : each.name.normalize())),
    [folder]
  )
  const isUnchanged = names.every(isOwn)
  const problem = isUnchanged
    ? undefined
    : names.map((each) => (own.has(each) ? undefined : spellingProblem(each)) ?? problemOf(each, taken, current)).find(
      Boolean
    )
  const isReady = folder !== undefined && (isSeveral || name.trim() !== '') && !isUnchanged && problem === undefined
  const warnings = warningsOf(state, 'edit')
  const submit = (event: Event): void => {
    event.preventDefault()
    if (busy || !isReady) return
    setBusy(true)
    save(path, names).then(onClose, setFailure).finally(() => setBusy(false))
  }
  return (
    <Dialog title={title} onClose={onClose}>
      <form class="form" onSubmit={submit}>
        {!isSeveral && <Field label="Name" value={name} onInput={setName} error={problem} autofocus />}
        {isSeveral && <p>This moves {listText(entries)}.</p>}
        {loaded.kind === 'failed' && <Failure what="Could not list the folder" error={loaded.error} />}
        {entries.length > 0 && (
          <FolderPicker
            rootName={nameTitle(session, state.name)}
            path={path}
            subfolders={loaded.kind === 'loading'
              ? undefined
              : folder?.entries.flatMap((each) => each.type === 'directory' && !isOwn(each.name) ? each.name : [])
                ?? []}
            onChange={setPath}
          />
        )}
        {isSeveral && problem !== undefined && <Notice tone="error">{problem}</Notice>}
        {warnings.length > 0 && <Notice tone="warning">{warnings.join(' ')}</Notice>}
        {failure !== undefined && <Failure what="Could not save" error={failure} />}
        <div class="dialog-actions">
          <Button onClick={onClose}>Cancel</Button>
          <Button tone="primary" type="submit" busy={busy} disabled={!isReady}>
            {entries.length === 0 ? 'Create' : staysInFolder && !isSeveral ? 'Rename' : 'Move here'}
          </Button>
        </div>
      </form>
    </Dialog>
  )
}

/** Asks for a name, and creates an empty folder with it in `parent`. */
export async function newFolder (props: NameProps, parent: Path): Promise<void> {
  const { session, state } = props
  const save = async (folder: Path, names: readonly string[]): Promise<void> => {
    const source = { kind: 'edit', entries: [{ kind: 'directory', path: [...folder, ...names].join('/') }] } as const
    await publishChange(session, { name: state.name, seen: state, source })
  }
  await openDialog((end) => (
    <PathDialog {...props} title="New folder" parent={parent} entries={[]} save={save} onClose={() => end()} />
  ))
}

/**
 * Asks where entries of `parent` should go, and moves them in one version. If the entry `isOpen`, the page follows it.
 */
export async function moveEntries (
  props: NameProps,
  parent: Path,
  entries: readonly string[],
  isOpen: boolean
): Promise<void> {
  const { session, state } = props
  const title = titleOfEntries(entries)
  const save = async (folder: Path, names: readonly string[]): Promise<void> => {
    const move = entries.map((entry, at) => ({
      from: [...parent, entry].join('/'),
      to: [...folder, names[at]].join('/')
    }))
    const moving = publishChange(session, {
      name: state.name,
      seen: state,
      source: { kind: 'edit', entries: [], move }
    })
    await (isOpen ? thenShow(hrefOfName(state.name, storedPathOf(props, [...folder, ...names])), moving) : moving)
    toast({
      text: entries.length === 1
        ? `${title} is now “${[...folder, ...names].join('/')}”`
        : `Moved ${title} to “${folder.at(-1) ?? nameTitle(session, state.name)}”`
    })
  }
  await openDialog((end) => (
    <PathDialog
      {...props}
      title={`${entries.length === 1 ? 'Rename or move' : 'Move'} ${title}`}
      parent={parent}
      entries={entries}
      save={save}
      onClose={() => end()}
    />
  ))
}
