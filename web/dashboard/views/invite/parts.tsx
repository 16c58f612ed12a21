/** Components of the Invite dialog that are used both with and without a member list. */
import type { JSX } from 'preact'
import { useState } from 'preact/hooks'
import { clientOf } from '../../../../src/api/client/client-of.ts'
import { joinPageApi } from '../../../../src/api/definitions/join-page.ts'
import type { JoinPageState } from '../../../../src/network/join/join-page.ts'
import type { Session } from '../../session/session.ts'
import { asAdmin } from '../../ui/admin.tsx'
import { Button, Choice, CopyButton, Failure, LinkButton, Notice } from '../../ui/index.ts'
import type { InviteLink } from './links.ts'
import { QrCode } from './qr-code.tsx'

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

export function Links ({ links }: { readonly links: readonly InviteLink[] }): JSX.Element | null {
  const [host, setHost] = useState<string>()
  const link = links.find((each) => each.host === host) ?? links[0]
  if (link === undefined) return null
  const { url, reach, fingerprint, ports } = link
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
          {ports !== undefined && <p class="muted">{ports}</p>}
          {fingerprint !== undefined && <CertificateNote fingerprint={fingerprint} />}
        </div>
      </div>
    </>
  )
}

export function JoinPageSwitch (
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
