/**
 * The withdrawals that a peer knows. The result is the same in whatever order, and however often, the records arrive.
 *
 * /withdrawals/<target>  `<number> withdrawn` or `<number> lifted`; the target is URL-encoded
 */
import { blake2s } from '@noble/hashes/blake2.js'
import { Mutex } from '../../base/async/mutex.ts'
import type { Logger } from '../../base/component.ts'
import { prefixRange, type Store, type StoreOperation } from '../../base/store/store.ts'
import type { Described } from '../../model/pin/sharing.ts'
import {
  denialPrefix,
  isValidRecord,
  supersedes,
  targetsOf,
  type WithdrawalRecord
} from '../../model/pin/withdrawal.ts'

const [prefix, formerPrefix] = ['/withdrawals/', '/unshared/']
/** Peers compare their records bucket by bucket, so that one change does not send all records again. */
export const bucketCount = 256
const digestLength = 8

const encoder = new TextEncoder()
const hashOf = (text: string): Uint8Array => blake2s(encoder.encode(text), { dkLen: digestLength })
const bucketOf = (target: string): number => hashOf(target)[0] ?? 0
const valueOf = ({ number, isWithdrawn }: WithdrawalRecord): string =>
  `${number} ${isWithdrawn ? 'withdrawn' : 'lifted'}`

/** Returns the first four segments of a pin name, which for the names of an upload token end with its owner. */
const groupOf = (target: string): string => target.split('/', 4).join('/')

/** Returns undefined for a damaged key. A damaged value counts as a withdrawal that any other record replaces. */
export function decodeStored (encoded: string, value: Uint8Array): WithdrawalRecord | undefined {
  const [, number = '0', state] = /^(\d{1,16}) (withdrawn|lifted)$/.exec(new TextDecoder().decode(value)) ?? []
  try {
    const record = { target: decodeURIComponent(encoded), number: Number(number), isWithdrawn: state !== 'lifted' }
    return [record, { ...record, number: 0, isWithdrawn: true }].find(isValidRecord)
  } catch {
    return undefined
  }
}

export class WithdrawalSet {
  readonly #store: Store | undefined
  readonly #records = new Map<string, WithdrawalRecord>()
  readonly #buckets = new Map<number, Set<string>>()
  readonly #digests = new Uint8Array(bucketCount * digestLength)
  readonly #groupSizes = new Map<string, number>()
  readonly #denials = new Map<string, WithdrawalRecord>()
  #denied: readonly WithdrawalRecord[] | undefined
  readonly #unsaved = new Set<WithdrawalRecord>()
  readonly #listeners = new Set<(target: string) => void>()
  #formerKeys: string[] = []
  readonly #saving = new Mutex()
  #version = 0

  /** Without a store, the records last until the peer stops. */
  constructor (store: Store | undefined) {
    this.#store = store
  }

  /** A number that grows with every change. It is 0 while there are no records. */
  get version (): number {
    return this.#version
  }

  /** Calls the listener with each target whose record changes. */
  listen (listener: (target: string) => void): void {
    this.#listeners.add(listener)
  }

  /** The unshares that pinswarm 0.7.0 has saved to apply them again become withdrawals, which `save` then stores. */
  async load (now: number, log: Logger): Promise<void> {
    for await (const record of this.#stored(prefix, log)) this.#put(record)
    for await (const { target } of this.#stored(formerPrefix, log)) {
      this.withdraw(target, now)
      this.#formerKeys.push(formerPrefix + encodeURIComponent(target))
    }
  }

  async *#stored (below: string, log: Logger): AsyncGenerator<WithdrawalRecord> {
    for await (const entries of this.#store?.entries(prefixRange(below)) ?? []) {
      for (const [key, value] of entries) {
        const record = decodeStored(key.slice(below.length), value)
        if (record !== undefined) yield record
        else log.error(`the record of an unshare is corrupt, so check "pinswarm share": ${key}`)
      }
    }
  }

