/** Formats numbers, sizes and times for display, in the browser's locale. */
import { formatBytes, formatDuration, plural } from '../../src/api/overview/format.ts'
import type { PinProgress } from '../../src/cluster/tracker/tracker.ts'
import type { NameVersion } from '../../src/content/versions/names.ts'
import { publishedName } from '../../src/features/sharing/titles.ts'

export { formatBytes, formatCount, formatDuration, plural } from '../../src/api/overview/format.ts'

const dateTime = new Intl.DateTimeFormat(undefined, { dateStyle: 'medium', timeStyle: 'short' })
const dateOnly = new Intl.DateTimeFormat(undefined, { dateStyle: 'medium' })
const timeOnly = new Intl.DateTimeFormat(undefined, { timeStyle: 'short' })

/** Formats the amount of data fetched for a pin, such as `1.2 MB of 3.0 MB, 5 blocks`. */
export function formatProgress ({ blocks, bytes, totalBytes }: PinProgress): string {
  const total = totalBytes === undefined ? '' : ` of ${formatBytes(totalBytes)}`
  return bytes === undefined ? plural(blocks, 'block') : `${formatBytes(bytes)}${total}, ${plural(blocks, 'block')}`
}

/** Formats the time elapsed since a Unix timestamp in ms, such as `3 min`. */
export function formatAge (time: number | undefined, now = Date.now()): string {
  if (time === undefined || time <= 0) return '–'
  return formatDuration(Math.max(0, now - time))
}

/** Formats a timestamp, such as `Nov 25, 2026, 6:12 AM`. */
export const formatTime = (time: number | undefined): string =>
  time === undefined || time <= 0 ? '–' : dateTime.format(time)

/** Formats a date, such as `Nov 25, 2026`. */
export const formatDate = (date: Date): string => dateOnly.format(date)

/** Formats a timestamp as the time of day if it is today, and otherwise as a date. */
export function formatDay (time: number | undefined, now = Date.now()): string {
  if (time === undefined || time <= 0) return '–'
  const isToday = new Date(time).setHours(0, 0, 0, 0) === new Date(now).setHours(0, 0, 0, 0)
  return (isToday ? timeOnly : dateOnly).format(time)
}

/** Shortens a long identifier to its start and end. */
export const shorten = (text: string, head = 8, tail = 6): string =>
  text.length <= head + tail + 1 ? text : `${text.slice(0, head)}…${text.slice(-tail)}`

/** Returns a pin's display name: its name, or else its shortened CID. */
export const titleOf = (
  { cid, name }: { readonly cid: { readonly toString: () => string }, readonly name: string },
  session: Viewer = {}
): string =>
  name === ''
    ? shorten(cid.toString())
    : `“${nameTitle(session, publishedName({ cid: cid.toString(), name }) ?? name)}”`

/** Formats items as an English list of at most three, followed by a count of the rest: "a, b, c, and 2 others". */
export const listText = (items: readonly string[]): string =>
  new Intl.ListFormat('en').format(items.length > 3 ? [...items.slice(0, 3), plural(items.length - 3, 'other')] : items)

/** Returns the Unix time in ms at which a version was published. */
export const timeOfVersion = ({ time, number }: NameVersion): number => time ?? number

/** Starts a message with a capital letter, unless it starts with a quoted name. */
export const capitalized = (text: string): string => text.replace(/^\p{Ll}/u, (first) => first.toUpperCase())

/** The part of a session that tells whether its user is a customer. */
interface Viewer {
  readonly account?: { readonly state: { readonly prefix: string } } | undefined
}

/** Returns a name, or a path that begins with one, without the prefix of a customer's account. */
export function nameTitle ({ account }: Viewer, name: string): string {
  const prefix = account?.state.prefix ?? ''
  return name.startsWith(prefix) ? name.slice(prefix.length) : name
}
