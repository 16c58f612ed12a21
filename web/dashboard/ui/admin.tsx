/** Runs requests with admin rights, and asks for the admin token if the session's own credentials have none. */
import type { JSX } from 'preact'
import { useState } from 'preact/hooks'
import type { ClusterClient } from '../../../src/api/client.ts'
import { clientOf } from '../../../src/api/client/client-of.ts'
import { settingsApi } from '../../../src/api/definitions/settings.ts'
import type { AbortOptions } from '../../../src/base/component.ts'
import type { Settings } from '../../../src/config/settings/types.ts'
import { httpStatus, problemText } from '../problem.ts'
import { isUnauthorized, tokenClient } from '../session/remote.ts'
import { rememberAdminToken, rememberedAdminToken } from '../session/saved-settings.ts'
import type { Session } from '../session/session.ts'
import { Button } from './button.tsx'
import { Dialog, openDialog } from './dialog.tsx'
import { Field } from './field.tsx'

export interface SettingsAccess {
  /** The client that loaded the settings. It has admin rights if `settings.is_admin` is true. */
  readonly client: ClusterClient
  readonly settings: Settings
}

/** Returns undefined if the token has no admin rights. */
async function withToken (url: string, token: string, options?: AbortOptions): Promise<SettingsAccess | undefined> {
  const client = tokenClient(url, token)
  try {
    const settings = await clientOf(settingsApi, client.json, options).settings()
    return settings.is_admin ? { client, settings } : undefined
  } catch (error) {
    if (isUnauthorized(error) || httpStatus(error) === 403) return undefined
    throw error
  }
}

/** Loads the settings with the saved admin token, or with the session's credentials if there is no valid one. */
export async function loadSettings ({ url, client }: Session, options?: AbortOptions): Promise<SettingsAccess> {
  const token = url === undefined ? undefined : rememberedAdminToken(url)
  const access = url === undefined || token === undefined ? undefined : await withToken(url, token, options)
  return access ?? { client, settings: await clientOf(settingsApi, client.json, options).settings() }
}

function TokenDialog (
  { url, onEnd }: { readonly url: string, readonly onEnd: (client?: ClusterClient) => void }
): JSX.Element {
  const [text, setText] = useState('')
  const [error, setError] = useState<string>()
  const [isBusy, setBusy] = useState(false)
  const unlock = async (): Promise<void> => {
    const [token] = /pwt_[\w-]+/.exec(text) ?? []
    const access = token === undefined ? undefined : await withToken(url, token)
    if (token === undefined || access === undefined) return setError('This is not an admin token of this machine.')
    rememberAdminToken(url, token)
    onEnd(access.client)
  }
  const submit = (event: Event): void => {
    event.preventDefault()
    setBusy(true)
    unlock().catch((cause: unknown) => setError(`Could not check the token: ${problemText(cause)}`))
      .finally(() => setBusy(false))
  }
  return (
    <Dialog title="Unlock settings" onClose={() => onEnd()}>
      <form class="dialog-content" onSubmit={submit}>
        <p>
          Changing settings needs the admin token of this machine. On it, run <code>pinswarm settings link</code>{' '}
          and paste the link here.
        </p>
        <Field
          label="Admin link or token"
          type="password"
          value={text}
          onInput={setText}
          error={error}
          hint="The token is also in the file admin.token in pinswarm’s folder. This tab keeps it until you close it."
          autofocus
          required
        />
        <div class="dialog-actions">
          <Button onClick={() => onEnd()}>Cancel</Button>
          <Button tone="primary" type="submit" busy={isBusy}>Unlock</Button>
        </div>
      </form>
    </Dialog>
  )
}

const askForToken = async (url: string): Promise<ClusterClient | undefined> =>
  await openDialog<ClusterClient>((end) => <TokenDialog url={url} onEnd={end} />)

/** Runs `work` with a client that has admin rights. Resolves to undefined if the user cancels the token dialog. */
export async function asAdmin<T> (
  session: Session,
  work: (client: ClusterClient) => Promise<T>
): Promise<T | undefined> {
  const { client, settings } = await loadSettings(session)
  const admin = settings.is_admin || session.url === undefined ? client : await askForToken(session.url)
  return admin && await work(admin)
}
