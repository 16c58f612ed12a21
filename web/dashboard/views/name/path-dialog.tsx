/** The dialogs that create a folder in a name, and that rename or move one of its entries. */
import type { JSX } from 'preact'
import { useMemo, useState } from 'preact/hooks'
import type { NameVersion } from '../../../../src/content/versions/names.ts'
import { hrefOfName, itemFinder, type Path } from '../../content/location.ts'
import type { Folder } from '../../content/read.ts'
import { publishChange, warningsOf } from '../../name-changes.ts'
import { openDialog } from '../../ui/dialog.tsx'
import { Button, Dialog, Failure, Field, Loading, Notice, toast, useLoaded, valueOf } from '../../ui/index.ts'
import { type NameProps, thenShow } from './actions.ts'

/** Returns the reason why a new entry of `folder` cannot have this name, if there is one. */
function problemOf (name: string, folder: Folder | undefined, { shared, hidden }: NameVersion): string | undefined {
  if (/^\.\.?$|\//.test(name)) return 'A name cannot contain a slash, or be “.” or “..”.'
  if (shared && name.startsWith('.') && !hidden.includes(name)) {
    return 'In shared content, a name cannot start with a dot.'
  }
  const isTaken = folder?.entries.some((entry) => entry.name === name) === true
  return isTaken ? `This folder already has “${name}”.` : undefined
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
  /** The name of the entry of `parent` to rename or move. Omitted for a new folder. */
  readonly entry?: string
  readonly save: (path: Path) => Promise<void>
  readonly onClose: () => void
}

function PathDialog ({ session, state, title, parent, entry, save, onClose }: PathDialogProps): JSX.Element {
  const { current } = state
  const [name, setName] = useState(entry ?? '')
  const [path, setPath] = useState(parent)
  const [failure, setFailure] = useState<unknown>()
  const [busy, setBusy] = useState(false)
  const find = useMemo(() => itemFinder(session.client, current.content), [session, current.content])
  const [loaded] = useLoaded(session, path.join('/'), async (signal) => (await find(path, { signal })).content)
  const content = valueOf(loaded)
  const folder = content?.kind === 'directory' ? content : undefined
  const staysInFolder = path.join('/') === parent.join('/')
  const isOwn = (each: string): boolean => staysInFolder && each === entry
  const problem = isOwn(name) ? undefined : problemOf(name, folder, current)
  const isReady = folder !== undefined && name.trim() !== '' && !isOwn(name) && problem === undefined
  const warnings = warningsOf(state)
  const submit = (event: Event): void => {
    event.preventDefault()
    if (busy || !isReady) return
    setBusy(true)
    save([...path, name]).then(onClose, setFailure).finally(() => setBusy(false))
  }
  return (
    <Dialog title={title} onClose={onClose}>
      <form class="form" onSubmit={submit}>
        <Field label="Name" value={name} onInput={setName} error={problem} autofocus />
        {loaded.kind === 'failed' && <Failure what="Could not list the folder" error={loaded.error} />}
        {entry !== undefined && (
          <FolderPicker
            rootName={state.name}
            path={path}
            subfolders={loaded.kind === 'loading'
              ? undefined
              : folder?.entries.flatMap((each) => each.type === 'directory' && !isOwn(each.name) ? each.name : [])
                ?? []}
            onChange={setPath}
          />
        )}
        {warnings.length > 0 && <Notice tone="warning">{warnings.join(' ')}</Notice>}
        {failure !== undefined && <Failure what="Could not save" error={failure} />}
        <div class="dialog-actions">
          <Button onClick={onClose}>Cancel</Button>
          <Button tone="primary" type="submit" busy={busy} disabled={!isReady}>
            {entry === undefined ? 'Create' : staysInFolder ? 'Rename' : 'Move here'}
          </Button>
        </div>
      </form>
    </Dialog>
  )
}

/** Asks for a name, and creates an empty folder with it in `parent`. */
export async function newFolder (props: NameProps, parent: Path): Promise<void> {
  const { session, state } = props
  const save = async (path: Path): Promise<void> => {
    const source = { kind: 'edit', entries: [{ kind: 'directory', path: path.join('/') }] } as const
    await publishChange(session, { name: state.name, seen: state, source })
  }
  await openDialog((end) => (
    <PathDialog {...props} title="New folder" parent={parent} save={save} onClose={() => end()} />
  ))
}

/** Asks for the new name and folder of an entry, and moves it. If the entry `isOpen`, the page follows it. */
export async function movePath (props: NameProps, from: Path, isOpen: boolean): Promise<void> {
  const { session, state } = props
  const entry = from.at(-1) ?? ''
  const save = async (to: Path): Promise<void> => {
    const source = { kind: 'edit', entries: [], move: [{ from: from.join('/'), to: to.join('/') }] } as const
    const moving = publishChange(session, { name: state.name, seen: state, source })
    await (isOpen ? thenShow(hrefOfName(state.name, to), moving) : moving)
    toast({ text: `“${entry}” is now “${to.join('/')}”` })
  }
  await openDialog((end) => (
    <PathDialog
      {...props}
      title={`Rename or move “${entry}”`}
      parent={from.slice(0, -1)}
      entry={entry}
      save={save}
      onClose={() => end()}
    />
  ))
}
