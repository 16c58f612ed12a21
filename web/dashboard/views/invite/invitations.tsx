/** Creates, lists and cancels the invitations of a cluster with a member list. */
import type { JSX } from 'preact'
import { useState } from 'preact/hooks'
import type { ClientOf } from '../../../../src/api/client/client-of.ts'
import { clientOf } from '../../../../src/api/client/client-of.ts'
import type {
  CreatedInvitation,
  InvitationInfo,
  InvitationRequest
} from '../../../../src/api/definitions/invitations.ts'
import { invitationsApi } from '../../../../src/api/definitions/invitations.ts'
import { joinPageApi } from '../../../../src/api/definitions/join-page.ts'
import { rewardsApi } from '../../../../src/api/definitions/rewards.ts'
import type { JoinRole } from '../../../../src/network/join/join-link.ts'
import { decodeJoinLink } from '../../../../src/network/join/join-link.ts'
import { httpStatus } from '../../problem.ts'
import { optionalFeature } from '../../session/optional-route.ts'
import type { Session } from '../../session/session.ts'
import { asAdmin } from '../../ui/admin.tsx'
import { Button, Choice, CopyButton, Failure, formatTime, Notice, plural, useLoaded, valueOf } from '../../ui/index.ts'
import { inviteLinks } from './links.ts'
import { JoinPageSwitch, Links } from './parts.tsx'

const inviter = (session: Session) => (session.inviter?.() ?? session.client).json

/** Runs a request. If the session lacks the right to invite, asks for the admin token and retries with it. */
async function asInviter<T> (
  session: Session,
  work: (api: ClientOf<typeof invitationsApi>) => Promise<T>
): Promise<T | undefined> {
  try {
    return await work(clientOf(invitationsApi, inviter(session)))
  } catch (error) {
    if (httpStatus(error) !== 403) throw error
    return await asAdmin(session, async ({ json }) => await work(clientOf(invitationsApi, json)))
  }
}

const remainingUses = ({ uses = Infinity, joined }: InvitationInfo): number => uses - joined.length

const termsText = (invitation: InvitationInfo): string =>
  invitation.uses === undefined
    ? 'Admits anyone as a reader'
    : `Admits ${plural(remainingUses(invitation), invitation.role)} until ${formatTime(invitation.expiresAt)}`

interface FormProps {
  readonly defaultRole: JoinRole
  readonly isEnforced: boolean
  readonly isBusy: boolean
  readonly onCreate: (request: InvitationRequest) => void
}

function TermsForm ({ defaultRole, isEnforced, isBusy, onCreate }: FormProps): JSX.Element {
  const [role = defaultRole, setRole] = useState<JoinRole>()
  const [uses, setUses] = useState('1')
  const [expires, setExpires] = useState('7d')
  return (
    <>
      <div class="invite-terms">
        <Choice label="Role" value={role} options={[['member', 'Member'], ['reader', 'Reader']]} onChange={setRole} />
        <Choice label="Devices" value={uses} options={[['1', '1'], ['5', '5'], ['25', '25']]} onChange={setUses} />
        <Choice
          label="Valid for"
          value={expires}
          options={[['1h', '1 hour'], ['7d', '7 days'], ['30d', '30 days']]}
          onChange={setExpires}
        />
      </div>
      <p class="muted">
        {role === 'member'
          ? 'Members can open, add and remove all files.'
          : 'Readers can open all files, but cannot change them.'}
        {!isEnforced && ' This cluster is open, so roles are not enforced.'}
      </p>
      <div class="view-actions">
        <Button tone="primary" busy={isBusy} onClick={() => onCreate({ role, uses: Number(uses), expires })}>
          Create invitation
        </Button>
      </div>
    </>
  )
}

function ServerCommand ({ text }: { readonly text: string }): JSX.Element {
  const command = `pinswarm join ${text}`
  return (
    <div class="invite-text">
      <p>To add a server, run this on it:</p>
      <div class="invite-row">
        <p class="invite-link mono" role="region" aria-label="The join command" tabIndex={0}>{command}</p>
        <CopyButton text={command} label="Copy the command" caption="Copy" />
      </div>
    </div>
  )
}

export function Invitations (
  { session, isEnforced }: { readonly session: Session, readonly isEnforced: boolean }
): JSX.Element {
  const [created, setCreated] = useState<CreatedInvitation>()
  const [isBusy, setBusy] = useState(false)
  const [failure, setFailure] = useState<{ readonly what: string, readonly error: unknown }>()
  // The form works even if the following requests fail. If the session lacks the right to invite, the list of
  // invitations loads only after the user has entered the admin token.
  const [page, reloadPage] = useLoaded(
    session,
    'join page',
    async (signal) => await clientOf(joinPageApi, inviter(session), { signal }).joinPage()
  )
  const [all, reloadList] = useLoaded(
    session,
    'invitations',
    async (signal) => await clientOf(invitationsApi, inviter(session), { signal }).invitations()
  )
  const [rewards] = useLoaded(
    session,
    'rewards',
    async (signal) => await optionalFeature(session, rewardsApi.rewards, signal)
  )
  const run = (what: string, work: (api: ClientOf<typeof invitationsApi>) => Promise<void>): void => {
    setBusy(true)
    setFailure(undefined)
    asInviter(session, work).then(reloadList, (error: unknown) => setFailure({ what, error })).finally(() =>
      setBusy(false)
    )
  }
  const create = (body: InvitationRequest): void =>
    run('Could not create the invitation', async (api) => setCreated(await api.invitationCreate({ body })))
  const cancel = (id: string): void =>
    run('Could not cancel the invitation', async (api) => await api.invitationCancel({ id }))
  const showAll = (): void => {
    setCreated(undefined)
    reloadList()
  }

  const joinPage = valueOf(page)
  const pageSwitch = joinPage && <JoinPageSwitch session={session} state={joinPage} onChange={reloadPage} />
  const link = created && decodeJoinLink(created.fragment)
  if (created !== undefined && link !== undefined) {
    const links = inviteLinks(new URL(location.href), link, joinPage)
    return (
      <>
        <Notice tone="warning">
          {termsText(created)}. Treat it like a password, and keep this machine running until it is used.
        </Notice>
        {links.every(({ reach }) => reach === 'this computer') && pageSwitch}
        <Links links={links} />
        {created.text !== undefined && <ServerCommand text={created.text} />}
        <div class="view-actions">
          <Button onClick={showAll}>All invitations</Button>
        </div>
      </>
    )
  }
  const open = valueOf(all)?.filter((each) => remainingUses(each) > 0) ?? []
  return (
    <>
      <TermsForm
        defaultRole={valueOf(rewards) === undefined ? 'member' : 'reader'}
        isEnforced={isEnforced}
        isBusy={isBusy}
        onCreate={create}
      />
      {failure !== undefined && <Failure {...failure} />}
      {open.length > 0 && (
        <ul class="invite-list" aria-label="Open invitations">
          {open.map((each) => (
            <li key={each.id} class="invite-row">
              <p>
                <span class="mono muted">{each.id}</span> {termsText(each)}
              </p>
              <Button disabled={isBusy} onClick={() => cancel(each.id)}>Cancel invitation</Button>
            </li>
          ))}
        </ul>
      )}
      {joinPage?.enabled === true && pageSwitch}
    </>
  )
}
