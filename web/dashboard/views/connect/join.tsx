/** The join screen: shows the contents of a join link and joins the cluster. */
import type { JSX } from 'preact'
import { useState } from 'preact/hooks'
import { clusterKey } from '../../../../src/network/join/cluster-key.ts'
import { displayName, type JoinLink } from '../../../../src/network/join/join-link.ts'
import { missingApis } from '../../../check-page.ts'
import { defaultCopyMax } from '../../../ipfs/idle-replication.ts'
import type { WebPeer } from '../../../web-peer.ts'
import { problemText } from '../../problem.ts'
import { rememberedTab } from '../../session/saved-settings.ts'
import { startTabPeer } from '../../session/tab.ts'
import {
  Button,
  Checkbox,
  Facts,
  Field,
  formatBytes,
  formatTime,
  MiddleText,
  Notice,
  Panel,
  plural
} from '../../ui/index.ts'
import { deviceName, maxDeviceName } from './device-name.ts'
import { ConnectFrame } from './frame.tsx'

export const isSecret = (text: string): boolean => /^[0-9a-f]{64}$/i.test(text.trim())

/** Lists the features that this page lacks to run a peer. */
export function MissingFeatures ({ missing }: { readonly missing: readonly string[] }): JSX.Element {
  return (
    <Notice tone="warning">
      <p>You cannot join from this page. It needs:</p>
      <ul class="bullets">
        {missing.map((name) => <li key={name}>{name}</li>)}
      </ul>
      {!isSecureContext && (
        <p>
          A page is secure only over HTTPS or on localhost. Ask for a link from{' '}
          <code>pinswarm invite --phone</code>. On the machine that runs pinswarm, you can use{' '}
          <code>http://127.0.0.1</code>.
        </p>
      )}
    </Notice>
  )
}

function rightsText ({ role, trustedPeers }: JoinLink): string {
  if (role === 'reader') return 'Open and download files, but not change them.'
  return trustedPeers === '*'
    ? 'Open, add and remove files.'
    : 'Open files. You can add and remove them if the cluster’s owner allows this device to.'
}

function Trusted ({ link }: { readonly link: JoinLink }): JSX.Element {
  if (link.trustedPeers === '*') return <>All machines can change files</>
  return (
    <ul class="ids" aria-label="Trusted machines">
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
  } of extra copies, plus the list of files and what you add or open.`
  return allowLightPeers
    ? `${copies} The cluster may also rely on this device for copies, up to half of the space that the browser allows.`
    : copies
}

function Terms ({ link }: { readonly link: JoinLink }): JSX.Element {
  return (
    <Panel title="If you join">
      <Facts
        items={[
          ['You can', rightsText(link)],
          ['Space used', storageText(link)],
          ['To leave', 'Open Settings at any time. Leaving frees the space.']
        ]}
      />
    </Panel>
  )
}

/** Prefers the inviter's name if the cluster has the default name, which tells a guest nothing. */
const titleOf = ({ clusterName, inviter }: JoinLink): string =>
  clusterName === 'ipfs-cluster' && inviter !== undefined
    ? `Join the cluster of ${inviter}`
    : `Join ${displayName(clusterName)}`

function Lead ({ link: { clusterName, inviter } }: { readonly link: JoinLink }): JSX.Element {
  return (
    <>
      {inviter === undefined ? 'Use this cluster’s files' : (
        <>
          The machine “<bdi>{inviter}</bdi>” invites you to use the files of “<bdi>{displayName(clusterName)}</bdi>”
        </>
      )} on this device. There is nothing to install, and it runs only while this page is open.
    </>
  )
}

function TechnicalDetails ({ link }: { readonly link: JoinLink }): JSX.Element {
  const { invitation } = link
  return (
    <details class="more">
      <summary>Technical details</summary>
      <Facts
        items={[
          ['Role', link.role],
          invitation === undefined
            ? ['Trusted machines', <Trusted key="trusted" link={link} />]
            : ['Invitation expires', invitation.expiresAt === undefined ? 'Never' : formatTime(invitation.expiresAt)],
          ['Connects through', plural(link.addresses.length, 'address', 'addresses')],
          ['Browser copies', `${link.allowLightPeers ? 'Count' : 'Do not count'} toward a file’s number of copies`]
        ]}
      />
      <p class="field-note">The names on this page come from the link, and are not verified.</p>
      {invitation === undefined && (
        <p class="field-note">
          The link does not enforce your role. Only <code>trusted_peers</code> on the other machines does.
        </p>
      )}
    </details>
  )
}

/** Returns the key that identifies the cluster of a link, or undefined if the link does not reveal it. */
const keyOf = ({ invitation, secret, ...link }: JoinLink): string | undefined =>
  invitation?.clusterKey ?? (secret === undefined ? undefined : clusterKey({ ...link, secret }))

interface Props {
  readonly link: JoinLink
  readonly onJoined: (peer: WebPeer, keepSecret: boolean) => void
  readonly onCancel: () => void
}

export function JoinPage ({ link, onJoined, onCancel }: Props): JSX.Element {
  const [name, setName] = useState(deviceName)
  const [secret, setSecret] = useState('')
  const tab = rememberedTab()
  const hasJoined = tab?.clusterKey !== undefined && tab.clusterKey === keyOf(link)
  const [keepSecret, setKeepSecret] = useState(!hasJoined || tab.keepSecret)
  const [busy, setBusy] = useState(false)
  const [error, setError] = useState<string>()
  const missing = missingApis()
  const other = tab !== undefined && tab.name !== link.clusterName ? tab.name : undefined
  const needsSecret = link.secret === undefined && link.invitation === undefined
  const join = async (): Promise<void> => {
    if (needsSecret && !isSecret(secret)) return setError('The secret must be 64 characters (0–9, a–f).')
    setBusy(true)
    setError(undefined)
    try {
      const peer = await startTabPeer({
        join: link,
        name: hasJoined ? undefined : name.trim().slice(0, maxDeviceName) || undefined,
        keepSecret,
        ...needsSecret ? { secret: secret.trim().toLowerCase() } : {}
      })
      onJoined(peer, keepSecret)
    } catch (failure) {
      setError(`Could not join: ${problemText(failure)}`)
      setBusy(false)
    }
  }
  if (hasJoined) {
    return (
      <ConnectFrame title={displayName(link.clusterName)} lead="This browser has already joined this cluster.">
        {error !== undefined && <Notice tone="error">{error}</Notice>}
        <div class="form-actions">
          <Button tone="primary" busy={busy} autofocus onClick={() => void join()}>Continue</Button>
          <Button onClick={onCancel} disabled={busy}>Cancel</Button>
        </div>
      </ConnectFrame>
    )
  }
  return (
    <ConnectFrame
      title={titleOf(link)}
      lead={<Lead link={link} />}
    >
      <Terms link={link} />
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
            {needsSecret && (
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
            {link.invitation === undefined && (
              <Checkbox
                label="Stay logged in on this device"
                checked={keepSecret}
                onChange={setKeepSecret}
                hint="Otherwise, you must enter the cluster’s secret each time."
              />
            )}
            {error !== undefined && <Notice tone="error">{error}</Notice>}
            <div class="form-actions">
              <Button type="submit" tone="primary" busy={busy} autofocus={!needsSecret}>
                {busy ? 'Joining…' : 'Join'}
              </Button>
              <Button onClick={onCancel} disabled={busy}>Cancel</Button>
            </div>
          </form>
        )}
      <TechnicalDetails link={link} />
    </ConnectFrame>
  )
}
