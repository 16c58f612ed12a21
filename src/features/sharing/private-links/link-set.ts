/**
 * The private links that a server knows, as a two-phase set: an ID goes from unknown to active to revoked, and never
 * back. The result is therefore the same in whatever order, and however often, the records arrive.
 */
import type { CID } from 'multiformats/cid'
import { Mutex } from '../../../base/async/mutex.ts'
import type { Logger } from '../../../base/component.ts'
import type { Store } from '../../../base/store/store.ts'
import { prefixRange } from '../../../base/store/store.ts'
import type { Link, LinkRecord } from './records.ts'
import { decodeAs, encodeAs, linkRecord } from './records.ts'

const prefix = '/private-links/'

/**
 * Returns the bucket of a link ID, from 0 to 255. Servers compare their records bucket by bucket, so that one change
 * does not resend all records.
 */
const bucketOf = (id: string): number => Number.parseInt(id.slice(0, 2), 16)
/**
 * Returns the value that a record contributes to the digest of its bucket. The link ID is already a hash, so the value
 * is a slice of the ID: one slice for an active link, and a different one for a revocation.
 */
const hashOf = ({ id, link }: LinkRecord): bigint => BigInt(`0x${link === undefined ? id.slice(48) : id.slice(32, 48)}`)

export class LinkSet {
  readonly #store: Store
  readonly #log: Logger
  readonly #records = new Map<string, LinkRecord>()
  /** The IDs of the active links of each pin. */
  readonly #byPin = new Map<string, Set<string>>()
  readonly #digests = new BigUint64Array(256)
  readonly #unsaved = new Set<LinkRecord>()
  readonly #saving = new Mutex()
  #version = 0

  constructor (store: Store, log: Logger) {
    this.#store = store
    this.#log = log
  }

  /** A number that grows with every change. It is 0 while there are no records. */
  get version (): number {
    return this.#version
  }

  /**
   * Loads the stored records. If the pin of a link is missing, the link is deleted locally but not revoked, because the
   * pin may be missing only because this server's pinset was reset. In that case, the other servers send the link
   * again.
   */
  async load (isPinned: (cid: CID) => Promise<boolean>): Promise<void> {
    for await (const entries of this.#store.entries(prefixRange(prefix))) {
      for (const [key, value] of entries) {
        const record = this.#decode(value)
        if (record !== undefined && (record.link === undefined || await isPinned(record.link.pin))) this.#put(record)
        else await this.#store.batch([{ type: 'del', key }], { sync: true })
      }
    }
  }

  get (id: string): LinkRecord | undefined {
    return this.#records.get(id)
  }

  all (): readonly LinkRecord[] {
    return [...this.#records.values()]
  }

  active (): ReadonlyArray<{ readonly id: string, readonly link: Link }> {
    return this.all().flatMap(({ id, link }) => link === undefined ? [] : { id, link })
  }

  /** Returns the active links to the pin with this CID. */
  to (pin: string): readonly Link[] {
    return [...this.#byPin.get(pin) ?? []].flatMap((id) => this.#records.get(id)?.link ?? [])
  }

  /** Applies a record in memory, unless the record is already known or its link is revoked. Call `save` to store it. */
  merge (record: LinkRecord): void {
    if (this.#put(record)) this.#unsaved.add(record)
  }

  /** Revokes the links to a pin. Returns false if it has none. */
  revokeAllOf (pin: CID): boolean {
    const ids = this.#byPin.size === 0 ? undefined : this.#byPin.get(pin.toString())
    for (const id of ids ?? []) this.merge({ id })
    return ids !== undefined
  }

  /** Stores the merged records durably. After a failure, they stay in effect, and the next call tries again. */
  async save (): Promise<void> {
    await this.#saving.run(async () => {
      const records = [...this.#unsaved]
      if (records.length === 0) return
      await this.#store.mend?.()
      await this.#store.batch(
        records.map((record) => ({ type: 'put', key: prefix + record.id, value: encodeAs(linkRecord, record) })),
        { sync: true }
      )
      for (const record of records) this.#unsaved.delete(record)
    })
  }

  digests (): readonly string[] {
    return Array.from(this.#digests, (digest) => digest.toString(16))
  }

  /** Returns the records that a server with these digests may lack. */
  differingFrom (digests: readonly string[]): readonly LinkRecord[] {
    const differs = this.digests().map((digest, bucket) => digest !== digests[bucket])
    return differs.includes(true) ? this.all().filter(({ id }) => differs[bucketOf(id)]) : []
  }

  #put (record: LinkRecord): boolean {
    const { id, link } = record
    const known = this.#records.get(id)
    if (known !== undefined && (known.link === undefined || link !== undefined)) return false
    this.#records.set(id, record)
    const change = hashOf(record) ^ (known === undefined ? 0n : hashOf(known))
    this.#digests[bucketOf(id)] = (this.#digests[bucketOf(id)] ?? 0n) ^ change
    this.#version++

    const pin = (link ?? known?.link)?.pin.toString()
    if (pin === undefined) return true
    const ids = this.#byPin.get(pin) ?? new Set()
    if (link !== undefined) this.#byPin.set(pin, ids.add(id))
    else if (ids.delete(id) && ids.size === 0) this.#byPin.delete(pin)
    return true
  }

  #decode (value: Uint8Array): LinkRecord | undefined {
    try {
      return decodeAs(linkRecord, value)
    } catch {
      this.#log.warn('the stored record of a private link is damaged, so it is taken from other servers')
      return undefined
    }
  }
}
