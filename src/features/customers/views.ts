/** The JSON of the routes under `/customers`. */
import { boolean, type Infer, int64, integer, listOf, optional, struct, text } from '../../base/encoding/json-codec.ts'
import { settingsJson } from '../publishing/account-limits.ts'

export const customerJson = struct({
  owner: text,
  names: integer,
  versions: integer,
  bytes: int64.about(
    'the usage that the quota limits: a later version counts only its difference, and at least 64 KiB'
  ),
  maxBytes: optional(int64).about(
    'the quota of the account, or else the largest among the valid tokens of this server; absent if there is none'
  ),
  tokens: integer.about('the number of valid upload tokens of this server'),
  settings: optional(settingsJson).about('the limits that were set on this server'),
  suspended: optional(boolean)
})
export type Customer = Infer<typeof customerJson>

export const customersJson = struct({
  customers: listOf(customerJson),
  warning: optional(text).about('the reason why the figures may be incomplete or outdated'),
  months: listOf(text).about('the months with recorded usage, such as 2027-01, newest first')
})
export type Customers = Infer<typeof customersJson>

const dates = listOf(text)

export const monthlyUsageJson = struct({
  month: text,
  recordedDays: dates.about('the days with a sample, such as 2027-01-31'),
  unrecordedDays: dates.about('the past days without a usable sample. The byte-days leave them out'),
  pendingDays: dates.about('the days that can still be recorded: today, if it has no sample yet, and later days'),
  name: text.about('the name of the CSV file'),
  text: text.about('the content of the CSV file')
})
export type MonthlyUsage = Infer<typeof monthlyUsageJson>