  get (target: string): WithdrawalRecord | undefined {
    return this.#records.get(target)
  }

  all (): Iterable<WithdrawalRecord> {
    return this.#records.values()
  }

  /** Returns the denials that are in force. It returns the same array until they change. */
  denials (): readonly WithdrawalRecord[] {
    return this.#denied ??= [...this.#denials.values()].filter(({ isWithdrawn }) => isWithdrawn)
  }

  /** Returns the number of records of the names of an upload token, whose pin names start with `namePrefix`. */
  countOfOwner (namePrefix: string): number {
    return this.#groupSizes.get(groupOf(namePrefix)) ?? 0
  }

  /** Returns true if a pin has a share mark that a withdrawal has voided. */
  voids (pin: Described & { readonly name: string }): boolean {
    return this.#version > 0 && targetsOf(pin).some((target) => this.#records.get(target)?.isWithdrawn === true)
  }

  /** The number exceeds the known one even if the clock is behind, so it also wins over a concurrent lift. */
  withdraw (target: string, now: number): void {
    const number = Math.max(Math.floor(now), (this.get(target)?.number ?? -1) + 1)
    this.merge({ target, number: Math.min(number, Number.MAX_SAFE_INTEGER), isWithdrawn: true })
  }

  /** Applies a record in memory, unless it is outdated or invalid. Call `save` to store it. */
  merge (record: WithdrawalRecord): void {
    if (!isValidRecord(record) || !this.#put(record)) return
    this.#unsaved.add(record)
    for (const listener of this.#listeners) listener(record.target)
  }

  /** Stores the merged records durably. After a failure, they stay in effect, and the next call tries again. */
  async save (): Promise<void> {
    await this.#saving.run(async () => {
      const records = [...this.#unsaved]
      if (records.length === 0) return
      await this.#store?.mend?.()
      const puts = records.map((record): StoreOperation => ({
        type: 'put',
        key: prefix + encodeURIComponent(record.target),
        value: encoder.encode(valueOf(record))
      }))
      await this.#store?.batch([...puts, ...this.#formerKeys.map((key) => ({ type: 'del', key } as const))], {
        sync: true
      })
      this.#formerKeys = []
      for (const record of records) this.#unsaved.delete(record)
    })
  }

  /** Returns the digests of all buckets. A missing byte counts as 0, so an empty set needs none. */
  digests (): Uint8Array {
    return this.#digests.slice(0, this.#version === 0 ? 0 : undefined)
  }

  /** Returns true if a peer with these digests has other records in a bucket. */
  differs (bucket: number, digests: Uint8Array): boolean {
    const start = bucket * digestLength
    return this.#digests.subarray(start, start + digestLength).some((byte, at) => byte !== (digests[start + at] ?? 0))
  }

  recordsIn (bucket: number): readonly WithdrawalRecord[] {
    return [...this.#buckets.get(bucket) ?? []].flatMap((target) => this.get(target) ?? [])
  }

  #put (record: WithdrawalRecord): boolean {
    const { target } = record
    const [known, bucket] = [this.get(target), bucketOf(target)]
    if (!supersedes(record, known)) return false
    this.#records.set(target, record)
    this.#buckets.set(bucket, (this.#buckets.get(bucket) ?? new Set()).add(target))
    const digest = this.#digests.subarray(bucket * digestLength)
    for (const each of known === undefined ? [record] : [record, known]) {
      hashOf(`${valueOf(each)} ${target}`).forEach((byte, at) => digest[at] = (digest[at] ?? 0) ^ byte)
    }
    if (target.startsWith(denialPrefix)) {
      this.#denials.set(target, record)
      this.#denied = undefined
    } else if (known === undefined && target.includes('/')) {
      this.#groupSizes.set(groupOf(target), this.countOfOwner(target) + 1)
    }
    this.#version++
    return true
  }
}
