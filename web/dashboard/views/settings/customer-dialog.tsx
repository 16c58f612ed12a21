/** The dialog that changes the limits of a customer, and suspends or removes their account. */
import type { JSX } from 'preact'
import { useState } from 'preact/hooks'
import type { ClusterClient } from '../../../../src/api/client.ts'
import { clientOf } from '../../../../src/api/client/client-of.ts'
import { customersApi } from '../../../../src/api/definitions/customers.ts'
import { toArray } from '../../../../src/base/async/to-array.ts'
import { prefixOfOwner } from '../../../../src/content/versions/syntax.ts'
import type { Customer } from '../../../../src/features/customers/views.ts'
import { limitsOf } from '../../../../src/features/publishing/account-limits.ts'
import { listText } from '../../format.ts'
import type { Session } from '../../session/session.ts'
import { ActionButton } from '../../ui/action-button.tsx'
import { openDialog } from '../../ui/dialog.tsx'
import { Button, confirm, Dialog, Failure, Field, formatBytes, plural, toast, useAction } from '../../ui/index.ts'
import { isWholeNumber } from '../pin-options.tsx'
import { sizeText } from './forms.tsx'
import { LoginLinkDialog } from './login-link-dialog.tsx'
import { typedSize } from './typed-size.ts'

interface Props {
  readonly session: Session
  /** It has admin rights. */
  readonly client: ClusterClient
  readonly customer: Customer
  readonly onClose: () => void
}

const fields = [
  ['maxBytes', 'Quota', true],
  ['maxEntries', 'Files and folders in one version', false],
  ['dailyUploads', 'Uploads per day', false],
  ['dailyBytes', 'Uploaded bytes per day', true]
] as const

function typedCount (subject: string, text: string): number {
  if (isWholeNumber(text.trim())) return Number(text)
  throw new Error(`${subject} must be a whole number without separators`)
}

/** Reports a change that every server must apply. */
const report = (text: string, unconfirmed: readonly string[] = []): void =>
  toast(
    unconfirmed.length === 0
      ? { text }
      : { text: `${text} here. Not confirmed yet by ${listText(unconfirmed)}`, tone: 'error' }
  )

export function CustomerDialog ({ session, client, customer, onClose }: Props): JSX.Element {
  const { owner, bytes, maxBytes = 0, settings = {}, suspended = false } = customer
  const calls = clientOf(customersApi, client.json)
  const limits = { ...limitsOf(settings, maxBytes), maxBytes }
  // Only the edited limits are sent, so that the others keep following their defaults.
  const [edited, setEdited] = useState<Partial<Record<typeof fields[number][0], string>>>({})
  const [isBusy, error, run] = useAction()
  const save = (event: Event): void => {
    event.preventDefault()
    run(async () => {
      const body = Object.fromEntries(
        fields.flatMap(([key, label, isSize]) =>
          edited[key] === undefined ? [] : [[key, (isSize ? typedSize : typedCount)(`“${label}”`, edited[key])]]
        )
      )
      await calls.customerSet({ owner, body })
      toast({ text: `Saved the limits of ${owner}` })
      onClose()
    })
  }
  const createLink = async (): Promise<void> => {
    const tokens = (await client.tokens.list()).filter((token) =>
      token.owner === owner && token.scopes.includes('publish')
    )
    await openDialog((end) => (
      <LoginLinkDialog session={session} client={client} existing={{ customer, tokens }} onClose={() => end()} />
    ))
  }
  const suspend = async (): Promise<void> => {
    const text =
      'They can no longer upload, and their links stop working. They can still download and remove their files.'
    if (!suspended && !await confirm({ title: `Suspend ${owner}?`, text, action: 'Suspend', danger: true })) return
    const { unconfirmed } = await calls[suspended ? 'customerResume' : 'customerSuspend']({ owner })
    report(`${suspended ? 'Resumed' : 'Suspended'} ${owner}`, unconfirmed)
    onClose()
  }
  const remove = async (): Promise<void> => {
    const prefix = prefixOfOwner(owner)
    const names = (await toArray(client.names.list({ prefix }))).map(({ name }) => `“${name.slice(prefix.length)}”`)
    const content = names.length === 0
      ? ''
      : `, and removes ${plural(names.length, 'name')} (${formatBytes(bytes)}) and their links: ${listText(names)}`
    const text =
      `This revokes their tokens${content}. The ID stays suspended, and the files stay in the bin for up to 30 days.`
    if (!await confirm({ title: `Remove ${owner}?`, text, action: 'Remove', danger: true, isUnprompted: true })) return
    const [first] = await toArray(calls.customerRemove({ owner }))
    report(`Removed ${owner}`, first?.unconfirmed)
    onClose()
  }
  return (
    <Dialog title={`Customer ${owner}`} onClose={onClose}>
      <div class="view-actions">
        <ActionButton verb="create a link" run={createLink}>New login link…</ActionButton>
        <ActionButton verb={suspended ? 'resume' : 'suspend'} run={suspend}>
          {suspended ? 'Resume' : 'Suspend…'}
        </ActionButton>
        <ActionButton verb="remove" icon="trash" run={remove}>Remove…</ActionButton>
      </div>
      <form class="form" onSubmit={save}>
        {fields.map(([key, label, isSize]) => (
          <Field
            key={key}
            label={label}
            value={edited[key] ?? (isSize ? sizeText : String)(limits[key])}
            onInput={(text) => setEdited({ ...edited, [key]: text })}
            hint={key === 'maxBytes' ? `${formatBytes(bytes)} used.` : undefined}
          />
        ))}
        {error !== undefined && <Failure what="Could not save" error={error} />}
        <div class="dialog-actions">
          <Button onClick={onClose}>Cancel</Button>
          <Button tone="primary" type="submit" busy={isBusy} disabled={Object.keys(edited).length === 0}>
            Save the limits
          </Button>
        </div>
      </form>
    </Dialog>
  )
}
