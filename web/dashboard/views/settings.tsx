/** The Settings view: the peer's settings, the theme, connection details, and logging out or leaving the cluster. */
import type { JSX } from 'preact'
import { useEffect, useState } from 'preact/hooks'
import type { WebPeer } from '../../web-peer.ts'
import { explainError } from '../problem.ts'
import { hrefOf } from '../route.ts'
import type { Session } from '../session/session.ts'
import { ActionButton } from '../ui/action-button.tsx'
import {
  confirm,
  CopyText,
  ErrorState,
  Facts,
  LinkButton,
  Loading,
  Notice,
  Panel,
  useLoaded,
  ViewHead
} from '../ui/index.ts'
import { withCode } from '../ui/with-code.tsx'
import { Appearance } from './settings/appearance.tsx'
import { DeviceName } from './settings/device-name.tsx'
import { leave } from './settings/leave.tsx'
import { PeerSettings } from './settings/peer-settings.tsx'
import { StoragePanel } from './storage.tsx'

const tabRoleTexts: Readonly<Record<WebPeer['role'], string>> = {
  electing: 'checking whether another tab runs pinswarm',
  leader: 'pinswarm runs in this tab',
  follower: 'pinswarm runs in another tab of this browser',
  stopped: 'stopped'
}

function useRole (peer: WebPeer): WebPeer['role'] {
  const [role, setRole] = useState(peer.role)
  useEffect(() => {
    const onChange = (): void => {
      setRole(peer.role)
    }
    onChange()
    peer.addEventListener('role:changed', onChange)
    return () => {
      peer.removeEventListener('role:changed', onChange)
    }
  }, [peer])
  return role
}

function TabFacts ({ peer }: { readonly peer: WebPeer }): JSX.Element {
  const role = useRole(peer)
  const { joined } = peer
  return (
    <Facts
      items={[
        ['Cluster', joined.clusterName],
        [
          'Role',
          joined.role === 'reader'
            ? 'Reader: can open files, but cannot change them'
            : 'Member: can add and remove files if the other machines trust this browser'
        ],
        [
          'Trusted machines',
          joined.trustedPeers === '*'
            ? 'all machines'
            : joined.trustedPeers.length === 0
            ? 'only this machine'
            : joined.trustedPeers.map((id) => (
              <CopyText key={id.toString()} text={id.toString()} label="Copy the peer ID" />
            ))
        ],
        ['This tab', tabRoleTexts[role]]
      ]}
    />
  )
}

function ConnectionPanel ({ session }: { readonly session: Session }): JSX.Element {
  const [loaded, reload] = useLoaded(session, 'id', async (signal) => await session.client.id({ signal }), [
    'peer:connected'
  ])
  if (loaded.kind === 'loading') {
    return (
      <Panel title="About this machine">
        <Loading />
      </Panel>
    )
  }
  if (loaded.kind === 'failed') {
    return (
      <Panel title="About this machine">
        <ErrorState title="Could not load the machine’s details" error={loaded.error} onRetry={reload} />
      </Panel>
    )
  }
  const { id, peerName, version, addresses, ipfs } = loaded.value
  return (
    <Panel title="About this machine">
      <Facts
        items={[
          ['Name', peerName],
          ['Peer ID', <CopyText key="id" text={id.toString()} label="Copy the peer ID" />],
          ['Version', version],
          [
            'IPFS',
            ipfs === undefined || ipfs.error !== ''
              ? withCode(explainError(ipfs?.error ?? '–'))
              : <CopyText key="ipfs" text={ipfs.id?.toString() ?? ''} label="Copy the IPFS ID" />
          ],
          [
            'Addresses',
            addresses.length === 0
              ? 'none yet'
              : (
                <ul key="addresses" class="ids">
                  {addresses.map((address) => (
                    <li key={address.toString()}>
                      <CopyText text={address.toString()} label="Copy the address" tail={16} />
                    </li>
                  ))}
                </ul>
              )
          ]
        ]}
      />
      {session.peer !== undefined && <TabFacts peer={session.peer} />}
    </Panel>
  )
}

async function logOut (session: Session): Promise<void> {
  const text = 'This clears the saved address and credentials.'
  if (await confirm({ title: 'Log out?', text, action: 'Log out' })) await session.leave()
}

export function SettingsView ({ session }: { readonly session: Session }): JSX.Element {
  const [renames, setRenames] = useState(0)
  const isTab = session.mode === 'tab'
  return (
    <div class="view narrow">
      <ViewHead title="Settings" />
      {isTab
        ? (
          <>
            <Notice>
              These are the settings of this browser. To change the storage limit, repair, alerts or API tokens of a
              server, open that server’s dashboard.
            </Notice>
            <DeviceName session={session} onRenamed={() => setRenames(renames + 1)} />
            <StoragePanel session={session} />
          </>
        )
        : <PeerSettings session={session} onRenamed={() => setRenames(renames + 1)} />}
      <Appearance />
      <ConnectionPanel key={renames} session={session} />
      <Panel title={isTab ? 'Membership' : 'Session'}>
        <Notice>
          {isTab
            ? 'Leaving the cluster deletes all of its data from this browser.'
            : `The dashboard is connected to the machine at ${session.title}.`}
        </Notice>
        <div class="view-actions">
          <LinkButton href={hrefOf('connect')} icon="server">Switch machine</LinkButton>
          {isTab
            ? (
              <ActionButton tone="danger" icon="leave" verb="leave the cluster" run={async () => await leave(session)}>
                Leave the cluster
              </ActionButton>
            )
            : <ActionButton icon="leave" verb="log out" run={async () => await logOut(session)}>Log out</ActionButton>}
        </div>
      </Panel>
    </div>
  )
}
