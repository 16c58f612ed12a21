/** The screen that restarts this browser's own peer. */
import type { JSX } from 'preact'
import { useEffect, useState } from 'preact/hooks'
import { missingApis } from '../../../check-page.ts'
import type { WebPeer } from '../../../web-peer.ts'
import { startTabPeer } from '../../session/tab.ts'
import { Button, ErrorState, Field, Loading } from '../../ui/index.ts'
import { ConnectFrame } from './frame.tsx'
import { isSecret, MissingFeatures } from './join.tsx'

interface Props {
  readonly name: string
  readonly keepSecret: boolean
  readonly onJoined: (peer: WebPeer, keepSecret: boolean) => void
  readonly onOther: () => void
}

function SecretForm ({ onSecret }: { readonly onSecret: (secret: string) => void }): JSX.Element {
  const [text, setText] = useState('')
  const [error, setError] = useState<string>()
  const submit = (event: Event): void => {
    event.preventDefault()
    if (isSecret(text)) onSecret(text.trim().toLowerCase())
    else setError('The secret must be 64 characters (0–9, a–f).')
  }
  return (
    <form class="form boxed" onSubmit={submit}>
      <Field
        label="Cluster secret"
        type="password"
        mono
        autofocus
        required
        value={text}
        onInput={(value) => {
          setText(value)
          setError(undefined)
        }}
        error={error}
        hint="The secret is not saved on this device. Enter it to continue."
      />
      <div class="form-actions">
        <Button type="submit" tone="primary">Start</Button>
      </div>
    </form>
  )
}

export function ResumePage ({ name, keepSecret, onJoined, onOther }: Props): JSX.Element {
  const [secret, setSecret] = useState<string>()
  const [error, setError] = useState<unknown>()
  const [needsSecret, setNeedsSecret] = useState(!keepSecret)
  const [round, setRound] = useState(0)
  const missing = missingApis()
  const isReady = missing.length === 0 && (!needsSecret || secret !== undefined)
  const setProblem = (failure: unknown): void => {
    if (!(failure instanceof Error) || failure.name !== 'SecretNeededError') return setError(failure)
    setSecret(undefined)
    setNeedsSecret(true)
  }
  useEffect(() => {
    if (!isReady) return undefined
    let isWanted = true
    startTabPeer({ secret, keepSecret }).then(
      (peer) => {
        if (isWanted) onJoined(peer, keepSecret)
        else void peer.stop()
      },
      (failure: unknown) => {
        if (isWanted) setProblem(failure)
      }
    )
    return () => {
      isWanted = false
    }
  }, [isReady, round])
  const retry = (): void => {
    setError(undefined)
    setSecret(undefined)
    setRound(round + 1)
  }
  return (
    <ConnectFrame title={name} lead="This browser has joined this cluster.">
      {missing.length > 0 && <MissingFeatures missing={missing} />}
      {missing.length === 0 && !isReady && error === undefined && <SecretForm onSecret={setSecret} />}
      {isReady && error === undefined && <Loading text="Starting…" />}
      {error !== undefined && <ErrorState title="Could not start" error={error} onRetry={retry} />}
      <div class="form-actions centred">
        <Button tone="quiet" onClick={onOther}>Switch machine</Button>
      </div>
    </ConnectFrame>
  )
}
