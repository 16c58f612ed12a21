/** Stores one sample of the customers' usage for each date in UTC. */
import type { AbortOptions } from '../../base/component.ts'
import { checksum } from '../../base/encoding/checksum.ts'
import { DecodeError } from '../../base/errors.ts'
import { prefixRange, type Store, type StoreOperation } from '../../base/store/store.ts'
import { ownerPattern } from '../../content/versions/syntax.ts'
import { addSent, type Sent } from './downloads.ts'

export const dayLength = 86_400_000
/** The number of samples that are kept. Their age does not count, so that a wrong clock cannot delete them. */
export const maxSamples = 400
/** The maximum number of customers in a sample. */
const maxCustomers = 1_000_000
/** How many days back a sample is compared with its predecessor. */
const orderWindow = 31
const prefix = '/customers/usage/'

export interface Sample {
  /** Increases with each sample that is written, whatever the clock says. */
  readonly sequence: number
  /** The bytes of each customer who has names. */
  readonly bytes: ReadonlyMap<string, bigint>
  /** The downloads of each customer since the sample before. A sample of 0.7.0 has none. */
  readonly sent: ReadonlyMap<string, Sent>
}

/** Returns the date in UTC of a Unix time in ms, such as `2027-01-31`. */
export const dateOf = (time: number): string => new Date(time).toISOString().slice(0, 10)

const checksumLine = (date: string, body: Uint8Array): string =>
  `${checksum(prefix + date, body).toString(16).padStart(8, '0')}\n`

/** Encodes a sample as lines: its checksum, which also covers the date, its sequence number, and each customer, with any downloads. */
export function encodeSample (date: string, { sequence, bytes, sent }: Sample): Uint8Array {
  const owners = new Set([...bytes.keys(), ...sent.keys()])
  if (owners.size > maxCustomers) throw new RangeError(`a sample is limited to ${maxCustomers} customers`)
  const lineOf = (owner: string): string =>
    [owner, bytes.get(owner) ?? 0n, ...sent.has(owner) ? addSent(sent.get(owner)) : []].join(' ')
  const body = [sequence, ...Array.from(owners, lineOf)].join('\n')
  const encoder = new TextEncoder()
  return encoder.encode(checksumLine(date, encoder.encode(body)) + body)
}

/** Decodes a sample. Throws DecodeError if it is damaged, or was written for another date. */
export function decodeSample (date: string, value: Uint8Array): Sample {
  const [decoder, body] = [new TextDecoder(), value.subarray(9)]
  if (decoder.decode(value.subarray(0, 9)) !== checksumLine(date, body)) {
    throw new DecodeError('the sample does not match its checksum')
  }
  const [sequence = '', ...lines] = decoder.decode(body).split('\n', maxCustomers + 2)
  if (!/^\d{1,15}$/.test(sequence) || lines.length > maxCustomers) throw new DecodeError('the sample is malformed')
  const [bytes, sent] = [new Map<string, bigint>(), new Map<string, Sent>()]
  for (const line of lines) {
    const [, owner = '', count = '', downloads] = /^(\S{1,64}) (\d{1,30})((?: \d{1,30}){3})?$/.exec(line) ?? []
    if (!ownerPattern.test(owner) || bytes.has(owner)) throw new DecodeError('the sample has a malformed line')
    bytes.set(owner, BigInt(count))
    if (downloads !== undefined) sent.set(owner, downloads.trim().split(' ').map(BigInt))
  }
  return { sequence: Number(sequence), bytes, sent }
}

interface Written {
  readonly date: string
  readonly sequence: number
}

export class Samples {
  readonly #store: Store
  #last: Written | undefined

  constructor (store: Store) {
    this.#store = store
  }

  /**
   * Returns the sample of a date. Returns undefined if it is missing or damaged, or was written before the sample of
   * the preceding date. The clock was then ahead, so the sample does not show the usage of its date.
   */
  async get (date: string, abort: AbortOptions = {}): Promise<Sample | undefined> {
    const sample = await this.#read(date, abort)
    for (let back = 1; sample !== undefined && back <= orderWindow; back++) {
      const before = await this.#read(dateOf(Date.parse(date) - back * dayLength), abort)
      if (before !== undefined) return before.sequence > sample.sequence ? undefined : sample
    }
    return sample
  }

  /** Returns the dates that have a stored sample, earliest first. */
  async dates ({ signal }: AbortOptions = {}): Promise<readonly string[]> {
    const dates: string[] = []
    for await (const keys of this.#store.keys({ ...prefixRange(prefix), signal })) {
      dates.push(...keys.map((key) => key.slice(prefix.length)))
    }
    return dates
  }

  /** Returns the date and the sequence number of the sample that was written last. The first call reads them all. */
  async last (abort: AbortOptions = {}): Promise<Written> {
    if (this.#last !== undefined) return this.#last
    let last: Written = { date: '', sequence: 0 }
    for (const date of await this.dates(abort)) {
      const { sequence = 0 } = await this.#read(date, abort) ?? {}
      if (sequence > last.sequence) last = { date, sequence }
    }
    return this.#last = last
  }

  /** Writes the sample of a date durably, together with `others`, and deletes the earliest ones beyond `maxSamples`. */
  async put (
    date: string,
    { bytes, sent: given }: Omit<Sample, 'sequence'>,
    others: readonly StoreOperation[] = [],
    abort: AbortOptions = {}
  ): Promise<void> {
    // A sample that was taken while the clock was ahead is replaced, but its downloads have happened.
    const sent = new Map((await this.#read(date, abort))?.sent)
    for (const [owner, each] of given) sent.set(owner, addSent(sent.get(owner), each))
    const sequence = (await this.last(abort)).sequence + 1
    const surplus = (await this.dates(abort)).filter((other) => other !== date).slice(0, 1 - maxSamples)
    // A failed write may still have taken effect, so its number is never used again.
    this.#last = { date, sequence }
    await this.#store.batch([
      { type: 'put', key: prefix + date, value: encodeSample(date, { sequence, bytes, sent }) },
      ...others,
      ...surplus.map((other) => ({ type: 'del', key: prefix + other }) as const)
    ], { signal: abort.signal, sync: true })
  }

  async #read (date: string, { signal }: AbortOptions): Promise<Sample | undefined> {
    const value = await this.#store.get(prefix + date, { signal })
    try {
      return value && decodeSample(date, value)
    } catch (error) {
      if (error instanceof DecodeError) return undefined
      throw error
    }
  }
}
