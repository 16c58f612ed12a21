/** `ipfs-cluster-ctl customers ls | usage`. */
import { clientOf } from '../../../../src/api/client/client-of.ts'
import { customersApi } from '../../../../src/api/definitions/customers.ts'
import { plural } from '../../../../src/base/encoding/counts.ts'
import { formatBytes } from '../../../../src/base/encoding/format-number.ts'
import { type Customer, customersJson, monthlyUsageJson } from '../../../../src/features/customers/views.ts'
import { monthPattern } from '../../../../src/features/rewards/month.ts'
import { command, text, UsageError } from '../command.ts'
import { table } from '../format/table.ts'

function customerTable (customers: readonly Customer[], isPlain: boolean): string {
  const size = isPlain ? formatBytes : String
  const rows = customers.map(({ owner, names, versions, bytes, maxBytes, suspended }) => [
    owner,
    String(names),
    String(versions),
    size(bytes),
    maxBytes === undefined ? '-' : size(maxBytes),
    suspended === true ? 'suspended' : 'active'
  ])
  return [...table(['CUSTOMER', 'NAMES', 'VERSIONS', 'USED', 'QUOTA', 'STATE'], rows)].join('')
}

export const ls = command({
  description: `Lists everyone who has names under users/OWNER/, or a valid upload token of the contacted machine.

USED is the figure that the quota limits: a name's oldest version counts in full, and a later one by what it has added,
but as at least 64 KiB. QUOTA is that of \`customers set\`, or else the largest one among that machine's valid tokens. Piped output shows both in bytes.

Needs admin rights. Exits with 1 if the machine may lack recent changes.`,
  examples: [['customers ls', 'list the customers'], ['--enc json customers ls', 'print JSON']],
  flags: {},
  needsAdmin: () => true,
  run: async ({ client, out, err, signal }) => {
    const list = await clientOf(customersApi, client, { signal }).customers()
    const { customers, warning } = list
    if (out.encoding === 'json') await out.value(customersJson.encode(list), String)
    else if (customers.length > 0) await out.text(customerTable(customers, process.stdout.isTTY))
    else if (warning === undefined) {
      err('There are no customers. Add one with "pinswarm token create NAME --scope publish --max-bytes 10GB".\n')
    }
    if (warning !== undefined) throw new Error(warning)
  }
})

export const usage = command({
  description: `Prints each customer's byte-days and downloads in a month as CSV. The command makes no payments.

The contacted machine records the usage once per day (UTC), and keeps 400 days. Byte-days are the sum of the recorded
days. Each row states the days that were not recorded, as when the machine was off. The last three columns have
the bytes that this machine sent through the customer's tokens, shared names and private links.

Needs admin rights. Exits with 1 after printing the CSV if a past day was not recorded.`,
  examples: [
    ['customers usage', 'print the current month so far'],
    ['customers usage --month 2027-01 > usage.csv', 'save a month for billing']
  ],
  flags: { month: text('YYYY-MM', 'the month in UTC; the current one by default') },
  needsAdmin: () => true,
  run: async ({ client, flags, out, err, signal }) => {
    const month = flags.month || undefined
    if (month !== undefined && !monthPattern.test(month)) throw new UsageError('--month must have the form 2027-01')
    const report = await clientOf(customersApi, client, { signal }).customersUsage({ month })
    const { recordedDays, unrecordedDays, pendingDays } = report
    await (out.encoding === 'json' ? out.value(monthlyUsageJson.encode(report), String) : out.text(report.text))
    const [first] = recordedDays
    if (first === undefined && pendingDays.length > 0) {
      err(
        `warning: ${report.month} is not over, and has no sample yet. A server takes one after midnight UTC, or 5 to 10 `
          + 'minutes after it starts\n'
      )
    } else if (pendingDays.length > 0) {
      err(
        `warning: ${report.month} is not over, so the byte-days leave out its last ${
          plural(pendingDays.length, 'day')
        }\n`
      )
    }
    if (unrecordedDays.length > 0) {
      // A new server cannot be told from one that was off, or has lost its samples, so this is an error in any case.
      const mayBeNew = first !== undefined && unrecordedDays.every((date) => date < first)
      throw new Error(
        `the byte-days lack ${plural(unrecordedDays.length, 'day')} that this machine did not record. The column `
          + 'unrecorded_dates lists them. Another server may have recorded them'
          + (mayBeNew ? `. If you had no customers before ${first}, the byte-days are complete` : '')
      )
    }
  }
})
