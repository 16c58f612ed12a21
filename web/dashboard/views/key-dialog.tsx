/** The dialog in which the user enters or creates their private key. */
import type { JSX } from 'preact'
import { useRef, useState } from 'preact/hooks'
import { InvalidKeyError } from '../../../src/content/encryption/cipher.ts'
import { decodeKeyText, keyProblems, maxKeyFileBytes } from '../../../src/content/encryption/key-text.ts'
import { type EncryptedContent, type Keyring, keyringOf } from '../encryption/keyring.ts'
import { problemText } from '../problem.ts'
import { saveBlob } from '../save.ts'
import type { Session } from '../session/session.ts'
import { openDialog } from '../ui/dialog.tsx'
import { Button, Dialog, Field, Notice } from '../ui/index.ts'

interface DialogProps {
  readonly keyring: Keyring
  /** Undefined if the key is for a new name. */
  readonly wanted: EncryptedContent | undefined
  readonly onEnd: (hasKey?: true) => void
}

export const keyErrorText = (error: unknown, invalid: string): string =>
  error instanceof InvalidKeyError
    ? `${invalid}: ${keyProblems[error.reason]}`
    : `Could not check it: ${problemText(error)}`

/** Saves a new key file. The user must then choose it, which proves that they have it. */
async function createKey (): Promise<void> {
  const { identity, recipient } = await (await import('../../../src/content/encryption/age.ts')).generateKey()
  saveBlob(new Blob([`# public key: ${recipient}\n${identity}\n`]), 'pinswarm-key.txt')
}

function KeyDialog ({ keyring, wanted, onEnd }: DialogProps): JSX.Element {
  const [text, setText] = useState('')
  const [error, setError] = useState<string>()
  const picker = useRef<HTMLInputElement>(null)
  const enter = (key: Promise<string>, invalid: string): void =>
    void key.then(async (given) => await keyring.enter(given, wanted)).then(
      (opens) => opens ? onEnd(true) : setError('This is the wrong key: these files were encrypted to another one.'),
      (cause: unknown) => setError(keyErrorText(cause, invalid))
    )
  const submit = (event: Event): void => {
    event.preventDefault()
    enter(Promise.resolve(text), 'This is not a valid private key')
  }
  return (
    <Dialog title="Enter the key" onClose={() => onEnd()}>
      <form class="form" onSubmit={submit}>
        <Notice tone="warning">
          This page comes from the server at{' '}
          {location.host}. Whoever controls that server could change the page to steal your key. If you do not trust it,
          use <code>pinswarm get --identity</code> on your own machine.
        </Notice>
        {wanted === undefined && (
          <div class="content-bar">
            <p>
              If you have no key, create one, keep its file in a safe place, and choose it below.{' '}
              <strong>Without the key, nobody can recover your files.</strong>
            </p>
            <Button
              icon="download"
              onClick={() => void createKey().catch((cause: unknown) => setError(problemText(cause)))}
            >
              Create a key
            </Button>
          </div>
        )}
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

/** Asks for the key that opens `wanted`, or for any key. Resolves to false if the user declines. */
export async function askForKey (session: Session, wanted?: EncryptedContent): Promise<boolean> {
  return await openDialog<true>((end) => <KeyDialog keyring={keyringOf(session)} wanted={wanted} onEnd={end} />)
    ?? false
}

/** Asks for a key to encrypt a new name with, unless the page has one. Resolves to false if the user declines. */
export const requireKey = async (session: Session): Promise<boolean> =>
  keyringOf(session).recipients.length > 0 || await askForKey(session)
