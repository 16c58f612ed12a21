/** Counts the bytes that this server sends for each customer, until the next sample takes them. */
import { Mutex } from '../../base/async/mutex.ts'
import { prefixRange, type Store, type StoreOperation } from '../../base/store/store.ts'

/** A download is made with one of the customer's tokens, or through a shared name or a private link on the gateway. */
export const downloadKinds = ['token', 'name', 'link'] as const
export type DownloadKind = typeof downloadKinds[number]

/** The bytes for each of `downloadKinds`. */
export type Sent = readonly bigint[]

export type OnSent = (owner: string, kind: DownloadKind, bytes: number) => void

export const addSent = (one: Sent = [], other: Sent = []): Sent =>
  downloadKinds.map((_, at) => (one[at] ?? 0n) + (other[at] ?? 0n))

const prefix = '/customers/downloads/'

/** A damaged figure counts as 0, so that nobody pays for it. */
const decode = (value: Uint8Array | undefined): Sent =>
  new TextDecoder().decode(value).split(' ', downloadKinds.length).map((each) =>
    /^\d{1,30}$/.test(each) ? BigInt(each) : 0n
  )

export class Downloads {
  readonly #store: Store
  readonly #mutex = new Mutex()
  #unsaved = new Map<string, Sent>()

  constructor (store: Store) {
    this.#store = store
  }

  readonly count: OnSent = (owner, kind, bytes) =>
    this.#add(owner, downloadKinds.map((each) => each === kind ? BigInt(bytes) : 0n))

  /** Adds the counted bytes to the stored ones. */
  async save (): Promise<void> {
    await this.#mutex.run(async () => {
      const unsaved = this.#unsaved
      if (unsaved.size === 0) return
      this.#unsaved = new Map()
      try {
        await this.#store.batch(
          await Promise.all(Array.from(unsaved, async ([owner, sent]) => {
            const total = addSent(decode(await this.#store.get(prefix + owner)), sent)
            return { type: 'put', key: prefix + owner, value: new TextEncoder().encode(total.join(' ')) } as const
          }))
        )
      } catch (error) {
        for (const [owner, sent] of unsaved) this.#add(owner, sent)
        throw error
      }
    })
  }

  /** Passes all counts to `write`, which must apply `reset` in the batch that records them. */
  async take (
    write: (sent: ReadonlyMap<string, Sent>, reset: readonly StoreOperation[]) => Promise<void>
  ): Promise<void> {
    await this.save()
    await this.#mutex.run(async () => {
      const sent = new Map<string, Sent>()
      for await (const entries of this.#store.entries(prefixRange(prefix))) {
        for (const [key, value] of entries) sent.set(key.slice(prefix.length), decode(value))
      }
      await write(sent, Array.from(sent.keys(), (owner) => ({ type: 'del', key: prefix + owner })))
    })
  }

  #add (owner: string, sent: Sent): void {
    this.#unsaved.set(owner, addSent(this.#unsaved.get(owner), sent))
  }
}
