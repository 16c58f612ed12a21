/** The dialog that shows the member list, and lets the user change a machine's role, or the list's mode or key. */
import type { JSX } from 'preact'
import { useState } from 'preact/hooks'
import { clientOf } from '../../../../src/api/client/client-of.ts'
import { type ListedPeer, memberListApi, type MemberListStatus } from '../../../../src/api/definitions/member-list.ts'
import { type AccessChange, keyNotes, modeEffects, nameOf, statusNotes } from '../../../../src/api/overview/access.ts'
import { activeCount, roleCriteria } from '../../../../src/api/overview/criteria.ts'
import { isClosedTab } from '../../../../src/features/access/types.ts'
import { unlessNotFound } from '../../session/optional-route.ts'
import type { Session } from '../../session/session.ts'
import { asAdmin } from '../../ui/admin.tsx'
import { Button, confirm, Dialog, Failure, Loading, Notice, Tag, useLoaded, valueOf } from '../../ui/index.ts'
import { Shortlist } from '../../ui/shortlist.tsx'
import { ChangeDialog, PeerRow, peerText, type Pending, Sentences } from './access-change.tsx'
import { ForgetTabsDialog } from './forget-tabs.tsx'

type OnChange = (change: AccessChange) => void

function RoleButtons ({ peer, onChange }: { readonly peer: ListedPeer, readonly onChange: OnChange }): JSX.Element {
  return (
    <>
      {(['member', 'reader', 'revoked'] as const).filter((role) => role !== peer.role).map((role) => (
        <Button key={role} tone="quiet" onClick={() => onChange({ peer: peer.id, name: nameOf(peer), role })}>
          {role === 'revoked' ? 'Revoke…' : `Make ${role}…`}
        </Button>
      ))}
    </>
  )
}

/** Explains each mode in one sentence, and marks the current one. */
function Modes ({ current }: { readonly current: MemberListStatus['mode'] }): JSX.Element {
  return (
    <ul class="modes" aria-label="Modes">
      {Object.entries(modeEffects).map(([mode, effect]) => (
        <li key={mode} aria-current={mode === current}>
          <strong>{mode}</strong>: {effect}. {mode === current && <Tag>current mode</Tag>}
        </li>
      ))}
    </ul>
  )
}

function Roles ({ list, onChange }: { readonly list: MemberListStatus, readonly onChange: OnChange }): JSX.Element {
  const { key, isManager, peers } = list
  return (
    <>
      {key !== undefined && <Modes current={list.mode} />}
      {/* The first note describes the mode. */}
      <Sentences texts={statusNotes(list).slice(key === undefined ? 0 : 1)} />
      {key !== undefined && !isManager && (
        <Notice>To change roles, open the dashboard of a manager. If all managers are lost, replace the key.</Notice>
      )}
      <Shortlist all={peers} size={activeCount(peers)} criteria={roleCriteria} textOf={peerText}>
        {(shown) => (
          <ul class="roles" aria-label="Roles">
            {shown.map((peer) => (
              <PeerRow key={peer.id} peer={peer}>
                {isManager && peer.role !== 'manager' && <RoleButtons peer={peer} onChange={onChange} />}
              </PeerRow>
            ))}
          </ul>
        )}
      </Shortlist>
    </>
  )
}

export function AccessDialog (
  { session, onClose }: { readonly session: Session, readonly onClose: () => void }
): JSX.Element {
  const [loaded, reload] = useLoaded(
    session,
    'member list',
    async (signal) => await unlessNotFound(clientOf(memberListApi, session.client.json, { signal }).memberList()),
    ['member:changed']
  )
  const list = valueOf(loaded)
  const [pending, setPending] = useState<Pending>()
  const [forgetting, setForgetting] = useState<Pending['calls']>()
  const [failure, setFailure] = useState<unknown>()
  const withCalls = (work: (calls: Pending['calls']) => Promise<void>): void => {
    setFailure(undefined)
    asAdmin(session, async (client) => await work(clientOf(memberListApi, client.json))).catch(setFailure)
  }
  const begin: OnChange = (change) => withCalls(async (calls) => setPending({ calls, change }))
  const end = (): void => {
    setPending(undefined)
    setForgetting(undefined)
    reload()
  }
  const keyAction = list?.key === undefined ? 'Create a member list' : 'Replace the key'
  const createKey = (before: MemberListStatus): void =>
    withCalls(async (calls) => {
      const text = keyNotes(before).join(' ')
      if (await confirm({ title: `${keyAction}?`, text, action: keyAction, danger: true })) await calls.memberKey()
      reload()
    })
  if (pending !== undefined) return <ChangeDialog session={session} {...pending} onClose={end} />
  const closedTabs = list?.isManager === true ? list.peers.filter(isClosedTab) : []
  if (forgetting !== undefined) return <ForgetTabsDialog calls={forgetting} tabs={closedTabs} onClose={end} />
  const actions = list && (
    <>
      {closedTabs.length > 0 && (
        <Button tone="quiet" onClick={() => withCalls(async (calls) => setForgetting(calls))}>
          Forget closed browsers…
        </Button>
      )}
      <Button tone="quiet" onClick={() => createKey(list)}>{keyAction}…</Button>
      {list.isManager
        && (['restricted', 'closed'] as const).filter((mode) => mode !== list.mode).map((mode) => (
          <Button key={mode} onClick={() => begin({ mode })}>Switch to {mode}…</Button>
        ))}
    </>
  )
  return (
    <Dialog title="Access" wide onClose={onClose} actions={actions}>
      {loaded.kind === 'loading' && <Loading />}
      {loaded.kind === 'failed' && <Failure what="Could not load the member list" error={loaded.error} />}
      {loaded.kind === 'loaded' && list === undefined && (
        <p>To manage access, open the dashboard of a machine that runs a current pinswarm.</p>
      )}
      {failure !== undefined && <Failure what="Could not change the member list" error={failure} />}
      {list !== undefined && <Roles list={list} onChange={begin} />}
    </Dialog>
  )
}
