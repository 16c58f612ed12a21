/** Shows a join link as text and as a QR code. */
import type { JSX } from 'preact'
import { useMemo, useState } from 'preact/hooks'
import encodeQR from 'qr'
import '../styles/invite.css'
import type { JoinRole } from '../../../src/join/join-link.ts'
import { encodeJoinFragment } from '../../../src/join/join-link.ts'
import type { Session } from '../session/session.ts'
import {
  Checkbox,
  Choice,
  CopyButton,
  Dialog,
  ErrorState,
  LinkButton,
  Loading,
  Notice,
  useLoaded
} from '../ui/index.ts'

interface Invite {
  readonly url: string
  readonly hasSecret: boolean
  /** True if only a browser on the same machine can reach the link's addresses. */
  readonly isLocal: boolean
}

const isLoopback = (address: string): boolean => /^\/(ip4\/127\.|ip6\/::1\/|dns[46]?\/localhost\/)/.test(address)
/** Returns the page URL without its fragment, so that invitees open the same dashboard. */
const pageUrl = (): string => location.href.replace(/#.*$/, '')

async function createInvite (session: Session, role: JoinRole, secret: boolean, signal: AbortSignal): Promise<Invite> {
  const of = (
    fragment: string,
    hasSecret: boolean,
    addresses: readonly { readonly toString: () => string }[]
  ): Invite => ({
    url: `${pageUrl()}#${fragment}`,
    hasSecret,
    isLocal: addresses.length > 0 && addresses.every((address) => isLoopback(address.toString()))
  })
  if (session.peer !== undefined) {
    // A browser peer invites others with the link that it used to join, but without the secret.
    const { joined } = session.peer
    return of(encodeJoinFragment({ ...joined, role, secret: undefined }), false, joined.addresses)
  }
  const { fragment, hasSecret, addresses } = await (session.inviter?.() ?? session.client).invite({
    role,
    secret,
    signal
  })
  return of(fragment, hasSecret, addresses)
}

/**
 * Returns the QR code matrix, or undefined if the text is too long. A link with many trusted peers can exceed the
 * limit.
 */
function rowsOf (text: string): boolean[][] | undefined {
  try {
    return encodeQR(text, 'raw', { ecc: 'low', border: 4 })
  } catch {
    return undefined
  }
}

export function QrCode ({ text }: { readonly text: string }): JSX.Element {
  const rows = useMemo(() => rowsOf(text), [text])
  if (rows === undefined) return <p class="muted">This link is too long for a QR code.</p>
  const path = rows.map((row, y) => row.map((dark, x) => dark ? `M${x} ${y}h1v1h-1z` : '').join('')).join('')
  return (
    <svg
      class="qr"
      viewBox={`0 0 ${rows.length} ${rows.length}`}
      role="img"
      aria-label="The join link as a QR code"
      shape-rendering="crispEdges"
    >
      <rect width={rows.length} height={rows.length} fill="#fff" />
      <path d={path} fill="#000" />
    </svg>
  )
}

function InviteView (
  { invite: { url, hasSecret, isLocal }, isExplained }: { readonly invite: Invite, readonly isExplained: boolean }
): JSX.Element {
  const isPlain = url.startsWith('http://') && !/^http:\/\/(localhost|127\.|\[::1\])/.test(url)
  return (
    <div class="invite">
      <QrCode text={url} />
      <div class="invite-text">
        <p class="invite-link mono" data-testid="join-link" role="region" aria-label="The join link" tabIndex={0}>
          {url}
        </p>
        <div class="view-actions">
          <CopyButton text={url} label="Copy the link" caption="Copy" />
          <LinkButton href={url} icon="open" external>Open in a new tab</LinkButton>
        </div>
        <p class="muted">
          Open the link in a browser to join the cluster, or pass it to <code>pinswarm join</code> on a server.
        </p>
        {hasSecret && <Notice tone="warning">This link contains the cluster secret. Treat it like a password.</Notice>}
        {!hasSecret && !isExplained && (
          <Notice>This link does not contain the secret. Recipients must enter it to join.</Notice>
        )}
        {isLocal && (
          <Notice tone="warning">
            This link works only on the peer’s own machine, because the peer accepts only local browser connections.
          </Notice>
        )}
        {isPlain && (
          <Notice tone="warning">
            Browsers can join only over HTTPS or on localhost. To create an HTTPS link, see{' '}
            <code>pinswarm invite --help</code>.
          </Notice>
        )}
      </div>
    </div>
  )
}

export function InviteDialog (
  { session, onClose }: { readonly session: Session, readonly onClose: () => void }
): JSX.Element {
  const [role, setRole] = useState<JoinRole>('member')
  const [secret, setSecret] = useState(true)
  const isTab = session.mode === 'tab'
  /**
   * True if the peer withheld the cluster secret. The peer shares the secret only with clients that have credentials or
   * the invite token.
   */
  const [isRefused, setRefused] = useState(false)
  const [loaded, reload] = useLoaded(session, `invite ${role} ${String(secret)}`, async (signal) => {
    const invite = await createInvite(session, role, secret, signal)
    setRefused(secret && !isTab && !invite.hasSecret)
    return invite
  })
  return (
    <Dialog title="Invite to this cluster" wide onClose={onClose}>
      <Choice label="Role" value={role} options={[['member', 'Member'], ['reader', 'Reader']]} onChange={setRole} />
      <p class="muted">
        {role === 'reader'
          ? 'Readers sync the pinset but cannot change it. '
          : 'Members can change the pinset if the other peers trust them. '}Roles are enforced only by trusted_peers in
        the other peers’ configuration.
      </p>
      {isRefused && (
        <Notice>
          This link does not contain the secret. Recipients must enter it to join. For a link with the secret, run{' '}
          <code>pinswarm invite</code> on the peer’s machine.
        </Notice>
      )}
      {!isTab && !isRefused && (
        <Checkbox
          label="Include the secret in the link"
          checked={secret}
          onChange={setSecret}
          hint="Otherwise, recipients must enter the secret to join."
        />
      )}
      {loaded.kind === 'loading' && <Loading text="Creating the link…" />}
      {loaded.kind === 'failed' && <ErrorState title="Could not create a link" error={loaded.error} onRetry={reload} />}
      {loaded.kind === 'loaded' && <InviteView invite={loaded.value} isExplained={isRefused} />}
    </Dialog>
  )
}
