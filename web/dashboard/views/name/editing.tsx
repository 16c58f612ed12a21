/** The controls that change the content of a name. */
import type { JSX } from 'preact'
import type { Path } from '../../content/location.ts'
import type { Folder } from '../../content/read.ts'
import { keyringOf } from '../../encryption/keyring.ts'
import { nameTitle } from '../../format.ts'
import { ActionButton } from '../../ui/action-button.tsx'
import { Button, toastError } from '../../ui/index.ts'
import type { UploadItem } from '../../uploads/uploads.ts'
import { useDropTarget } from '../add/drop.tsx'
import { unwrapped } from '../add/items.ts'
import { PickButton } from '../add/pick-button.tsx'
import { publishUpload } from '../name-uploads.ts'
import type { ContentEditor } from '../pin/content.tsx'
import { addItems, type NameProps, removeEntries } from './actions.ts'
import { showFileHistory } from './file-history.tsx'
import { moveEntries, newFolder } from './path-dialog.tsx'

const reportFailure = (error: unknown): void => toastError('Could not add', error)

/** Adds the files that are dropped on the page to a folder. Without the key, the upload is refused with the reason. */
function useFolderDrops (
  props: NameProps,
  path: Path,
  folder: Folder | undefined
): (items: readonly UploadItem[]) => void {
  const onItems = (items: readonly UploadItem[]): void =>
    void (folder && addItems(props, path, folder, items).catch(reportFailure))
  useDropTarget(folder && { title: path.at(-1) ?? nameTitle(props.session, props.state.name), onItems })
  return onItems
}

function FolderButtons (
  { path, folder, ...props }: NameProps & { readonly path: Path, readonly folder: Folder }
): JSX.Element {
  const onItems = useFolderDrops(props, path, folder)
  return (
    <>
      {keyringOf(props.session).canUpload(props.state) && (
        <>
          <PickButton kind="files" onItems={onItems}>Add files</PickButton>
          <PickButton kind="folder" onItems={onItems}>Add a folder</PickButton>
        </>
      )}
      <Button icon="add" blocked={props.blocked} onClick={() => void newFolder(props, path)}>New folder</Button>
    </>
  )
}

/** The button for a name whose content is one file. */
function ReplaceButton ({ session, state }: NameProps): JSX.Element | null {
  const onItems = ([item, other]: readonly UploadItem[]): void => {
    if (other !== undefined) reportFailure('this name holds one file. Drop only its new version')
    else if (item !== undefined) publishUpload(session, state.name, unwrapped(item)).catch(reportFailure)
  }
  useDropTarget({ title: nameTitle(session, state.name), onItems })
  return keyringOf(session).canUpload(state)
    ? <PickButton kind="file" onItems={onItems}>Upload a new version</PickButton>
    : null
}

const HistoryButton = ({ path, ...props }: NameProps & { readonly path: Path }): JSX.Element => (
  <Button icon="recover" onClick={() => void showFileHistory(props, path)}>History…</Button>
)

const removing = (props: NameProps, parent: Path, names: readonly string[]) =>
  ({
    icon: 'trash',
    verb: 'remove',
    blocked: props.blocked,
    run: async () => await removeEntries(props, parent, names)
  }) as const

const moving = (props: NameProps, parent: Path, names: readonly string[], isOpen = false) =>
  ({ icon: 'edit', blocked: props.blocked, onClick: () => void moveEntries(props, parent, names, isOpen) }) as const

function FileButtons (
  { path, folder, ...props }: NameProps & { readonly path: Path, readonly folder: Folder | undefined }
): JSX.Element {
  const [parent, names] = [path.slice(0, -1), path.slice(-1)]
  useFolderDrops(props, parent, folder)
  return (
    <>
      <HistoryButton {...props} path={path} />
      <Button {...moving(props, parent, names, true)}>Rename or move…</Button>
      <ActionButton {...removing(props, parent, names)}>Remove this file</ActionButton>
    </>
  )
}

/** Returns the controls for content that cannot be changed, such as an old version. */
export const viewerOf = (props: NameProps, path: Path): ContentEditor => ({
  itemActions: ({ content }) =>
    content.kind !== 'directory' && path.length > 0 ? <HistoryButton {...props} path={path} /> : <></>
})

export const editorOf = (props: NameProps, path: Path): ContentEditor => ({
  itemActions: ({ content, parent }) =>
    content.kind === 'directory'
      ? <FolderButtons {...props} path={path} folder={content} />
      : path.length === 0
      ? <ReplaceButton {...props} />
      : <FileButtons {...props} path={path} folder={parent} />,
  entryAction: (entry) => (
    <>
      <Button {...moving(props, path, [entry])} tone="quiet" label={`Rename or move ${entry}`} />
      <ActionButton {...removing(props, path, [entry])} tone="quiet" label={`Remove ${entry}`} />
    </>
  ),
  selectionActions: (names) => (
    <>
      <Button {...moving(props, path, names)} icon="move">Move…</Button>
      <ActionButton {...removing(props, path, names)}>Remove…</ActionButton>
    </>
  )
})
