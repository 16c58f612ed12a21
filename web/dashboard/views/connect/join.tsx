/** The join screen: shows the contents of a join link and joins the cluster. */
import type { JSX } from 'preact'
import { useState } from 'preact/hooks'
import type { JoinLink } from '../../../../src/join/join-link.ts'
import { defaultCopyMax } from '../../../ipfs/idle-replication.ts'
import type { WebPeer } from '../../../web-peer.ts'
import { problemText } from '../../problem.ts'
import { rememberedTab } from '../../session/saved-settings.ts'
import { missingFeatures, startTabPeer } from '../../session/tab.ts'
import { Button, Checkbox, Facts, Field, formatBytes, MiddleText, Notice, Panel, plural } from '../../ui/index.ts'
import { deviceName } from './device-name.ts'
import { ConnectFrame } from './frame.tsx'

export const isSecret = (text: string): boolean => /^[0-9a-f]{64}$/i.test(text.trim())

/** Lists the features that this page lacks to run a peer. */
export function MissingFeatures ({ missing }: { readonly missing: readonly string[] }): JSX.Element {
  return (
    <Notice tone="warning">
      <p>This page cannot run a peer. It requires:</p>
      <ul class="bullets">{missing.map((name) => <li key={name}>{name}</li>)}</ul>
      {!isSecureContext && (
        <p>
          Ask for a link from <code>pinswarm invite --phone</code>. On the peer’s own machine, you can use{' '}
          <code>http://127.0.0.1</code>.
        </p>
      )}
    </Notice>
  )
}

const roles = {
  member: 'Member: can add and remove pins, if the other peers trust this browser.',
  reader: 'Reader: syncs the pinset and stores content, but cannot change pins.'
} as const

function Trusted ({ link }: { readonly link: JoinLink }): JSX.Element {
  if (link.trustedPeers === '*') return <>All peers can change the pinset</>
  return (
    <ul class="ids" aria-label="Trusted peers">
      {link.trustedPeers.map((peer) => (
        <li key={peer.toString()}>
          <MiddleText text={peer.toString()} />
        </li>
      ))}
    </ul>
  )
}

function storageText ({ allowLightPeers }: JoinLink): string {
  const copies = `Up to ${
    formatBytes(defaultCopyMax)
  } of the cluster’s files, plus the list of files and what you add or open`
  return allowLightPeers
    ? `${copies}. The cluster may also assign files to this device, up to half of the space that the browser allows.`
    : `${copies}.`
}

function LinkFacts ({ link }: { readonly link: JoinLink }): JSX.Element {
  return (
    <Panel title="Invitation details">
      <Facts
        items={[
          ['Cluster', link.clusterName],
          ['Will store', storageText(link)],
          ['Your role', roles[link.role]],
          ['Trusted peers', <Trusted key="trusted" link={link} />],
          ['Connects through', plural(link.addresses.length, 'address', 'addresses')],
          ['Browser copies', `${link.allowLightPeers ? 'Count' : 'Do not count'} toward the replication factor`]
        ]}
      />
      <p class="field-note">
        The link does not enforce your role. Only <code>trusted_peers</code> in the other peers’ configuration does.
      </p>
    </Panel>
  )
}

const maxNameLength = 64

interface Props {
  readonly link: JoinLink
  readonly onJoined: (peer: WebPeer, keepSecret: boolean) => void
  readonly onCancel: () => void
}

export function JoinPage ({ link, onJoined, onCancel }: Props): JSX.Element {
  const [name, setName] = useState(deviceName)
  const [secret, setSecret] = useState('')
  const [keepSecret, setKeepSecret] = useState(true)
  const [busy, setBusy] = useState(false)
  const [error, setError] = useState<string>()
  const missing = missingFeatures()
  const tab = rememberedTab()
  const other = tab !== undefined && tab.name !== link.clusterName ? tab.name : undefined
  const join = async (): Promise<void> => {
    if (link.secret === undefined && !isSecret(secret)) return setError('The secret must be 64 characters (0–9, a–f).')
    setBusy(true)
    setError(undefined)
    try {
      const peer = await startTabPeer({
        join: link,
        name: name.trim().slice(0, maxNameLength) || undefined,
        keepSecret,
        ...link.secret === undefined ? { secret: secret.trim().toLowerCase() } : {}
      })
      onJoined(peer, keepSecret)
    } catch (failure) {
      setError(`Could not join: ${problemText(failure)}`)
      setBusy(false)
    }
  }
  return (
    <ConnectFrame
      title={`Join ${link.clusterName}`}
      lead="This browser will run a cluster peer that syncs the pinset and stores content while a tab is open."
    >
      <LinkFacts link={link} />
      {missing.length > 0
        ? (
          <>
            <MissingFeatures missing={missing} />
            <div class="form-actions">
              <Button onClick={onCancel}>Back</Button>
            </div>
          </>
        )
        : (
          <form
            class="form"
            onSubmit={(event) => {
              event.preventDefault()
              void join()
            }}
          >
            {other !== undefined && (
              <Notice tone="warning">
                This browser has already joined {other}{' '}
                and can run in only one cluster at a time. Close its other tabs first. The data stored for {other}{' '}
                is kept until you leave that cluster.
              </Notice>
            )}
            <Field label="Name of this device" value={name} onInput={setName} hint="The other members see this name." />
            {link.secret === undefined && (
              <Field
                label="Cluster secret"
                type="password"
                value={secret}
                onInput={(value) => {
                  setSecret(value)
                  setError(undefined)
                }}
                hint="The link does not include the secret. Ask the person who sent it."
                mono
                autofocus
                required
              />
            )}
            <Checkbox
              label="Remember the secret on this device"
              checked={keepSecret}
              onChange={setKeepSecret}
              hint="Otherwise, you must enter it after every reload."
            />
            {error !== undefined && <Notice tone="error">{error}</Notice>}
            <div class="form-actions">
              <Button type="submit" tone="primary" busy={busy} autofocus={link.secret !== undefined}>
                {busy ? 'Joining…' : 'Join'}
              </Button>
              <Button onClick={onCancel} disabled={busy}>Cancel</Button>
            </div>
          </form>
        )}
    </ConnectFrame>
  )
}
