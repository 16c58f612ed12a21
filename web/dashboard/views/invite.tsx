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

interface Offer {
  readonly url: string
  readonly hasSecret: boolean
  /** True if only a browser on the same machine can reach the link's addresses. */
  readonly isLocal: boolean
}

const isLoopback = (address: string): boolean => /^\/(ip4\/127\.|ip6\/::1\/|dns[46]?\/localhost\/)/.test(address)
/** Returns the page URL without its fragment, so that invitees open the same dashboard. */
const pageUrl = (): string => location.href.replace(/#.*$/, '')

async function offer (session: Session, role: JoinRole, secret: boolean, signal: AbortSignal): Promise<Offer> {
  const of = (
    fragment: string,
    hasSecret: boolean,
    addresses: readonly { readonly toString: () => string }[]
  ): Offer => ({
    url: `${pageUrl()}#${fragment}`,
    hasSecret,
    isLocal: addresses.length > 0 && addresses.every((address) => isLoopback(address.toString()))
  })
  if (session.peer !== undefined) {
    // A tab shares the link that it joined with, minus the secret.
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

function OfferView (
  { offered: { url, hasSecret, isLocal }, isExplained }: { readonly offered: Offer, readonly isExplained: boolean }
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
          <CopyButton text={url} label="Copy the link" words="Copy" />
          <LinkButton href={url} icon="open" external>Open in a new tab</LinkButton>
        </div>
        <p class="muted">
          Opened in a browser, it makes the page a member. On a machine with pinswarm, <code>pinswarm join</code>{' '}
          takes it, too.
        </p>
        {hasSecret && (
          <Notice tone="warning">The link holds the cluster secret: pass it on as you would a password.</Notice>
        )}
        {!hasSecret && !isExplained && (
          <Notice>The link does not hold the secret: whoever opens it is asked for it.</Notice>
        )}
        {isLocal && (
          <Notice tone="warning">
            The peer listens for browsers on this machine only: the link works here and nowhere else.
          </Notice>
        )}
        {isPlain && (
          <Notice tone="warning">
            Browsers let a page become a member only on https or on localhost. Elsewhere the link needs an https
            address: see <code>pinswarm invite --help</code>.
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
    const made = await offer(session, role, secret, signal)
    setRefused(secret && !isTab && !made.hasSecret)
    return made
  })
  return (
    <Dialog title="Invite to this cluster" wide onClose={onClose}>
      <Choice label="Role" value={role} options={[['member', 'Member'], ['reader', 'Reader']]} onChange={setRole} />
      <p class="muted">
        {role === 'reader'
          ? 'A reader follows the pinset and changes nothing. '
          : 'A member may change the pinset where others trust it. '}Only trusted_peers in the configuration of the
        other peers enforces this.
      </p>
      {isRefused && (
        <Notice>
          The link does not hold the secret: whoever opens it is asked for it. A link with the secret is printed where
          the peer runs, by <code>pinswarm invite</code>.
        </Notice>
      )}
      {!isTab && !isRefused && (
        <Checkbox
          label="Put the secret into the link"
          checked={secret}
          onChange={setSecret}
          hint="Without it the newcomer is asked for the secret."
        />
      )}
      {loaded.kind === 'loading' && <Loading text="Making the link…" />}
      {loaded.kind === 'failed' && <ErrorState title="No link could be made" error={loaded.error} onRetry={reload} />}
      {loaded.kind === 'loaded' && <OfferView offered={loaded.value} isExplained={isRefused} />}
    </Dialog>
  )
}
