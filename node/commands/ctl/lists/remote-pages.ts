/**
 * Pages through `GET /pins` of a Pinning Service without assuming an order.
 *
 * The API has no cursor, and services differ: results may be unsorted, timestamps may have whole seconds, `before` and
 * `after` may be inclusive, and `limit` may be capped. A query is therefore complete only if it returns `count`
 * results. Otherwise it is repeated with a higher limit, then split by time, and finally split by status.
 */
import type { Json } from '../../../../src/base/encoding/go/json.ts'
import { isObject } from '../../../../src/base/encoding/object-fields.ts'

export interface Page {
  readonly count: number
  readonly results: readonly Json[]
}

export interface PageQuery {
  readonly limit: number
  readonly status: string
  /** Bounds on the creation time, in Unix ms. An infinite value means no bound. */
  readonly after: number
  readonly before: number
  /**
   * True if the query may go beyond the Pinning Service specification. If the service rejects such a query, the listing
   * continues without an error.
   */
  readonly isOptional?: boolean
}

/** Resolves to undefined if the service rejects an optional query. */
export type FetchPage = (query: PageQuery) => Promise<Page | undefined>

/** `pageSize` is the largest `limit` that the specification allows. `maxLimit` is the largest `limit` that is tried. */
const pageSize = 1000
const maxLimit = 50_000
const statuses = ['queued', 'pinning', 'pinned', 'failed']
const everything: PageQuery = { limit: pageSize, status: statuses.join(','), after: -Infinity, before: Infinity }
const farFuture = Date.parse('2200-01-01T00:00:00Z')

/** Returns the creation time of an entry in unix ms, if it has a plausible one. */
export function createdOf (entry: Json): number | undefined {
  const time = isObject(entry) && typeof entry['created'] === 'string' ? Date.parse(entry['created']) : Number.NaN
  return time > 0 && time < farFuture ? time : undefined
}

/**
 * Returns a key that identifies an entry across pages. The key omits the status and the delegates, because they can
 * change between requests.
 */
function keyOf (entry: Json): string {
  if (!isObject(entry)) return JSON.stringify(entry)
  return JSON.stringify([entry['requestid'], entry['created'], isObject(entry['pin']) ? entry['pin']['cid'] : ''])
}

/**
 * Splits the query's time range in two, at the creation time of one of the page's pins. The halves overlap by `step`
 * ms, so that no pin is missed whether the service treats bounds as inclusive or exclusive. Returns undefined if the
 * range is too narrow to split.
 */
function split (query: PageQuery, { results }: Page, step: number): readonly [PageQuery, PageQuery] | undefined {
  const { after, before } = query
  const times = results.flatMap((entry) => createdOf(entry) ?? [])
  if (times.length === 0 || before - after < 3 * step) return undefined
  // If the page is sorted newest first, split the time range at its last entry. The newer half then contains the
  // entries that this page has already returned.
  const isNewestFirst = times.every((time, index) => time <= (times[index - 1] ?? Infinity))
  const chosen = (isNewestFirst ? times.at(-1) : times.toSorted((a, b) => a - b)[times.length >> 1]) ?? 0
  // If the range spans at most two seconds, split at its midpoint, because the service may report less precise times
  // than it uses for filtering.
  const wanted = before - after <= 2000 ? Math.floor((after + before) / 2) : chosen
  const pivot = Math.min(Math.max(wanted, after + step), before - 2 * step)
  return [{ ...query, before: pivot + step }, { ...query, after: pivot }]
}

class Listing {
  readonly entries = new Map<string, Json>()
  /** The total number of pins, as reported in the service's first response. */
  count = 0
  readonly #fetch: FetchPage
  readonly #onPage: ((received: number, count: number) => void) | undefined
  #longestPage = 0
  #canRaiseLimit = true

  constructor (fetch: FetchPage, onPage: ((received: number, count: number) => void) | undefined) {
    this.#fetch = fetch
    this.#onPage = onPage
  }

  async request (query: PageQuery): Promise<Page> {
    const page = await this.#fetch(query) ?? { count: 0, results: [] }
    if (query === everything) this.count = page.count
    for (const entry of page.results) this.entries.set(keyOf(entry), entry)
    this.#longestPage = Math.max(this.#longestPage, page.results.length)
    this.#onPage?.(this.entries.size, Math.max(this.count, this.entries.size))
    return page
  }

  #isComplete ({ limit }: PageQuery, { count, results: { length } }: Page): boolean {
    // A page that reaches `limit` is treated as incomplete, because `count` may be missing or may count only this page.
    if (length === 0 || (length >= count && length < limit)) return true
    // A page that is shorter than an earlier page cannot have been truncated. Treat it as complete if `count` shows one
    // of two known service bugs: `count` is too high by one, or it ignores the filter and counts all pins.
    return length < this.#longestPage && (count === length + 1 || count === this.count)
  }

  /** Fetches the remaining entries of `query`. `page` is the first response to that query. */
  async complete (query: PageQuery, page: Page, finestStep = 1000): Promise<void> {
    if (this.#isComplete(query, page)) return
    if (this.#canRaiseLimit && page.count >= pageSize && page.count < maxLimit) {
      const raised = { ...query, limit: Math.min(maxLimit, page.count + pageSize), isOptional: true }
      const large = await this.request(raised)
      if (large.results.length >= Math.max(large.count, page.count) && large.results.length > pageSize) return
      this.#canRaiseLimit = large.results.length > pageSize
    }
    const hasWholeSeconds = page.results.every((entry) => (createdOf(entry) ?? 0) % 1000 === 0)
    const step = hasWholeSeconds && query.before - query.after >= 3000 ? finestStep : 1
    const halves = split(query, page, step)
    if (halves !== undefined) {
      const known = this.entries.size
      const [older, newer] = halves
      const [olderPage, newerPage] = [await this.request(older), await this.request(newer)]
      const isSame = ({ count, results }: Page): boolean =>
        count === page.count && results.length === page.results.length
      if (this.entries.size > known || !isSame(olderPage) || !isSame(newerPage)) {
        await this.complete(newer, newerPage, finestStep)
        return await this.complete(older, olderPage, finestStep)
      }
      // Both halves returned the same entries as the whole range. Either all entries lie in the overlap, or the service
      // ignores the time bounds.
      if (step > 1) return await this.complete({ ...query, after: newer.after - 1, before: older.before + 1 }, page, 1)
    }
    if (page.count <= page.results.length) return
    for (const status of statuses) await this.request({ ...query, status, isOptional: true })
  }
}

/** Returns all entries that the service lists, and the total count that it reports. */
export async function listAll (
  fetch: FetchPage,
  onPage?: (received: number, count: number) => void
): Promise<{ readonly entries: readonly Json[], readonly count: number }> {
  const listing = new Listing(fetch, onPage)
  await listing.complete(everything, await listing.request(everything))
  const entries = [...listing.entries.values()]
  if (entries.length > 0 && listing.count === entries.length + 1) {
    // The service may report one pin too many. To find out, query a time range that must be empty. If the reported
    // count is 1, no pin is missing.
    const empty = await fetch({ ...everything, after: farFuture, isOptional: true })
    if (empty?.count === 1 && empty.results.length === 0) return { entries, count: entries.length }
  }
  return { entries, count: listing.count }
}
