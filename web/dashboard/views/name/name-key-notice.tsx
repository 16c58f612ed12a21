/** Asks the user whether to write with the new key for the file names of a name. */
import type { JSX } from 'preact'
import { encryptedHeadOf, keyringOf } from '../../encryption/keyring.ts'
import { Button, confirm, Notice } from '../../ui/index.ts'
import type { NameProps } from './actions.ts'

/** Shows nothing while the name has the key that the user has accepted. */
export function NameKeyNotice ({ session, state }: NameProps): JSX.Element | null {
  const keyring = keyringOf(session)
  if (!keyring.hasOtherNameKey(state)) return null
  const [change, subject, readers] = encryptedHeadOf(state)?.nameKey === undefined
    ? ['The file names are no longer hidden.', 'visible names', 'Every member']
    : ['The key for the file names has changed.', 'the new key', 'Whoever chose that key']
  const accept = async (): Promise<void> => {
    const question = {
      title: `Accept ${subject} for “${state.name}”?`,
      text:
        `${readers} can read the file names that you add. Accept only if you or someone you trust made this change.`,
      action: 'Accept',
      danger: true
    }
    if (await confirm(question)) keyring.acceptNameKey(state)
  }
  return (
    <Notice tone="warning">
      <div class="content-bar key-bar">
        <p>{change} This page changes no files until you accept that.</p>
        <div class="view-actions">
          <Button onClick={() => void accept()}>Accept {subject}…</Button>
        </div>
      </div>
    </Notice>
  )
}
