/** Lists, creates and revokes the scoped API tokens of a server. */
import type { JSX } from 'preact'
import { useState } from 'preact/hooks'
import { isScope } from '../../../../src/api/auth/scopes.ts'
import type { TokenClient, TokenInfo } from '../../../../src/api/client/tokens.ts'
import { formatBytes, plural } from '../../../../src/api/overview/format.ts'
import type { Session } from '../../session/session.ts'
import type { SettingsAccess } from '../../ui/admin.tsx'
import { Select } from '../../ui/field.tsx'
import {
  Button,
  confirm,
  CopyText,
  Dialog,
  Failure,
  Field,
  formatTime,
  Notice,
  useAction,
  useInterval,
  useLoaded
} from '../../ui/index.ts'

/** The maximum number of tokens to list. A limit is needed because a web app can have thousands of upload tokens. */
const maxShown = 20

/** The rights that a token can be given, as pairs of comma-separated scopes and a label. */
const rights = [
  ['read', 'Read'],
  ['read,pin', 'Read and add'],
  ['read,pin,unpin', 'Read, add and remove'],
  ['read,pin,unpin,share', 'Read, add, remove and share'],
  ['admin', 'Everything, including settings']
] as const
const lifetimes = [['720h', 'In 30 days'], ['8760h', 'In a year'], ['', 'Never']] as const

function describe (
  { owner, scopes, namePrefix: prefix, maxPins, maxBytes, requiresEncryption, expiresAt: end, loginExpiresAt }:
    TokenInfo
): string {
  return [
    scopes.includes('publish')
      ? `Upload${scopes.includes('share') ? ' and share' : ''} in users/${owner}/`
      : rights.find(([list]) => list === scopes.join())?.[1] ?? scopes.join(', '),
    ...prefix === undefined ? [] : [`names that start with “${prefix}”`],
    ...maxPins === undefined ? [] : [`at most ${maxPins} files`],
    ...maxBytes === undefined ? [] : [`at most ${formatBytes(maxBytes)}`],
    ...requiresEncryption === true ? ['requires encryption'] : [],
    ...loginExpiresAt === undefined
      ? []
      : [loginExpiresAt > Date.now() ? 'login link not used yet' : 'login link expired'],
    end === undefined ? 'never expires' : `${end > Date.now() ? 'expires' : 'expired'} ${formatTime(end)}`
  ].join(' · ')
}

const openApiNote =
  'This API has no password, so a token restricts nothing: anyone who can reach it can add and remove files, with any token or none.'

function CreateDialog (
  { calls, isOpenApi, onClose }: {
    readonly calls: TokenClient,
    readonly isOpenApi: boolean,
    readonly onClose: () => void
  }
): JSX.Element {
  const [owner, setOwner] = useState('')
  const [scopes, setScopes] = useState<string>('read,pin')
  const [expires, setExpires] = useState<string>('8760h')
  const [token, setToken] = useState<string>()
  const [isBusy, error, run] = useAction()
  const submit = (event: Event): void => {
    event.preventDefault()
    const request = { owner, scopes: scopes.split(',').filter(isScope), expires: expires || undefined }
    run(async () => setToken((await calls.create(request)).token))
  }
  return (
    <Dialog title="New API token" onClose={onClose}>
      {isOpenApi && <Notice tone="warning">{openApiNote}</Notice>}
      {token === undefined
        ? (
          <form class="dialog-content" onSubmit={submit}>
            <Field
              label="Token name"
              value={owner}
              onInput={setOwner}
              hint="Letters, digits and . _ @ + -. It is recorded as the owner of the files added with the token."
              autofocus
              required
            />
            <Select label="Rights" value={scopes} options={rights} onChange={setScopes} />
            <Select label="Expires" value={expires} options={lifetimes} onChange={setExpires} />
            {error !== undefined && <Failure what="Could not create the token" error={error} />}
            <div class="dialog-actions">
              <Button onClick={onClose}>Cancel</Button>
              <Button tone="primary" type="submit" busy={isBusy}>Create token</Button>
            </div>
          </form>
        )
        : (
          <>
            <p>Copy the token now. It is not shown again.</p>
            <CopyText text={token} label="Copy the token" />
            <div class="dialog-actions">
              <Button tone="primary" onClick={onClose}>Done</Button>
            </div>
          </>
        )}
    </Dialog>
  )
}

/** Requires an `access` with admin rights. */
export function Tokens (
  { session, access: { client, settings } }: { readonly session: Session, readonly access: SettingsAccess }
): JSX.Element {
  const [loaded, reload] = useLoaded(session, 'tokens', async (signal) => await client.tokens.list({ signal }))
  useInterval(reload, 10_000)
  const [search, setSearch] = useState('')
  const all = loaded.kind === 'loaded' ? loaded.value : []
  const found = all.filter(({ owner }) => owner.toLowerCase().includes(search.trim().toLowerCase()))
  const [isCreating, setCreating] = useState(false)
  const [, error, run] = useAction()
  const revoke = async ({ id, owner }: TokenInfo): Promise<void> => {
    const text = settings.requires_login
      ? 'Programs that use this token lose access at once. Their files are kept.'
      : `${openApiNote} Revoking it ends only its admin rights and its right to invite, if it has any.`
    if (!await confirm({ title: `Revoke “${owner}”?`, text, action: 'Revoke', danger: true })) return
    await client.tokens.revoke(id).finally(reload)
  }
  const close = (): void => {
    setCreating(false)
    reload()
  }
  return (
    <>
      {!settings.requires_login && (
        <Notice tone="warning">
          {openApiNote} To require a password, set <code>api.restapi.basic_auth_credentials</code> and restart pinswarm.
        </Notice>
      )}
      {loaded.kind === 'failed' && <Failure what="Could not load the tokens" error={loaded.error} />}
      {(all.length > maxShown || search !== '') && (
        <Field
          label="Find a token by name"
          value={search}
          onInput={setSearch}
          hint={`Showing ${Math.min(found.length, maxShown)} of ${plural(all.length, 'token')}.`}
        />
      )}
      {found.slice(0, maxShown).map((token) => (
        <div key={token.id} class="setting-current">
          <div>
            <strong dir="auto">{token.owner}</strong>
            <p class="field-note">{describe(token)}</p>
          </div>
          <Button label={`Revoke ${token.owner}`} onClick={() => run(async () => await revoke(token))}>Revoke</Button>
        </div>
      ))}
      {error !== undefined && <Failure what="Could not revoke the token" error={error} />}
      <div class="view-actions">
        <Button onClick={() => setCreating(true)}>New token</Button>
      </div>
      {isCreating && <CreateDialog calls={client.tokens} isOpenApi={!settings.requires_login} onClose={close} />}
    </>
  )
}
