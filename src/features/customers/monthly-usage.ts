/** Adds up the samples of a month, and writes them as CSV. */
import type { AbortOptions } from '../../base/component.ts'
import { csvOf } from '../../base/encoding/csv.ts'
import { prefixOfOwner } from '../../content/versions/syntax.ts'
import { addSent, downloadKinds, type Sent } from './downloads.ts'
import { dateOf, dayLength, type Samples } from './samples.ts'
import type { MonthlyUsage } from './views.ts'

const titles = [
  'month',
  'prefix',
  'byte_days',
  'recorded_days',
  'unrecorded_days',
  'pending_days',
  'unrecorded_dates',
  ...downloadKinds.map((kind) => `${kind}_download_bytes`)
]

const datesIn = (month: string): readonly string[] =>
  Array.from({ length: 31 }, (_, day) => dateOf(Date.parse(`${month}-01`) + day * dayLength))
    .filter((date) => date.startsWith(month))

/** Returns the byte-days and the downloads of each customer in a month, such as `2027-01`, and the days that they cover and lack. */
export async function monthlyUsage (
  samples: Samples,
  month: string,
  today: string,
  abort: AbortOptions = {}
): Promise<MonthlyUsage> {
  const [recordedDays, unrecordedDays, pendingDays]: [string[], string[], string[]] = [[], [], []]
  const [byteDays, sent] = [new Map<string, bigint>(), new Map<string, Sent>()]
  for (const date of datesIn(month)) {
    const sample = date > today ? undefined : await samples.get(date, abort)
    const days = sample !== undefined ? recordedDays : date < today ? unrecordedDays : pendingDays
    days.push(date)
    for (const [owner, bytes] of sample?.bytes ?? []) byteDays.set(owner, (byteDays.get(owner) ?? 0n) + bytes)
    for (const [owner, each] of sample?.sent ?? []) sent.set(owner, addSent(sent.get(owner), each))
  }
  // Every row states the days, so that a script that reads one customer cannot miss them.
  const days = [recordedDays.length, unrecordedDays.length, pendingDays.length, unrecordedDays.join(' ')]
  // A spreadsheet would take a bare owner such as `-1-a1` or `007` for a formula or a number.
  const rows = [...byteDays.keys()].sort()
    .map((
      owner
    ) => [month, prefixOfOwner(owner), String(byteDays.get(owner)), ...days, ...addSent(sent.get(owner)).map(String)])
  const text = csvOf([titles, ...rows.length > 0 ? rows : [[month, '', '', ...days, ...downloadKinds.map(() => '')]]])
  return { month, recordedDays, unrecordedDays, pendingDays, name: `usage-${month}.csv`, text }
}
