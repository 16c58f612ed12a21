/**
 * The invite form for a cluster without a member list. It shows a join link. If no working link can be created yet, it
 * shows what the user must do first, such as enabling the join page.
 */
import type { JSX } from 'preact'
import { useState } from 'preact/hooks'
import { clientOf } from '../../../../src/api/client/client-of.ts'
import { joinPageApi } from '../../../../src/api/definitions/join-page.ts'
import type { JoinLink, JoinRole } from '../../../../src/network/join/join-link.ts'
import { decodeJoinLink } from '../../../../src/network/join/join-link.ts'
import type { JoinPageState } from '../../../../src/network/join/join-page.ts'
import { httpStatus } from '../../problem.ts'
import type { Session } from '../../session/session.ts'
import { Checkbox, Choice, ErrorState, Loading, Notice, useLoaded } from '../../ui/index.ts'
import { inviteLinks } from './links.ts'
import { JoinPageSwitch, Links } from './parts.tsx'

interface Invitation {
  /** Undefined if browsers cannot reach the peer until the join page is enabled. */
  readonly link: JoinLink | undefined
  /** Undefined if the peer cannot serve a join page. */
  readonly joinPage: JoinPageState | undefined
}

/** Creates an invitation for the given role. If `role` is undefined, the peer uses its default. */
async function createInvitation (
  session: Session,
  role: JoinRole | undefined,
  secret: boolean,
  signal: AbortSignal
): Promise<Invitation> {
  if (session.peer !== undefined) {
    // A browser peer invites others with the link that it used to join, but without the secret.
    const { joined } = session.peer
    const { peerName: inviter } = await session.client.id({ signal })
    return { link: { ...joined, inviter, role: role ?? joined.role, secret: undefined }, joinPage: undefined }
  }
  const client = session.inviter?.() ?? session.client
  const joinPage = await clientOf(joinPageApi, client.json, { signal }).joinPage().catch(() => undefined)
  try {
    return { link: decodeJoinLink((await client.invite({ role, secret, signal })).fragment), joinPage }
  } catch (error) {
    if (joinPage === undefined || httpStatus(error) !== 409) throw error
    return { link: undefined, joinPage }
  }
}

function roleText (role: JoinRole, hasRewards: boolean): string {
  if (role === 'reader') {
    return `Readers can open files, but cannot change them.${hasRewards ? ' Storage owners join as readers.' : ''}`
  }
  return 'Members can add and remove files if the other machines trust them.'
}

export function SecretLink ({ session }: { readonly session: Session }): JSX.Element {
  const [chosenRole, setRole] = useState<JoinRole>()
  const [secret, setSecret] = useState(true)
  // Keeps the last invitation while the next one loads, so that the controls keep their place and the focus.
  const [last, setLast] = useState<Invitation & { readonly isSecretWithheld: boolean }>()
  const [loaded, reload] = useLoaded(session, `invite ${chosenRole} ${secret}`, async (signal) => {
    const invitation = await createInvitation(session, chosenRole, secret, signal)
    setLast({ ...invitation, isSecretWithheld: secret && invitation.link?.secret === undefined })
  })
  const { link, joinPage, isSecretWithheld } = last ?? {}
  const links = link === undefined ? [] : inviteLinks(new URL(location.href), link, joinPage)
  const isReachable = links.some(({ reach }) => reach !== 'this computer')
  const role = chosenRole ?? link?.role ?? 'member'
  const pageSwitch = joinPage && <JoinPageSwitch session={session} state={joinPage} onChange={reload} />
  return (
    <>
      {!isReachable && pageSwitch}
      {links.length > 0 && (
        <>
          <Choice label="Role" value={role} options={[['member', 'Member'], ['reader', 'Reader']]} onChange={setRole} />
          <p class="muted">
            {roleText(role, link?.payer !== undefined)}{' '}
            Only trusted_peers in the other machines’ configuration enforces roles.
          </p>
          {isSecretWithheld !== true && (
            <Checkbox label="Include the secret in the link" checked={secret} onChange={setSecret} />
          )}
        </>
      )}
      {loaded.kind === 'loading' && <Loading text="Creating the link…" />}
      {loaded.kind === 'failed' && <ErrorState title="Could not create a link" error={loaded.error} onRetry={reload} />}
      {loaded.kind === 'loaded' && links.length > 0 && (
        <>
          <Links links={links} />
          {link?.secret === undefined
            ? <Notice>This link does not contain the secret. Recipients must enter it to join.</Notice>
            : <Notice tone="warning">This link contains the cluster secret. Treat it like a password.</Notice>}
        </>
      )}
      {isReachable && joinPage?.enabled === true && pageSwitch}
      {loaded.kind === 'loaded' && (
        <p class="muted">
          For a server{isSecretWithheld === true && ', or for a link with the secret'}, run <code>pinswarm invite</code>
          {' '}
          on a server of this cluster.{joinPage === undefined && !isReachable && (
            <>
              {' '}
              For a phone, add <code>--phone</code>.
            </>
          )}
        </p>
      )}
    </>
  )
}
