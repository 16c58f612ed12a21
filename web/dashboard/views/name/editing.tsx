/** The controls that change the content of a name. */
import type { JSX } from 'preact'
import type { Path } from '../../content/location.ts'
import type { Folder } from '../../content/read.ts'
import { publishUpload } from '../../name-changes.ts'
import { Button, toastError } from '../../ui/index.ts'
import type { UploadItem } from '../../uploads/uploads.ts'
import { useDropTarget } from '../add/drop.tsx'
import { PickButton } from '../add/pick-button.tsx'
import type { ContentEditor } from '../pin/content.tsx'
import { ActionButton } from './action-button.tsx'
import { addItems, type NameProps, removePath } from './actions.ts'
import { movePath, newFolder } from './path-dialog.tsx'

const reportFailure = (error: unknown): void => toastError('Could not add', error)

function AddButtons (
  { path, folder, ...props }: NameProps & { readonly path: Path, readonly folder: Folder }
): JSX.Element {
  const onItems = (items: readonly UploadItem[]): void => void addItems(props, path, folder, items).catch(reportFailure)
  useDropTarget({ title: path.at(-1) ?? props.state.name, onItems })
  return (
    <>
      <PickButton kind="files" onItems={onItems}>Add files</PickButton>
      <PickButton kind="folder" onItems={onItems}>Add a folder</PickButton>
      <Button icon="add" onClick={() => void newFolder(props, path)}>New folder</Button>
    </>
  )
}

export function editorOf (props: NameProps, path: Path): ContentEditor {
  const removing = (target: Path) =>
    ({ icon: 'trash', verb: 'remove', run: async () => await removePath(props, target) }) as const
  const moving = (target: Path) =>
    ({ icon: 'edit', onClick: () => void movePath(props, target, target === path) }) as const
  const replace = ([item]: readonly UploadItem[]): void => {
    if (item !== undefined) publishUpload(props.session, props.state.name, item).catch(reportFailure)
  }
  return {
    itemActions: (content) =>
      content.kind === 'directory'
        ? <AddButtons {...props} path={path} folder={content} />
        : path.length === 0
        ? <PickButton kind="file" onItems={replace}>Upload a new version</PickButton>
        : (
          <>
            <Button {...moving(path)}>Rename or move…</Button>
            <ActionButton {...removing(path)}>Remove this file</ActionButton>
          </>
        ),
    entryAction: (entry) => (
      <>
        <Button {...moving([...path, entry])} tone="quiet" label={`Rename or move ${entry}`} />
        <ActionButton {...removing([...path, entry])} tone="quiet" label={`Remove ${entry}`} />
      </>
    )
  }
}
