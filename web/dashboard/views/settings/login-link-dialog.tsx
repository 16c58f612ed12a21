/** The dialog that creates a login link, for a new customer or an existing one. */
import type { JSX } from 'preact'
import { useState } from 'preact/hooks'
import type { ClusterClient } from '../../../../src/api/client.ts'
import { clientOf } from '../../../../src/api/client/client-of.ts'
import type { TokenInfo } from '../../../../src/api/client/tokens.ts'
import { isLoopbackUrl } from '../../../../src/api/client/url-reach.ts'
import { customersApi } from '../../../../src/api/definitions/customers.ts'
import type { Customer } from '../../../../src/features/customers/views.ts'
import type { Session } from '../../session/session.ts'
import { Select } from '../../ui/field.tsx'
import { Button, Dialog, Failure, Field, formatTime, Notice, useAction } from '../../ui/index.ts'
import { apiAddress } from '../connect/connect.tsx'
import { LinkCard } from '../share/link-card.tsx'
import { sizeText } from './forms.tsx'
import { typedSize } from './typed-size.ts'

const plans = {
  links: ['Store and share', 'The customer can create links to their files.'],
  files: ['Store only', 'The customer cannot create links.'],
  encrypted: ['Encrypted only', 'The customer must encrypt every file, and cannot create links.']
} as const
type Plan = keyof typeof plans

const planOf = ({ scopes, requiresEncryption }: TokenInfo): Plan =>
  requiresEncryption === true ? 'encrypted' : scopes.includes('share') ? 'links' : 'files'

interface Props {
  readonly session: Session
  /** It has admin rights. */
  readonly client: ClusterClient
  /** The customers whose names a new one may not get, because it would then have their files. */
  readonly taken?: readonly Customer[]
  /** Set for an existing customer. */
  readonly existing?: { readonly customer: Customer, readonly tokens: readonly TokenInfo[] }
  readonly onClose: () => void
}

function addressWarning (url: string): string | undefined {
  if (isLoopbackUrl(url)) return 'This address works only on this computer.'
  return url.startsWith('http:')
    ? 'This address is not encrypted, so others on the network could read the token.'
    : undefined
}

export function LoginLinkDialog ({ session, client, taken = [], existing, onClose }: Props): JSX.Element {
  const { customer, tokens = [] } = existing ?? {}
  const [owner, setOwner] = useState(customer?.owner ?? '')
  const [quota, setQuota] = useState(sizeText(customer?.maxBytes ?? 10e9))
  const [plan, setPlan] = useState<Plan>(() => tokens.map(planOf).at(-1) ?? 'links')
  const [address, setAddress] = useState(session.url ?? '')
  const [link, setLink] = useState<{ readonly url: string, readonly expiresAt: number | undefined }>()
  const [isBusy, error, run] = useAction()
  const url = apiAddress(address)
  const warning = url && addressWarning(url)

  const create = async (): Promise<void> => {
    if (url === undefined) throw new Error('the address must be a URL, such as https://store.example.org')
    if (taken.some((each) => each.owner === owner)) {
      throw new Error(`“${owner}” is already in the list of customers. Change or resume that account`)
    }
    const maxBytes = customer?.maxBytes ?? typedSize('the quota', quota)
    const { token, loginExpiresAt } = await client.tokens.create({
      owner,
      scopes: plan === 'links' ? ['publish', 'share'] : ['publish'],
      maxBytes,
      requiresEncryption: plan === 'encrypted' || undefined,
      login: true
    })
    if (customer?.maxBytes === undefined) {
      await clientOf(customersApi, client.json).customerSet({ owner, body: { maxBytes } })
    }
    for (const old of tokens) if (old.loginExpiresAt !== undefined) await client.tokens.revoke(old.id)
    setLink({ url: `${url}/webui/#login=${token}`, expiresAt: loginExpiresAt })
  }
  const submit = (event: Event): void => {
    event.preventDefault()
    run(create)
  }

  if (link !== undefined) {
    return (
      <Dialog title={`Login link for ${owner}`} onClose={onClose} actions={<Button onClick={onClose}>Done</Button>}>
        <p>Send this link to {owner}. It works once, until {formatTime(link.expiresAt)}, and is not shown again.</p>
        <LinkCard url={link.url} />
      </Dialog>
    )
  }
  return (
    <Dialog title={customer === undefined ? 'New customer' : `New login link for ${owner}`} onClose={onClose}>
      <form class="form" onSubmit={submit}>
        {customer === undefined
          ? (
            <Field
              label="Customer ID"
              value={owner}
              onInput={setOwner}
              hint="Use a–z, 0–9, _ and -. Every machine sees it."
              autofocus
              required
            />
          )
          : <p>It replaces any link that was not used. Devices that are logged in stay so.</p>}
        {customer?.maxBytes === undefined && <Field label="Quota" value={quota} onInput={setQuota} required />}
        <Select
          label="Rights"
          value={plan}
          options={Object.entries(plans).map(([key, [title]]) => [key as Plan, title])}
          onChange={setPlan}
        />
        <p class="field-note">{plans[plan][1]}</p>
        <Field
          label="Address of this server"
          value={address}
          onInput={setAddress}
          hint="The address under which the customer reaches it."
          mono
          required
        />
        {warning && <Notice tone="warning">{warning}</Notice>}
        {error !== undefined && <Failure what="Could not create the link" error={error} />}
        <div class="dialog-actions">
          <Button onClick={onClose}>Cancel</Button>
          <Button tone="primary" type="submit" busy={isBusy}>Create the login link</Button>
        </div>
      </form>
    </Dialog>
  )
}
