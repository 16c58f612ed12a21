/** Marks an encrypted name or pin, and lets the user enter and forget its key. */
import type { JSX } from 'preact'
import { useRef, useState } from 'preact/hooks'
import { InvalidKeyError } from '../../../../src/content/encryption/cipher.ts'
import { decodeKeyText, keyProblems, maxKeyFileBytes } from '../../../../src/content/encryption/key-text.ts'
import type { NameState } from '../../../../src/content/versions/names.ts'
import type { Marked } from '../../encryption/content-keys.ts'
import { type Keyring, keyringOf, recipientsHashOf } from '../../encryption/keyring.ts'
import { problemText } from '../../problem.ts'
import { mayChange } from '../../session/permissions.ts'
import type { Session } from '../../session/session.ts'
import { openDialog } from '../../ui/dialog.tsx'
import { Button, Dialog, Field, Icon, Notice } from '../../ui/index.ts'

interface DialogProps {
  readonly keyring: Keyring
  readonly onClose: () => void
}

const textOf = (error: unknown, invalid: string): string =>
  error instanceof InvalidKeyError
    ? `${invalid}: ${keyProblems[error.reason]}`
    : `Could not check it: ${problemText(error)}`

function KeyDialog ({ keyring, onClose }: DialogProps): JSX.Element {
  const [text, setText] = useState('')
  const [error, setError] = useState<string>()
  const picker = useRef<HTMLInputElement>(null)
  const enter = (key: Promise<string>, invalid: string): void =>
    void key.then(async (given) => await keyring.enter(given))
      .then(onClose, (cause: unknown) => setError(textOf(cause, invalid)))
  const submit = (event: Event): void => {
    event.preventDefault()
    enter(Promise.resolve(text), 'This is not a valid private key')
  }
  return (
    <Dialog title="Enter the key" onClose={onClose}>
      <form class="form" onSubmit={submit}>
        <Notice tone="warning">
          This page comes from the server at{' '}
          {location.host}. Whoever controls that server could change the page to steal your key. If you do not trust it,
          use <code>pinswarm get --identity</code> on your own machine.
        </Notice>
        {/* Not a password field, because browsers offer to save its value. */}
        <div class="masked">
          <Field
            label="Private key"
            value={text}
            onInput={setText}
            error={error}
            hint="The page keeps the key in memory only, until you reload or close it, or choose Forget the key."
            mono
            autofocus
            required
          />
        </div>
        <input
          ref={picker}
          class="sr-only"
          type="file"
          tabIndex={-1}
          aria-label="Key file"
          onChange={({ currentTarget }) => {
            const [file] = currentTarget.files ?? []
            currentTarget.value = ''
            if (file !== undefined) {
              const bytes = file.slice(0, maxKeyFileBytes).arrayBuffer()
              enter(bytes.then((read) => decodeKeyText(new Uint8Array(read))), `${file.name} has no valid private key`)
            }
          }}
        />
        <div class="dialog-actions">
          <Button icon="file" onClick={() => picker.current?.click()}>Choose a key file</Button>
          <Button tone="primary" type="submit">Use this key</Button>
        </div>
      </form>
    </Dialog>
  )
}

function RecipientsDialog ({ keyring, hash, onClose }: DialogProps & { readonly hash: string }): JSX.Element {
  const [text, setText] = useState('')
  const [error, setError] = useState<string>()
  const submit = (event: Event): void => {
    event.preventDefault()
    keyring.addRecipients(text.split(/[\s,]+/).filter((key) => key !== ''), hash).then(
      (matches) =>
        matches
          ? onClose()
          : setError('These keys and yours are not the recipients of this name. Enter all of them, and no others.'),
      (cause: unknown) => setError(textOf(cause, 'One of these is not a valid public key'))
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
  { session, state, version }: { readonly session: Session, readonly state?: NameState, readonly version: Marked }
): JSX.Element | null {
  const keyring = keyringOf(session)
  const hash = recipientsHashOf(state) ?? version.recipientsHash
  if (hash === undefined) return null
  if (version.recipientsHash === undefined) {
    return <Notice tone="warning">The name is encrypted, but this version is not. Every member can read it.</Notice>
  }
  const hasKey = keyring.recipients.length > 0
  const mayAdd = state !== undefined && mayChange(session)
  const lacksRecipients = hasKey && mayAdd && !keyring.canUpload(state)
  const askForKey = (): void => void openDialog((end) => <KeyDialog keyring={keyring} onClose={() => end()} />)
  const askForRecipients = (): void =>
    void openDialog((end) => <RecipientsDialog keyring={keyring} hash={hash} onClose={() => end()} />)
  return (
    <Notice>
      <div class="content-bar key-bar">
        <p>
          <Icon name="lock" /> <strong>Encrypted.</strong> Every member can see the{' '}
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
            : <Button tone="primary" onClick={askForKey}>Enter the key…</Button>}
        </div>
      </div>
    </Notice>
  )
}
