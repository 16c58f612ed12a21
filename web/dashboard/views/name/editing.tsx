/** The controls that change the content of a name. */
import type { JSX } from 'preact'
import type { Path } from '../../content/location.ts'
import type { Folder } from '../../content/read.ts'
import { keyringOf } from '../../encryption/keyring.ts'
import { publishUpload } from '../../name-changes.ts'
import { Button, toastError } from '../../ui/index.ts'
import type { UploadItem } from '../../uploads/uploads.ts'
import { useDropTarget } from '../add/drop.tsx'
import { PickButton } from '../add/pick-button.tsx'
import type { ContentEditor } from '../pin/content.tsx'
import { ActionButton } from './action-button.tsx'
import { addItems, type NameProps, removeEntries } from './actions.ts'
import { moveEntries, newFolder } from './path-dialog.tsx'

const reportFailure = (error: unknown): void => toastError('Could not add', error)

function AddButtons (
  { path, folder, ...props }: NameProps & { readonly path: Path, readonly folder: Folder }
): JSX.Element {
  const onItems = (items: readonly UploadItem[]): void => void addItems(props, path, folder, items).catch(reportFailure)
  // Take drops even without the key. They would otherwise go to the Add view, which does not encrypt them.
  useDropTarget({ title: path.at(-1) ?? props.state.name, onItems })
  return (
    <>
      {keyringOf(props.session).canUpload(props.state) && (
        <>
          <PickButton kind="files" onItems={onItems}>Add files</PickButton>
          <PickButton kind="folder" onItems={onItems}>Add a folder</PickButton>
        </>
      )}
      <Button icon="add" onClick={() => void newFolder(props, path)}>New folder</Button>
    </>
  )
}

/** Refuses dropped files with the reason. They would otherwise go to the Add view, which does not encrypt them. */
function RefusedDrops ({ session, state }: NameProps): null {
  useDropTarget({ title: state.name, onItems: () => void keyringOf(session).nameCipherFor(state).catch(reportFailure) })
  return null
}

export function editorOf (props: NameProps, path: Path): ContentEditor {
  if (!keyringOf(props.session).canChangePaths(props.state)) return { itemActions: () => <RefusedDrops {...props} /> }
  const removing = (parent: Path, names: readonly string[]) =>
    ({ icon: 'trash', verb: 'remove', run: async () => await removeEntries(props, parent, names) }) as const
  const moving = (parent: Path, names: readonly string[]) =>
    ({ icon: 'edit', onClick: () => void moveEntries(props, parent, names, parent !== path) }) as const
  const open = [path.slice(0, -1), path.slice(-1)] as const
  const replace = ([item]: readonly UploadItem[]): void => {
    if (item !== undefined) publishUpload(props.session, props.state.name, item).catch(reportFailure)
  }
  return {
    itemActions: (content) =>
      content.kind === 'directory'
        ? <AddButtons {...props} path={path} folder={content} />
        : path.length === 0
        ? (
          <>
            {keyringOf(props.session).canUpload(props.state) && (
              <PickButton kind="file" onItems={replace}>Upload a new version</PickButton>
            )}
          </>
        )
        : (
          <>
            <Button {...moving(...open)}>Rename or move…</Button>
            <ActionButton {...removing(...open)}>Remove this file</ActionButton>
          </>
        ),
    entryAction: (entry) => (
      <>
        <Button {...moving(path, [entry])} tone="quiet" label={`Rename or move ${entry}`} />
        <ActionButton {...removing(path, [entry])} tone="quiet" label={`Remove ${entry}`} />
      </>
    ),
    selectionActions: (names) => (
      <>
        <Button {...moving(path, names)} icon="move">Move…</Button>
        <ActionButton {...removing(path, names)}>Remove…</ActionButton>
      </>
    )
  }
}
