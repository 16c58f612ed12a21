/**
 * Selects and stores the announcements that a peer passes on. For each author, these are the announcements that name a
 * current head, and the one that names the highest block.
 *
 * The latest announcement would not be enough, because an author that was restored from a backup announces its old
 * heads again. The highest one is needed by a receiver that does not trust the authors of the current heads. For
 * example, a peer without a ledger trusts only the payer until it has read who the auditors are.
 */
import { equals } from 'multiformats/bytes'
import type { CID } from 'multiformats/cid'
import type { Logger } from '../../../base/component.ts'
import { errorText } from '../../../base/component.ts'
import { concat } from '../../../base/encoding/bytes.ts'
import { frame, framesOf } from '../../../base/encoding/frames.ts'
import { blockPriority } from '../../crdt/block.ts'
import { multihashKey } from '../../crdt/names.ts'
import { type Announcement, decodeAnnouncement, maxAnnouncementBytes, verifyAnnouncement } from './announcement.ts'
import type { RelayHost } from './relay.ts'

export const maxKept = 256
/** Maximum number of authors whose highest announcement is kept although it names no current head. */
const maxAuthors = 96
/** Maximum number of announcements whose blocks have not been merged yet. */
const maxPending = 1024
/** The newest of those are stored too, in case the peer stops between a merge and the next update. */
const maxPendingStored = 32

interface Kept extends Announcement {
  /** The priority of the highest merged block that the announcement names. */
  readonly height: number
}

const byHeightThenAge = (one: Kept, other: Kept): number =>
  other.height - one.height || Number(other.sequenceNumber - one.sequenceNumber)

/**
 * Returns the same text for selections that differ only in the age of their announcements. Authors repeat their heads
 * every minute, and storing each repetition would keep the disk of an idle peer awake.
 */
const contentOf = (announcements: readonly Announcement[]): string =>
  [...new Set(announcements.map(({ author, heads }) => `${author} ${heads.map(multihashKey).sort().join()}`))].sort()
    .join(' ')

export class KeptAnnouncements {
  readonly #host: RelayHost
  readonly #log: Logger
  #kept: readonly Kept[] = []
  /** The `contentOf` the stored announcements. */
  #saved = ''
  /** Maps each announcement to its source, oldest first. */
  readonly #pending = new Map<Announcement, string>()

  constructor (host: RelayHost) {
    this.#host = host
    this.#log = host.logger
  }

  get all (): readonly Announcement[] {
    return this.#kept
  }

  /** Reads the stored announcements. Damaged ones are dropped, because other peers send them again. */
  async load (): Promise<void> {
    const { store, key, topic } = this.#host
    const stored = await store.get(key)
    this.#kept = []
    this.#pending.clear()
    try {
      for await (const bytes of framesOf(stored === undefined ? [] : [stored], maxAnnouncementBytes)) {
        const announcement = decodeAnnouncement(bytes)
        await verifyAnnouncement(announcement, topic)
        this.add(announcement, 'store', maxPending)
      }
    } catch (error) {
      this.#log.warn('dropped stored head announcements:', errorText(error))
    }
    this.#saved = contentOf(await this.#reselect())
  }

  /** Returns true if exactly this announcement is kept, and therefore verified. */
  has ({ bytes }: Announcement): boolean {
    return this.#kept.some((kept) => equals(kept.bytes, bytes))
  }

  /** Adds a verified announcement. If `source` has `limit` pending announcements, its oldest one is dropped. */
  add (announcement: Announcement, source: string, limit: number): void {
    const all = [...this.#pending.keys()]
    const same = all.filter((each) => this.#pending.get(each) === source)
    const [oldest] = same.length >= limit ? same : all.length >= maxPending ? all : []
    if (oldest !== undefined) this.#pending.delete(oldest)
    this.#pending.set(announcement, source)
  }

  /** Repeats the selection for the current heads, and stores it if it has changed. Calls must not overlap. */
  async update (): Promise<void> {
    const { store, key } = this.#host
    const all = await this.#reselect()
    const content = contentOf(all)
    if (content === this.#saved) return
    await store.batch([{ type: 'put', key, value: concat(all.map(({ bytes }) => frame([bytes]))) }])
    this.#saved = content
  }

  /** Returns the announcements to store. */
  async #reselect (): Promise<readonly Announcement[]> {
    const candidates = [...this.#kept]
    // Announcements that arrive meanwhile wait for the next update.
    const pending = [...this.#pending.keys()]
    for (const announcement of pending) {
      const height = await this.#heightOf(announcement.heads)
      if (height === undefined) continue
      candidates.push({ ...announcement, height })
      // Keep the announcement pending until all its heads are merged, so that the next update reconsiders it.
      if (await this.#areMerged(announcement.heads)) this.#pending.delete(announcement)
    }
    this.#kept = this.#select(candidates)
    return [...this.#kept, ...[...this.#pending.keys()].slice(-maxPendingStored)]
  }

  #select (candidates: readonly Kept[]): readonly Kept[] {
    const current = this.#host.dag.heads
    const authors = new Set<string>()
    const covered = new Set<string>()
    const highest: Kept[] = []
    const others: Kept[] = []
    for (const each of candidates.toSorted(byHeightThenAge)) {
      const author = each.author.toString()
      const before = covered.size
      for (const id of each.heads.map(multihashKey)) if (current.has(id)) covered.add(author + id)
      if (!authors.has(author) && authors.size < maxAuthors) highest.push(each)
      else if (covered.size > before) others.push(each)
      authors.add(author)
    }
    return [...highest, ...others].slice(0, maxKept)
  }

  async #areMerged (heads: readonly CID[]): Promise<boolean> {
    for (const cid of heads) if (!await this.#host.dag.isMerged(cid)) return false
    return true
  }

  /** Returns the priority of the highest of these blocks, or undefined if none is merged. */
  async #heightOf (heads: readonly CID[]): Promise<number | undefined> {
    const { dag } = this.#host
    let highest: number | undefined
    for (const cid of heads) {
      let height = dag.heads.get(multihashKey(cid))?.height
      if (height === undefined) {
        const bytes = await dag.block(cid)
        height = bytes && blockPriority(bytes)
      }
      if (height !== undefined) highest = Math.max(highest ?? 0, height)
    }
    return highest
  }
}
