/** Selects the newest entries of a list in bounded memory, even if the list has millions of entries. */
import { millisecondOf } from './created.ts'

interface Created {
  readonly created: string
  readonly key: string
}

const newestFirst = (a: Created, b: Created): number =>
  a.created > b.created ? -1 : a.created < b.created ? 1 : a.key < b.key ? -1 : 1

/** Counts all added items and keeps the newest ones. */
export class Newest<T extends Created> {
  readonly #limit: number
  /** The items that may end up on the page. Holds at most about twice the page size. */
  #kept: T[] = []
  /** The cutoff creation time: items older than this cannot be on the page. */
  #oldest = ''
  #count = 0

  constructor (limit: number) {
    this.#limit = limit
  }

  get count (): number {
    return this.#count
  }

  add (item: T): void {
    this.#count++
    if (item.created < this.#oldest) return
    this.#kept.push(item)
    if (this.#kept.length >= 2 * (this.#limit + 1)) this.#trim()
  }

  /**
   * Returns the page, newest first. Entries with the same timestamp are kept on the same page, even if that shortens
   * this page. Clients request the next page with `before` set to the last timestamp, so they would otherwise miss the
   * remaining entries with that timestamp. Where possible, timestamps are compared in milliseconds, because some
   * clients have no finer precision.
   */
  page (): readonly T[] {
    this.#trim()
    const page = this.#kept.slice(0, this.#limit)
    const next = this.#kept[this.#limit]
    if (next === undefined) return page
    return [millisecondOf, (created: string) => created].map((unit) =>
      page.filter(({ created }) => unit(created) !== unit(next.created))
    ).find(({ length }) => length > 0) ?? page
  }

  /** Keeps one more item than fits on the page, and drops the rest. The extra item shows where the next page starts. */
  #trim (): void {
    this.#kept = this.#kept.sort(newestFirst).slice(0, this.#limit + 1)
    if (this.#kept.length > this.#limit) this.#oldest = this.#kept.at(-1)?.created ?? ''
  }
}
