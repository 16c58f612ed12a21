/** Lists the customers of a server with their usage, and exports it for billing. */
import type { JSX } from 'preact'
import { useState } from 'preact/hooks'
import { clientOf } from '../../../../src/api/client/client-of.ts'
import { customersApi } from '../../../../src/api/definitions/customers.ts'
import { minVersionBytes } from '../../../../src/content/versions/names.ts'
import type { Customer, MonthlyUsage } from '../../../../src/features/customers/views.ts'
import { capitalized, listText } from '../../format.ts'
import { problemText } from '../../problem.ts'
import { hrefWith } from '../../route.ts'
import { saveBlob } from '../../save.ts'
import { unlessNotFound } from '../../session/optional-route.ts'
import type { Session } from '../../session/session.ts'
import type { SettingsAccess } from '../../ui/admin.tsx'
import { openDialog } from '../../ui/dialog.tsx'
import { Select } from '../../ui/field.tsx'
import {
  Button,
  type Column,
  Failure,
  Field,
  formatBytes,
  formatCount,
  Notice,
  Panel,
  plural,
  Table,
  useAction,
  useInterval,
  useLoaded
} from '../../ui/index.ts'
import { matching } from '../../ui/shortlist.tsx'
import { CustomerDialog } from './customer-dialog.tsx'
import { LoginLinkDialog } from './login-link-dialog.tsx'

const maxShown = 20

const quotaText = ({ maxBytes, tokens, suspended }: Customer): string =>
  suspended === true
    ? 'Suspended'
    : tokens === 0
    ? 'No token'
    : maxBytes === undefined
    ? 'No limit'
    : formatBytes(Number(maxBytes))

const columnsWith = (onOpen: (customer: Customer) => void): ReadonlyArray<Column<Customer>> => [
  {
    key: 'owner',
    title: 'Customer',
    cell: ({ owner }) => <a class="customer" href={hrefWith(['pins'], { q: `users/${owner}/` })}>{owner}</a>
  },
  { key: 'names', title: 'Names', numeric: true, wideOnly: true, cell: ({ names }) => formatCount(names) },
  { key: 'versions', title: 'Versions', numeric: true, wideOnly: true, cell: ({ versions }) => formatCount(versions) },
  { key: 'bytes', title: 'Used', numeric: true, cell: ({ bytes }) => formatBytes(Number(bytes)) },
  { key: 'quota', title: 'Quota', numeric: true, cell: quotaText },
  {
    key: 'change',
    title: 'Change',
    numeric: true,
    cell: (customer) => (
      <Button tone="quiet" icon="edit" label={`Change ${customer.owner}`} onClick={() => onOpen(customer)} />
    )
  }
]

function Coverage ({ usage }: { readonly usage: MonthlyUsage }): JSX.Element {
  const { name, recordedDays, unrecordedDays, pendingDays } = usage
  return (
    <Notice tone={unrecordedDays.length > 0 ? 'warning' : 'note'}>
      <p role="status">
        {name} covers {plural(recordedDays.length, 'day')}.
        {unrecordedDays.length > 0
          && ` It leaves out ${plural(unrecordedDays.length, 'day')} without a record: ${listText(unrecordedDays)}.`}
        {pendingDays.length > 0 && ' The month is not complete yet.'}
      </p>
    </Notice>
  )
}

function Export (
  { access, months }: { readonly access: SettingsAccess, readonly months: readonly string[] }
): JSX.Element {
  const [chosen, setMonth] = useState<string>()
  const [saved, setSaved] = useState<MonthlyUsage>()
  const [isBusy, error, run] = useAction()
  const month = chosen ?? months[0]
  const save = async (): Promise<void> => {
    const usage = await clientOf(customersApi, access.client.json).customersUsage({ month })
    saveBlob(new Blob([usage.text], { type: 'text/csv' }), usage.name)
    setSaved(usage)
  }
  return (
    <>
      <div class="view-actions">
        {month !== undefined && (
          <Select label="Month" quiet value={month} options={months.map((each) => [each, each])} onChange={setMonth} />
        )}
        <Button icon="download" busy={isBusy} onClick={() => run(save)}>Export byte-days as CSV</Button>
      </div>
      <p class="field-note">
        Usage is recorded once a day, so a customer is in the CSV only after a record has found their files.
      </p>
      {error !== undefined && <Failure what="Could not export the usage" error={error} />}
      {saved !== undefined && saved.month === (month ?? saved.month) && <Coverage usage={saved} />}
    </>
  )
}

/** Requires an `access` with admin rights. */
export function Customers (
  { session, access }: { readonly session: Session, readonly access: SettingsAccess }
): JSX.Element | null {
  const [loaded, reload] = useLoaded(
    session,
    'customers',
    async (signal) => await unlessNotFound(clientOf(customersApi, access.client.json, { signal }).customers())
  )
  useInterval(reload, 10_000)
  const [search, setSearch] = useState('')
  if (loaded.kind === 'failed') {
    return (
      <Panel title="Customers">
        <Notice tone="error">Could not load the customers: {problemText(loaded.error)}</Notice>
      </Panel>
    )
  }
  if (loaded.kind === 'loading' || loaded.value === undefined) return null
  const { customers, months, warning } = loaded.value
  const found = matching(customers, search, ({ owner }) => owner).toSorted((a, b) => Number(b.bytes) - Number(a.bytes))
  const props = { session, client: access.client }
  const create = (): void =>
    void openDialog((end) => <LoginLinkDialog {...props} taken={customers} onClose={() => end()} />).then(reload)
  const change = (customer: Customer): void =>
    void openDialog((end) => <CustomerDialog {...props} customer={customer} onClose={() => end()} />).then(reload)
  const isOffered = access.settings.requires_login
  return (
    <Panel title="Customers" aside={isOffered && <Button icon="add" onClick={create}>New customer…</Button>}>
      <p class="muted">
        A customer logs in to this dashboard, and sees only their own files.{' '}
        {!isOffered && 'That needs a password for the API.'}
        {customers.length > 0
          && ` Usage includes old versions until they are removed. Each version counts as at least ${
            formatBytes(minVersionBytes)
          }.`}
      </p>
      {warning !== undefined && <Notice tone="warning">{capitalized(warning)}</Notice>}
      {customers.length > maxShown && (
        <Field
          label="Find a customer"
          value={search}
          onInput={setSearch}
          hint={`Showing ${Math.min(found.length, maxShown)} of ${plural(customers.length, 'customer')}.`}
        />
      )}
      {customers.length > 0 && (
        <Table
          caption="Customers"
          columns={columnsWith(change)}
          rows={found.slice(0, maxShown)}
          keyOf={({ owner }) => owner}
        />
      )}
      {(customers.length > 0 || months.length > 0) && <Export access={access} months={months} />}
    </Panel>
  )
}
