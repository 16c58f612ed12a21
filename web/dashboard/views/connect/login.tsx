/** The login screen for a peer whose API requires credentials. */
import type { JSX } from 'preact'
import { useState } from 'preact/hooks'
import { isScopedToken } from '../../../../src/api/auth/tokens.ts'
import type { RemoteOptions } from '../../session/remote.ts'
import { rememberCustomerToken, rememberedLogin, rememberLogin } from '../../session/saved-settings.ts'
import { probeApi } from '../../session/start.ts'
import { Button, Checkbox, Choice, Field, Notice } from '../../ui/index.ts'
import { ConnectFrame } from './frame.tsx'

interface Props {
  readonly url: string
  readonly onOpen: (options: RemoteOptions) => void
  readonly onCancel: () => void
}

export function LoginPage ({ url, onOpen, onCancel }: Props): JSX.Element {
  const saved = rememberedLogin(url)
  const hadToken = saved !== undefined && 'token' in saved
  const [method, setMethod] = useState<'password' | 'token'>(hadToken ? 'token' : 'password')
  const [user, setUser] = useState('')
  const [secret, setSecret] = useState('')
  const [keep, setKeep] = useState(false)
  const [busy, setBusy] = useState(false)
  const [error, setError] = useState(hadToken ? 'Your token has expired, or was revoked.' : undefined)
  const isHttp = url.startsWith('http:') && !['127.0.0.1', 'localhost', '[::1]'].includes(new URL(url).hostname)

  const login = async (): Promise<void> => {
    setBusy(true)
    setError(undefined)
    const given = method === 'token' || isScopedToken(secret) ? { token: secret.trim() } : { user, password: secret }
    const result = await probeApi(url, given, AbortSignal.timeout(15_000))
    setBusy(false)
    if (result === 'login') {
      return setError('token' in given ? 'This token is not valid.' : 'Incorrect username or password.')
    }
    if ('problem' in result) return setError(`Could not log in: ${result.problem}`)
    if (keep && 'token' in given && result.account !== undefined) rememberCustomerToken(url, given.token)
    else if (keep) rememberLogin(url, given)
    onOpen(result)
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
        <Choice
          label="Log in with"
          value={method}
          options={[['password', 'A user account'], ['token', 'A token']]}
          onChange={setMethod}
        />
        {method === 'password' && (
          <Field label="Username" value={user} onInput={setUser} autocomplete="username" autofocus required />
        )}
        <Field
          label={method === 'token' ? 'Your token' : 'Password'}
          type="password"
          value={secret}
          onInput={setSecret}
          autocomplete="current-password"
          required
        />
        <Checkbox
          label={method === 'token' ? 'Stay logged in' : 'Stay logged in until this tab closes'}
          checked={keep}
          onChange={setKeep}
        />
        {error !== undefined && <Notice tone="error">{error}</Notice>}
        <div class="form-actions">
          <Button type="submit" tone="primary" busy={busy}>Log in</Button>
          <Button onClick={onCancel}>Switch machine</Button>
        </div>
      </form>
    </ConnectFrame>
  )
}
