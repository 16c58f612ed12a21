/** The settings of a customer: their limits, their token, and logging out. */
import type { JSX } from 'preact'
import { minVersionBytes } from '../../../src/content/versions/names.ts'
import type { CustomerAccount, Session } from '../session/session.ts'
import {
  Button,
  confirm,
  CopyButton,
  Facts,
  formatBytes,
  formatCount,
  formatTime,
  Panel,
  useChanges,
  ViewHead
} from '../ui/index.ts'
import { Appearance } from './settings/appearance.tsx'

export function AccountView (
  { session, account }: { readonly session: Session, readonly account: CustomerAccount }
): JSX.Element {
  const { owner, bytes, maxBytes, maxEntries, today } = useChanges(account).state
  const copyToken = <CopyButton text={account.token} label="Copy your token" caption="Copy your token" />
  const logOut = async (): Promise<void> => {
    const text = 'To log in again, you need your token, or a new login link. Your files are kept.'
    if (await confirm({ title: 'Log out?', text, details: <div>{copyToken}</div>, action: 'Log out' })) {
      await session.leave()
    }
  }
  return (
    <div class="view narrow">
      <ViewHead title="Settings" />
      <Panel title="Your account">
        <Facts
          items={[
            ['Name', owner],
            ['Used', `${formatBytes(bytes)} of ${formatBytes(maxBytes)}`],
            [
              'Uploads today',
              `${formatCount(today.uploads)} of ${formatCount(today.maxUploads)}, until ${formatTime(today.resetsAt)}`
            ],
            ['Uploaded today', `${formatBytes(today.bytes)} of ${formatBytes(today.maxBytes)}`],
            ...maxEntries === undefined
              ? []
              : [['In one folder', `At most ${formatCount(maxEntries)} files and folders`] as const]
          ]}
        />
        <p class="muted">
          What you replace or remove in a folder counts until its old version is removed, after about an hour. Each
          version counts as at least {formatBytes(minVersionBytes)}.
        </p>
      </Panel>
      <Appearance />
      <Panel title="Session">
        <p class="muted">
          Your token logs you in on other devices, and works with the <code>pinswarm</code>{' '}
          commands. Treat it like a password.
        </p>
        <div class="view-actions">
          {copyToken}
          <Button icon="leave" onClick={() => void logOut()}>Log out</Button>
        </div>
      </Panel>
    </div>
  )
}
