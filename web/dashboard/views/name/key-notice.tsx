/** Marks an encrypted name or pin, and lets the user enter and forget its key. */
import type { JSX } from 'preact'
import { useState } from 'preact/hooks'
import type { NameState } from '../../../../src/content/versions/names.ts'
import type { Marked } from '../../encryption/content-keys.ts'
import { type Keyring, keyringOf, recipientsHashOf } from '../../encryption/keyring.ts'
import { mayChange, readersOf } from '../../session/permissions.ts'
import type { Session } from '../../session/session.ts'
import { openDialog } from '../../ui/dialog.tsx'
import { Button, Dialog, Field, Icon, Notice } from '../../ui/index.ts'
import { askForKey, keyErrorText } from '../key-dialog.tsx'

function RecipientsDialog (
  { keyring, hash, onClose }: { readonly keyring: Keyring, readonly hash: string, readonly onClose: () => void }
): JSX.Element {
  const [text, setText] = useState('')
  const [error, setError] = useState<string>()
  const submit = (event: Event): void => {
    event.preventDefault()
    keyring.addRecipients(text.split(/[\s,]+/).filter((key) => key !== ''), hash).then(
      (matches) =>
        matches
          ? onClose()
          : setError('These keys and yours are not the recipients of this name. Enter all of them, and no others.'),
      (cause: unknown) => setError(keyErrorText(cause, 'One of these is not a valid public key'))
    )
  }
  return (
    <Dialog title="Enter the other recipients" onClose={onClose}>
      <form class="form" onSubmit={submit}>
        <p>
          New files are encrypted to the same public keys as the existing ones. The cluster has only a hash of that
          list, so get it from the person who published the name.
        </p>
        <Field
          label="Public keys"
          value={text}
          onInput={setText}
          error={error}
          hint="Separate them with spaces. Your own public key is added for you."
          placeholder="age1…"
          mono
          autofocus
          required
        />
        <div class="dialog-actions">
          <Button onClick={onClose}>Cancel</Button>
          <Button tone="primary" type="submit">Use these recipients</Button>
        </div>
      </form>
    </Dialog>
  )
}

/** Shows nothing unless the name or the shown content is encrypted. A pin that is not a version has no `state`. */
export function KeyNotice (
  { session, state, version, root }: {
    readonly session: Session,
    readonly state?: NameState,
    readonly version: Marked,
    readonly root: string
  }
): JSX.Element | null {
  const keyring = keyringOf(session)
  const hash = recipientsHashOf(state) ?? version.recipientsHash
  if (hash === undefined) return null
  if (version.recipientsHash === undefined) {
    return (
      <Notice tone="warning">The name is encrypted, but this version is not. {readersOf(session)} can read it.</Notice>
    )
  }
  const hasKey = keyring.recipients.length > 0
  const mayAdd = state !== undefined && mayChange(session)
  const lacksRecipients = hasKey && mayAdd && !keyring.canUpload(state)
  const askForRecipients = (): void =>
    void openDialog((end) => <RecipientsDialog keyring={keyring} hash={hash} onClose={() => end()} />)
  return (
    <Notice>
      <div class="content-bar key-bar">
        <p>
          <Icon name="lock" /> <strong>Encrypted.</strong> {readersOf(session)} can see the{' '}
          {version.nameKey === undefined ? 'file names and sizes' : 'sizes, but not the file names'}. {!hasKey
            ? `Enter the key to open${mayAdd ? ' or add' : ''} files.`
            : lacksRecipients
            ? 'The name has recipients other than your key. Enter them to add files.'
            : 'This page has your key in memory.'}
        </p>
        <div class="view-actions">
          {lacksRecipients && <Button onClick={askForRecipients}>Enter the recipients…</Button>}
          {hasKey
            ? <Button onClick={() => keyring.forget()}>Forget the key</Button>
            : (
              <Button tone="primary" onClick={() => void askForKey(session, { mark: version, root })}>
                Enter the key…
              </Button>
            )}
        </div>
      </div>
    </Notice>
  )
}
