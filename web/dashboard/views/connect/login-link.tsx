/** The screen that exchanges the code of a customer's login link for their token. */
import type { JSX } from 'preact'
import { useRef } from 'preact/hooks'
import { clientOf } from '../../../../src/api/client/client-of.ts'
import { tokensApi } from '../../../../src/api/definitions/tokens.ts'
import { remoteClient } from '../../session/remote.ts'
import { rememberCustomerToken, rememberedLogin, rememberPeer } from '../../session/saved-settings.ts'
import { probeApi, type Start } from '../../session/start.ts'
import { Button, Failure, useAction } from '../../ui/index.ts'
import { ConnectFrame } from './frame.tsx'

interface Props {
  readonly url: string
  readonly code: string
  readonly onStart: (start: Start) => void
}

/** The code is used only after a click, because mail programs open links in order to scan them. */
export function LoginLinkPage ({ url, code, onStart }: Props): JSX.Element {
  const [isBusy, error, run] = useAction()
  const saved = rememberedLogin(url)
  // A token has the ID of its code. Opening the link again on the same device therefore needs no exchange.
  const token = useRef(saved && 'token' in saved && saved.token.slice(4, 20) === code.slice(4, 20) ? saved.token : '')
  const login = async (): Promise<void> => {
    token.current ||= (await clientOf(tokensApi, remoteClient({ url }).json).login({ body: { code } })).token
    rememberCustomerToken(url, token.current)
    rememberPeer({ mode: 'remote', url })
    const result = await probeApi(url, { token: token.current }, AbortSignal.timeout(15_000))
    if (result !== 'login' && 'problem' in result) throw new Error(result.problem)
    onStart(result === 'login' ? { kind: 'login', url } : { kind: 'remote', options: result })
  }
  return (
    <ConnectFrame
      title="Open your files"
      lead={`This link logs you in to ${new URL(url).host}. It works only once, so use it on your own device.`}
    >
      {error !== undefined && <Failure what="Could not log in" error={error} />}
      <div class="form-actions">
        <Button tone="primary" busy={isBusy} autofocus onClick={() => run(login)}>Log in on this device</Button>
        {error !== undefined && <Button onClick={() => onStart({ kind: 'login', url })}>Log in with a token</Button>}
      </div>
    </ConnectFrame>
  )
}
