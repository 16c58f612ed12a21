/** The member list: a replicated, signed replacement for `trusted_peers`. */
import { sha256 } from '@noble/hashes/sha2.js'
import { base64 } from 'multiformats/bases/base64'
import { Mutex } from '../../base/async/mutex.ts'
import type { Store } from '../../base/store/store.ts'
import { forgottenName, type MemberRecord, type Mode, type Role } from './records.ts'
import { decodeRecords, modeId, supersedes, verifyRecord } from './records.ts'

/**
 * Stores a separate list for each public key, so that changing the key never leaves a peer with a list that was signed
 * with another key.
 */
export interface ListStorage {
  readonly read: (key: string) => Promise<string | undefined>
  readonly write: (key: string, text: string) => Promise<void>
}

export const listsInStore = (store: Store): ListStorage => ({
  read: async (key) => {
    const bytes = await store.get(`/member-list/${key}`)
    return bytes && new TextDecoder().decode(bytes)
  },
  write: async (key, text) => {
    const value = new TextEncoder().encode(text)
    await store.batch([{ type: 'put', key: `/member-list/${key}`, value }], { sync: true })
  }
})

const digestOf = (parts: readonly string[]): string =>
  base64.baseEncode(sha256(new TextEncoder().encode(parts.toSorted().join(''))).subarray(0, 18))

export class MemberList {
  readonly #storage: ListStorage
  readonly #lock = new Mutex()
  readonly #listeners = new Set<() => void>()
  #records = new Map<string, MemberRecord>()
  /** Maps the digest of each group of records to its records. Records are grouped by the last character of their ID. */
  #groups = new Map<string, readonly MemberRecord[]>()
  #key: string | undefined
  #hash = ''
  #isSaved = true

  constructor (storage: ListStorage) {
    this.#storage = storage
  }

  /** The public key in the form of a peer ID, or undefined if this peer has no list. */
  get key (): string | undefined {
    return this.#key
  }
  /**
   * The version of the list, as `<public key> <hash of the records>`. A `?` is appended until the records are saved, so
   * that an unsaved list never matches a saved one.
   */
  get version (): string | undefined {
    return this.#key && `${this.#key} ${this.#hash}${this.#isSaved ? '' : '?'}`
  }
  get mode (): Mode {
    return this.#records.get(modeId)?.value as Mode | undefined ?? 'open'
  }

  /** Returns true if another peer's list `version` names the same public key as this list. */
  sharesKeyWith (version: string | undefined): boolean {
    return this.#key !== undefined && version?.startsWith(`${this.#key} `) === true
  }

  get (id: string): MemberRecord | undefined {
    return this.#records.get(id)
  }
  /** Returns the records of all listed peers. */
  peers (): readonly MemberRecord[] {
    return [...this.#records.values()].filter(({ id }) => id !== modeId)
  }
  managers (): readonly MemberRecord[] {
    return this.peers().filter(({ value }) => value === 'manager')
  }
  roleOf (peer: string): Role | undefined {
    return this.#records.get(peer)?.value as Role | undefined
  }
  /** Returns true if the peer is listed as a member or as a manager. */
  isMember (peer: string): boolean {
    const role = this.roleOf(peer)
    return role === 'member' || role === 'manager'
  }
  /** Returns true if the peer is a forgotten tab. It is revoked, but may return with a new invitation. */
  isForgotten (peer: string): boolean {
    return this.roleOf(peer) === 'revoked' && this.get(peer)?.name === forgottenName
  }
  /** Returns true if the peer may not connect. */
  refuses (peer: string): boolean {
    const role = this.roleOf(peer)
    return role === undefined ? this.mode === 'closed' : role === 'revoked' && this.mode !== 'open'
  }

  /** Returns a hash for each group of records, so that two peers send each other only the groups that differ. */
  digests (): readonly string[] {
    return [...this.#groups.keys()]
  }

  /** Returns the signed records as JSON for `import`, without the groups whose digests are `known`. */
  export (known: readonly string[] = []): string {
    return JSON.stringify([...this.#groups].flatMap(([digest, records]) => known.includes(digest) ? [] : records))
  }

  /** Switches to the stored list of a key. An empty or missing key changes nothing. */
  async load (key: string | undefined): Promise<this> {
    if (key === undefined || key === '') return this
    await this.#lock.run(async () => {
      const records = decodeRecords(await this.#storage.read(key) ?? '[]')
      for (const record of records) await verifyRecord(key, record)
      this.#key = key
      this.#records = new Map(records.map((record) => [record.id, record]))
      this.#isSaved = true
      this.#rehash()
      this.#notify()
    })
    return this
  }

  /** Merges the result of `export`. Throws DecodeError, and merges nothing, if a record is invalid. */
  async import (text: string): Promise<void> {
    await this.merge(decodeRecords(text))
  }

  /** Merges and stores records. They take effect even if storing them fails, and the next call stores them again. */
  async merge (records: readonly MemberRecord[]): Promise<void> {
    await this.#lock.run(async () => {
      const key = this.#key
      if (key === undefined) throw new Error('this machine has no member list')
      const newer = new Map<string, MemberRecord>()
      for (const record of records) {
        if (!supersedes(record, newer.get(record.id) ?? this.get(record.id))) continue
        await verifyRecord(key, record)
        newer.set(record.id, record)
      }
      if (newer.size === 0 && this.#isSaved) return
      for (const [id, record] of newer) this.#records.set(id, record)
      this.#rehash()
      this.#isSaved = false
      try {
        await this.#storage.write(key, this.export())
        this.#isSaved = true
      } finally {
        if (newer.size > 0) this.#notify()
      }
    })
  }

  /** Calls the listener after each change. Returns a function that removes the listener. */
  onChange (listener: () => void): () => void {
    this.#listeners.add(listener)
    return () => void this.#listeners.delete(listener)
  }

  #rehash (): void {
    const groups = Map.groupBy(this.#records.values(), ({ id }) => id.at(-1)).values()
    this.#groups = new Map(Array.from(groups, (group) => [digestOf(group.map(({ signature }) => signature)), group]))
    this.#hash = digestOf(this.digests())
  }

  #notify (): void {
    for (const listener of this.#listeners) listener()
  }
}
