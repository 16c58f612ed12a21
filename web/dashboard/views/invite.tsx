/** The Invite dialog: shows a join link that works, or the one step that is needed to get one. */
import type { JSX } from 'preact'
import { useState } from 'preact/hooks'
import { clientOf } from '../../../src/api/client/client-of.ts'
import { joinPageApi } from '../../../src/api/definitions/join-page.ts'
import '../styles/invite.css'
import type { JoinLink, JoinRole } from '../../../src/join/join-link.ts'
import { decodeJoinLink } from '../../../src/join/join-link.ts'
import type { JoinPageState } from '../../../src/join/join-page.ts'
import { httpStatus } from '../problem.ts'
import type { Session } from '../session/session.ts'
import { asAdmin } from '../ui/admin.tsx'
import {
  Button,
  Checkbox,
  Choice,
  CopyButton,
  Dialog,
  ErrorState,
  Failure,
  LinkButton,
  Loading,
  Notice,
  useLoaded
} from '../ui/index.ts'
import type { InviteLink } from './invite/links.ts'
import { inviteLinks } from './invite/links.ts'
import { QrCode } from './invite/qr-code.tsx'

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
    return { link: { ...joined, role: role ?? joined.role, secret: undefined }, joinPage: undefined }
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

const instructions: Readonly<Record<InviteLink['reach'], string>> = {
  'this computer': 'This link works only on the machine that runs pinswarm.',
  'same network': 'Scan the code with a phone that is on the same network as the machine.',
  anywhere: 'Scan the code with a phone, or send the link.'
}

function CertificateNote ({ fingerprint }: { readonly fingerprint: string }): JSX.Element {
  return (
    <Notice>
      <p>
        <strong>The phone will warn that the connection is not private</strong>, because this machine made its own
        certificate. Choose Advanced, then Proceed (Safari: Show Details, then visit this website).
      </p>
      <details>
        <summary>Is that safe?</summary>
        <p>
          On a network that you trust, yes. Elsewhere, someone could pose as this machine and learn the secret, so first
          check that the browser shows this SHA-256 fingerprint:{' '}
          <span class="mono invite-fingerprint">{fingerprint}</span>
        </p>
      </details>
    </Notice>
  )
}

function Links ({ links }: { readonly links: readonly InviteLink[] }): JSX.Element | null {
  const [host, setHost] = useState<string>()
  const link = links.find((each) => each.host === host) ?? links[0]
  if (link === undefined) return null
  const { url, reach, fingerprint } = link
  const options = links.map((each) =>
    [each.host, each.reach === 'this computer' ? 'This computer' : each.host] as const
  )
  return (
    <>
      {links.length > 1 && <Choice label="Address" value={link.host} options={options} onChange={setHost} />}
      <div class="invite">
        {reach !== 'this computer' && <QrCode text={url} label="The join link as a QR code" />}
        <div class="invite-text">
          <p>{instructions[reach]}</p>
          <p class="invite-link mono" data-testid="join-link" role="region" aria-label="The join link" tabIndex={0}>
            {url}
          </p>
          <div class="view-actions">
            <CopyButton text={url} label="Copy the link" caption="Copy" />
            {reach === 'this computer' && <LinkButton href={url} icon="open" external>Open in a new tab</LinkButton>}
          </div>
          {fingerprint !== undefined && <CertificateNote fingerprint={fingerprint} />}
        </div>
      </div>
    </>
  )
}

function JoinPageSwitch (
  { session, state: { enabled, problem }, onChange }: {
    readonly session: Session,
    readonly state: JoinPageState,
    readonly onChange: () => void
  }
): JSX.Element {
  const [isBusy, setBusy] = useState(false)
  const [error, setError] = useState<unknown>()
  const change = (action: 'joinPageEnable' | 'joinPageDisable'): void => {
    setBusy(true)
    setError(undefined)
    asAdmin(session, async (client) => await clientOf(joinPageApi, client.json)[action]()).then(onChange, setError)
      .finally(() => setBusy(false))
  }
  return (
    <>
      {problem !== undefined && <Notice tone="error">The join page does not work: {problem}</Notice>}
      {enabled
        ? (
          <div class="invite-switch">
            <p class="muted">Phones connect through the join page, so leave it on while they are members.</p>
            <Button busy={isBusy} onClick={() => change('joinPageDisable')}>Turn off</Button>
          </div>
        )
        : (
          <div class="invite-switch offer">
            <p>
              <strong>Invite a phone or another computer.</strong>{' '}
              This opens one HTTPS port to your network, with only the join page and the cluster’s private connection.
              The API stays closed.
            </p>
            <Button tone="primary" busy={isBusy} onClick={() => change('joinPageEnable')}>Turn on the join page</Button>
          </div>
        )}
      {error !== undefined && <Failure what="Could not change the join page" error={error} />}
    </>
  )
}

function roleText (role: JoinRole, hasRewards: boolean): string {
  if (role === 'reader') {
    return `Readers can open files, but cannot change them.${hasRewards ? ' Storage owners join as readers.' : ''}`
  }
  return 'Members can add and remove files if the other machines trust them.'
}

export function InviteDialog (
  { session, onClose }: { readonly session: Session, readonly onClose: () => void }
): JSX.Element {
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
    <Dialog title="Invite to this cluster" wide onClose={onClose}>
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
    </Dialog>
  )
}
