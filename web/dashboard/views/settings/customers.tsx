/** Lists the usage of a server's customers, who are the owners of upload tokens, and exports it for billing. */
import type { JSX } from 'preact'
import { useState } from 'preact/hooks'
import { clientOf } from '../../../../src/api/client/client-of.ts'
import { customersApi } from '../../../../src/api/definitions/customers.ts'
import type { Customer, MonthlyUsage } from '../../../../src/features/customers/views.ts'
import { listText } from '../../format.ts'
import { problemText } from '../../problem.ts'
import { hrefWith } from '../../route.ts'
import { saveBlob } from '../../save.ts'
import { unlessNotFound } from '../../session/optional-route.ts'
import type { Session } from '../../session/session.ts'
import type { SettingsAccess } from '../../ui/admin.tsx'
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
  useLoaded
} from '../../ui/index.ts'
import { matching } from '../../ui/shortlist.tsx'
import { useAction } from './section.tsx'

const maxShown = 20

const quotaText = ({ maxBytes, tokens, suspended }: Customer): string =>
  suspended === true
    ? 'Suspended'
    : tokens === 0
    ? 'No token'
    : maxBytes === undefined
    ? 'No limit'
    : formatBytes(Number(maxBytes))

const columns: ReadonlyArray<Column<Customer>> = [
  {
    key: 'owner',
    title: 'Customer',
    cell: ({ owner }) => <a class="customer" href={hrefWith(['pins'], { q: `users/${owner}/` })}>{owner}</a>
  },
  { key: 'names', title: 'Names', numeric: true, cell: ({ names }) => formatCount(names) },
  { key: 'versions', title: 'Versions', numeric: true, wideOnly: true, cell: ({ versions }) => formatCount(versions) },
  { key: 'bytes', title: 'Used', numeric: true, cell: ({ bytes }) => formatBytes(Number(bytes)) },
  { key: 'quota', title: 'Quota', numeric: true, cell: quotaText }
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
      {error !== undefined && <Failure what="Could not export the usage" error={error} />}
      {saved !== undefined && saved.month === (month ?? saved.month) && <Coverage usage={saved} />}
    </>
  )
}

/** Requires an `access` with admin rights. Shows nothing on a server that has never had a customer. */
export function Customers (
  { session, access }: { readonly session: Session, readonly access: SettingsAccess }
): JSX.Element | null {
  const [loaded] = useLoaded(
    session,
    'customers',
    async (signal) => await unlessNotFound(clientOf(customersApi, access.client.json, { signal }).customers())
  )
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
  if (customers.length === 0 && months.length === 0) return null
  const found = matching(customers, search, ({ owner }) => owner).toSorted((a, b) => Number(b.bytes) - Number(a.bytes))
  return (
    <Panel title="Customers">
      <p class="muted">
        The owners of upload tokens, by usage. Each version counts at its full size. The quota is the largest among this
        machine’s valid tokens.
      </p>
      {warning !== undefined && <Notice tone="warning">{warning.charAt(0).toUpperCase()}{warning.slice(1)}</Notice>}
      {customers.length > maxShown && (
        <Field
          label="Find a customer"
          value={search}
          onInput={setSearch}
          hint={`Showing ${Math.min(found.length, maxShown)} of ${plural(customers.length, 'customer')}.`}
        />
      )}
      <Table caption="Customers" columns={columns} rows={found.slice(0, maxShown)} keyOf={({ owner }) => owner} />
      <Export access={access} months={months} />
    </Panel>
  )
}
