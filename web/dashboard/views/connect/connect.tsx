/** The connect screen: join a cluster by link, or connect to a remote peer. */
import type { JSX } from 'preact'
import { useState } from 'preact/hooks'
import { errorText } from '../../../../src/base/component.ts'
import { isUrl } from '../../../../src/base/input/url.ts'
import { decodeJoinLink, noTabsInRaft } from '../../../../src/network/join/join-link.ts'
import { missingApis } from '../../../check-page.ts'
import { hrefOf } from '../../route.ts'
import { rememberedLogin, rememberedPeer, rememberedTab, rememberPeer } from '../../session/saved-settings.ts'
import type { Session } from '../../session/session.ts'
import type { Start } from '../../session/start.ts'
import { probeApi, servedBy } from '../../session/start.ts'
import { Button, Field, LinkButton, Notice, Panel } from '../../ui/index.ts'
import { ConnectFrame } from './frame.tsx'
import { MissingFeatures } from './join.tsx'

interface Props {
  readonly onStart: (start: Start) => void
  readonly problem?: string | undefined
  /** The currently open session, if any. */
  readonly current?: Pick<Session, 'mode' | 'title'> | undefined
}

/** Normalizes user input to an API base URL. Returns undefined if it is not a valid URL. */
export function apiAddress (text: string): string | undefined {
  const trimmed = text.trim()
  const address = /^https?:\/\//i.test(trimmed) ? trimmed : `http://${trimmed}`
  if (trimmed === '' || !isUrl(address)) return undefined
  const { origin, pathname } = new URL(address)
  return `${origin}${pathname.replace(/\/webui\/?$/, '')}`.replace(/\/+$/, '')
}

function JoinForm ({ onStart }: Pick<Props, 'onStart'>): JSX.Element {
  const [text, setText] = useState('')
  const [error, setError] = useState<string>()
  const missing = missingApis()
  const submit = (event: Event): void => {
    event.preventDefault()
    try {
      const link = decodeJoinLink(text.trim())
      if (link === undefined) setError('Invalid join link: it must contain “#join=”.')
      else if (link.isRaft === true) setError(noTabsInRaft)
      else onStart({ kind: 'join', link })
    } catch (failure) {
      setError(errorText(failure))
    }
  }
  return (
    <Panel title="Join a cluster">
      <p class="muted">
        Make this browser a member of a cluster. It keeps extra copies of files while a tab is open.
      </p>
      {missing.length > 0
        ? <MissingFeatures missing={missing} />
        : (
          <form class="form" onSubmit={submit}>
            <Field
              label="Join link"
              value={text}
              onInput={(value) => {
                setText(value)
                setError(undefined)
              }}
              error={error}
              mono
              placeholder="https://…/#join=…"
              required
            />
            <div class="form-actions">
              <Button type="submit" tone="primary">Continue</Button>
            </div>
          </form>
        )}
    </Panel>
  )
}

function RemoteForm ({ onStart }: Pick<Props, 'onStart'>): JSX.Element {
  const saved = rememberedPeer()
  const [text, setText] = useState(saved?.mode === 'remote' ? saved.url : servedBy(location))
  const [error, setError] = useState<string>()
  const [busy, setBusy] = useState(false)
  const open = async (): Promise<void> => {
    const url = apiAddress(text)
    if (url === undefined) return setError('Enter a valid URL, such as http://127.0.0.1:9094.')
    setBusy(true)
    const login = rememberedLogin(url)
    const result = await probeApi(url, login, AbortSignal.timeout(15_000))
    setBusy(false)
    if (result !== 'login' && 'problem' in result) {
      const hint = ' If this page is hosted elsewhere, add its origin to the machine’s cors_allowed_origins setting.'
      return setError(`Could not connect: ${result.problem}.${result.isDenied ? '' : hint}`)
    }
    rememberPeer({ mode: 'remote', url })
    onStart(result === 'login' ? { kind: 'login', url } : { kind: 'remote', options: result })
  }
  return (
    <Panel title="Connect to a machine">
      <p class="muted">Manage a machine that runs pinswarm through its REST API.</p>
      <form
        class="form"
        onSubmit={(event) => {
          event.preventDefault()
          void open()
        }}
      >
        <Field
          label="REST API URL"
          value={text}
          onInput={(value) => {
            setText(value)
            setError(undefined)
          }}
          error={error}
          mono
          placeholder="http://127.0.0.1:9094"
          required
        />
        <div class="form-actions">
          <Button type="submit" busy={busy}>Connect</Button>
        </div>
      </form>
    </Panel>
  )
}

export function ConnectPage ({ onStart, problem, current }: Props): JSX.Element {
  const tab = rememberedTab()
  return (
    <ConnectFrame title="Choose a machine" lead="The dashboard manages the cluster through one of its machines.">
      {problem !== undefined && <Notice tone="error">{problem}</Notice>}
      {current !== undefined && (
        <div class="form-actions">
          <LinkButton icon="back" href={hrefOf('pins')}>Back to {current.title}</LinkButton>
        </div>
      )}
      {current?.mode !== 'tab' && tab !== undefined && (
        <Panel title={`Return to ${tab.name}`}>
          <p class="muted">This browser has already joined this cluster.</p>
          <div class="form-actions">
            <Button
              tone="primary"
              icon="tab"
              onClick={() => {
                onStart({ kind: 'resume', name: tab.name, keepSecret: tab.keepSecret })
              }}
            >
              Continue
            </Button>
          </div>
        </Panel>
      )}
      <JoinForm onStart={onStart} />
      <RemoteForm onStart={onStart} />
    </ConnectFrame>
  )
}
