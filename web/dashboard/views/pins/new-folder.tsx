/** The dialog that creates an editable folder, which is an unshared name whose content is an empty folder. */
import type { JSX } from 'preact'
import { useState } from 'preact/hooks'
import { toArray } from '../../../../src/base/async/to-array.ts'
import { parseName } from '../../../../src/content/versions/syntax.ts'
import { hrefOfName } from '../../content/location.ts'
import { publishChange } from '../../name-changes.ts'
import { fullName } from '../../session/account.ts'
import { getName } from '../../session/get-name.ts'
import { readersOf } from '../../session/permissions.ts'
import type { Session } from '../../session/session.ts'
import { Button, Checkbox, Dialog, Failure, Field } from '../../ui/index.ts'
import { requireKey } from '../key-dialog.tsx'

export function NewFolderDialog (
  { session, onClose }: { readonly session: Session, readonly onClose: () => void }
): JSX.Element {
  const [text, setText] = useState('')
  const [taken, setTaken] = useState<string>()
  const [failure, setFailure] = useState<unknown>()
  const [busy, setBusy] = useState(false)
  const isRequired = session.account?.state.requiresEncryption === true
  const [encrypts, setEncrypts] = useState(isRequired)
  const create = async (): Promise<void> => {
    const name = parseName(fullName(session, text.trim()))
    const pins = session.account === undefined ? await toArray(session.client.pins({ name, limit: 1 })) : []
    if (pins.length > 0 || await getName(session, name) !== undefined) return setTaken(text)
    if (encrypts && !await requireKey(session)) return
    await publishChange(session, { name, seen: undefined, encrypts, source: { kind: 'folder', entries: [] } })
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
          hint={`You can add, move and remove its files later. ${
            encrypts ? 'Only your key opens them.' : `${readersOf(session)} can read it.`
          }`}
          error={taken === text ? `“${text.trim()}” already exists. Choose another name.` : undefined}
          autofocus
        />
        {!isRequired && (
          <Checkbox label="Encrypt its files and their names" checked={encrypts} onChange={setEncrypts} />
        )}
        {failure !== undefined && <Failure what="Could not create the folder" error={failure} />}
        <div class="dialog-actions">
          <Button onClick={onClose}>Cancel</Button>
          <Button tone="primary" type="submit" busy={busy} disabled={text.trim() === ''}>Create</Button>
        </div>
      </form>
    </Dialog>
  )
}
