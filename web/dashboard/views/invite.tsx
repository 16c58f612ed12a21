/**
 * The Invite dialog. In a cluster with a member list, it creates invitations that expire. In other clusters, it creates
 * links that can contain the cluster secret.
 */
import type { JSX } from 'preact'
import { clientOf } from '../../../src/api/client/client-of.ts'
import { memberListApi } from '../../../src/api/definitions/member-list.ts'
import '../styles/invite.css'
import { unlessNotFound } from '../session/optional-route.ts'
import type { Session } from '../session/session.ts'
import { Dialog, ErrorState, Loading, useLoaded } from '../ui/index.ts'
import { Invitations } from './invite/invitations.tsx'
import { SecretLink } from './invite/secret-link.tsx'

const Elsewhere = ({ place }: { readonly place: string }): JSX.Element => (
  <p>
    To invite someone, open the dashboard of {place}, or run <code>pinswarm invite</code> on it.
  </p>
)

function FromServer ({ session }: { readonly session: Session }): JSX.Element {
  const [loaded, reload] = useLoaded(
    session,
    'member list',
    async (signal) => await unlessNotFound(clientOf(memberListApi, session.client.json, { signal }).memberList())
  )
  if (loaded.kind === 'loading') return <Loading />
  if (loaded.kind === 'failed') {
    return <ErrorState title="Could not create a link" error={loaded.error} onRetry={reload} />
  }
  const list = loaded.value
  if (list === undefined || (list.key === undefined && list.isNew !== true)) return <SecretLink session={session} />
  if (list.mode === 'open' || list.isManager) return <Invitations session={session} isEnforced={list.mode !== 'open'} />
  const managers = list.peers.filter(({ role }) => role === 'manager').map(({ id, name }) => name || id)
  return <Elsewhere place={managers.join(' or ') || 'a manager'} />
}

export function InviteDialog (
  { session, onClose }: { readonly session: Session, readonly onClose: () => void }
): JSX.Element {
  const { peer } = session
  return (
    <Dialog title="Invite to this cluster" wide onClose={onClose}>
      {peer === undefined
        ? <FromServer session={session} />
        : peer.joined.memberListKey === undefined
        ? <SecretLink session={session} />
        : <Elsewhere place="a server of this cluster" />}
    </Dialog>
  )
}
