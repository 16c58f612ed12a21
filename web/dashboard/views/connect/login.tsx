/** The login screen for a peer whose API requires credentials. */
import type { JSX } from 'preact'
import { useState } from 'preact/hooks'
import type { RemoteOptions } from '../../session/remote.ts'
import { rememberLogin } from '../../session/saved-settings.ts'
import { probeApi } from '../../session/start.ts'
import { Button, Checkbox, Field, Notice } from '../../ui/index.ts'
import { ConnectFrame } from './frame.tsx'

interface Props {
  readonly url: string
  readonly onOpen: (options: RemoteOptions) => void
  readonly onCancel: () => void
}

export function LoginPage ({ url, onOpen, onCancel }: Props): JSX.Element {
  const [user, setUser] = useState('')
  const [password, setPassword] = useState('')
  const [keep, setKeep] = useState(false)
  const [busy, setBusy] = useState(false)
  const [error, setError] = useState<string>()
  const isHttp = url.startsWith('http:') && !['127.0.0.1', 'localhost', '[::1]'].includes(new URL(url).hostname)
  const login = async (): Promise<void> => {
    setBusy(true)
    setError(undefined)
    const result = await probeApi(url, { user, password }, AbortSignal.timeout(15_000))
    setBusy(false)
    if (result === 'login') return setError('Incorrect username or password.')
    if (result !== 'open') return setError(`Could not log in: ${result.problem}`)
    if (keep) rememberLogin(url, { user, password })
    onOpen({ url, login: { user, password } })
  }
  return (
    <ConnectFrame
      title="Log in"
      lead={
        <>
          The machine at <span class="mono">{new URL(url).host}</span> requires authentication.
        </>
      }
    >
      <form
        class="form boxed"
        onSubmit={(event) => {
          event.preventDefault()
          void login()
        }}
      >
        {isHttp && (
          <Notice tone="warning">This connection is not encrypted, so your password could be intercepted.</Notice>
        )}
        <Field label="Username" value={user} onInput={setUser} autocomplete="username" autofocus required />
        <Field
          label="Password"
          type="password"
          value={password}
          onInput={setPassword}
          autocomplete="current-password"
          required
        />
        <Checkbox label="Stay logged in until this tab closes" checked={keep} onChange={setKeep} />
        {error !== undefined && <Notice tone="error">{error}</Notice>}
        <div class="form-actions">
          <Button type="submit" tone="primary" busy={busy}>Log in</Button>
          <Button onClick={onCancel}>Switch machine</Button>
        </div>
      </form>
    </ConnectFrame>
  )
}
