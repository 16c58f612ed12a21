/** The dialog that creates an editable folder, which is an unshared name whose content is an empty folder. */
import type { JSX } from 'preact'
import { useState } from 'preact/hooks'
import { newRequestId } from '../../../../src/api/client/requests/request-id.ts'
import { parseName } from '../../../../src/content/versions/syntax.ts'
import { hrefOfName } from '../../content/location.ts'
import { publishChange } from '../../name-changes.ts'
import { getName } from '../../session/get-name.ts'
import type { Session } from '../../session/session.ts'
import { Button, Dialog, Failure, Field } from '../../ui/index.ts'

export function NewFolderDialog (
  { session, onClose }: { readonly session: Session, readonly onClose: () => void }
): JSX.Element {
  const [text, setText] = useState('')
  const [taken, setTaken] = useState<string>()
  const [failure, setFailure] = useState<unknown>()
  const [busy, setBusy] = useState(false)
  const create = async (): Promise<void> => {
    const name = parseName(text.trim())
    if (await getName(session, name) !== undefined) return setTaken(text)
    const source = { kind: 'folder', entries: [] } as const
    await publishChange(session, { name, seen: undefined, source }, { request: newRequestId() })
    location.hash = hrefOfName(name)
  }
  const submit = (event: Event): void => {
    event.preventDefault()
    setBusy(true)
    setFailure(undefined)
    create().catch(setFailure).finally(() => setBusy(false))
  }
  return (
    <Dialog title="New folder" onClose={onClose}>
      <form class="form" onSubmit={submit}>
        <Field
          label="Name"
          value={text}
          onInput={setText}
          hint="You can add, move and remove its files later, and earlier versions are kept. Every member can read it."
          error={taken === text ? `“${text.trim()}” already exists. Choose another name.` : undefined}
          autofocus
        />
        {failure !== undefined && <Failure what="Could not create the folder" error={failure} />}
        <div class="dialog-actions">
          <Button onClick={onClose}>Cancel</Button>
          <Button tone="primary" type="submit" busy={busy} disabled={text.trim() === ''}>Create</Button>
        </div>
      </form>
    </Dialog>
  )
}
