/** Reads the pinset from the store, by key or by range, without ever loading all records into memory. */
import type { CID } from 'multiformats/cid'
import type { AbortOptions } from '../../base/component.ts'
import { DecodeError } from '../../base/errors.ts'
import { cidKey } from '../../model/pin/keys.ts'
import { parseLines, type PinJson } from '../../model/pin/pin-json.ts'
import type { Pin } from '../../model/pin/pin.ts'
import { allPinTypes } from '../../model/pin/pin.ts'
import { lineTest } from '../../model/pin/selection.ts'
import { decodeRecord, partOf, readRecord } from '../records/record.ts'
import type { Records } from '../records/records.ts'
import { candidates, rangeAfter } from './candidates.ts'
import { expiredRange, keyOfEntry, pinOf } from './pin-view.ts'
import type { PinsetReader, PinsFilter } from './pinset.ts'

type PinRecords = ReadonlyArray<readonly [key: string, record: Uint8Array]>

/** Number of lines parsed per batch. Other requests can run between batches. */
const parseBatchSize = 128

/** Quickly checks that the bytes look like a pin's JSON line. If they do not, the record is damaged. */
const isLine = (line: Uint8Array): boolean => line[0] === 0x7b && line[line.length - 1] === 0x7d

/** Reads the pinset from the records of a log that uses `pinView`. */
export class StoredPinset implements PinsetReader {
  readonly records: Records
  readonly count: () => number

  constructor (records: Records) {
    this.records = records
    this.count = records.count
  }

  async get (cid: CID, options?: AbortOptions): Promise<Pin | undefined> {
    const key = cidKey(cid)
    const record = await this.records.store.get(this.records.layout.record(key), options)
    if (record === undefined) return undefined
    try {
      return pinOf(key, decodeRecord(record).winner.value)
    } catch (error) {
      this.records.onDamage()
      throw error
    }
  }

  async has (cid: CID, options?: AbortOptions): Promise<boolean> {
    return await this.records.store.has(this.records.layout.record(cidKey(cid)), options)
  }

  async line (cid: CID, options?: AbortOptions): Promise<Uint8Array | undefined> {
    const record = await this.records.store.get(this.records.layout.record(cidKey(cid)), options)
    const line = record === undefined ? undefined : partOf(record)
    if (line === undefined || isLine(line)) return line
    this.records.onDamage()
    throw new DecodeError('corrupt record in the datastore')
  }

  async *pins (filter: PinsFilter = {}): AsyncGenerator<Pin> {
    const types = filter.types ?? allPinTypes
    const isWanted = lineTest(filter)
    let left = filter.limit ?? Infinity
    for await (const records of this.#entries(filter)) {
      const wanted = records.filter(([, record]) => {
        const line = partOf(record, types)
        return line !== undefined && isWanted(line)
      })
      for (const pin of this.#pinsOf(wanted)) {
        yield pin
        if (--left === 0) return
      }
    }
  }

  async *lines (filter: PinsFilter = {}): AsyncGenerator<readonly Uint8Array[]> {
    const types = filter.types ?? allPinTypes
    const isWanted = lineTest(filter)
    let left = filter.limit ?? Infinity
    for await (const records of this.#values(filter)) {
      const lines: Uint8Array[] = []
      for (const record of records) {
        const line = partOf(record, types)
        if (line === undefined) continue
        if (!isLine(line)) this.records.onDamage()
        else if (isWanted(line) && lines.push(line) === left) break
      }
      if (lines.length > 0) yield lines
      left -= lines.length
      if (left === 0) return
    }
  }

  async *listed (filter: PinsFilter = {}): AsyncGenerator<readonly PinJson[]> {
    for await (const lines of this.lines(filter)) {
      for (let from = 0; from < lines.length; from += parseBatchSize) {
        yield this.#parse(lines.slice(from, from + parseBatchSize))
      }
    }
  }

  #parse (lines: readonly Uint8Array[]): readonly PinJson[] {
    try {
      return parseLines(lines)
    } catch {
      this.records.onDamage()
      return lines.flatMap((line) => {
        try {
          return parseLines([line])
        } catch {
          return []
        }
      })
    }
  }

  async *expired (now: number, options: AbortOptions = {}): AsyncGenerator<Pin> {
    for await (
      const entries of this.records.store.keys({
        ...expiredRange(this.records.layout.indexes, now),
        signal: options.signal
      })
    ) {
      for (const pin of this.#pinsOf(await this.#recordsOf(entries.map(keyOfEntry), options))) {
        if (pin.expireAt !== undefined && pin.expireAt < now) yield pin
      }
    }
  }

  /** Yields the records that may match the filter. Omits their keys, which makes it faster than `#entries`. */
  async *#values (filter: PinsFilter): AsyncGenerator<readonly Uint8Array[]> {
    const keys = await candidates(this.records.store, this.records.layout.indexes, filter)
    if (keys === undefined) {
      yield* this.records.store.values({
        ...rangeAfter(this.records.layout.records, filter.after),
        signal: filter.signal
      })
    } else for await (const chunk of keys) yield (await this.#recordsOf(chunk, filter)).map(([, record]) => record)
  }

  /** Yields records with their keys, stripped of the store prefix. */
  async *#entries (filter: PinsFilter): AsyncGenerator<PinRecords> {
    const { records, indexes, keyOf } = this.records.layout
    const keys = await candidates(this.records.store, indexes, filter)
    if (keys === undefined) {
      for await (
        const chunk of this.records.store.entries({ ...rangeAfter(records, filter.after), signal: filter.signal })
      ) {
        yield chunk.map(([key, record]) => [keyOf(key), record])
      }
    } else for await (const chunk of keys) yield await this.#recordsOf(chunk, filter)
  }

  /** Returns the records of the keys that still exist. */
  async #recordsOf (keys: readonly string[], { signal }: AbortOptions): Promise<PinRecords> {
    const records = await this.records.store.getMany(keys.map(this.records.layout.record), { signal })
    return keys.flatMap((key, at) => {
      const record = records[at]
      return record === undefined ? [] : [[key, record] as const]
    })
  }

  *#pinsOf (records: PinRecords): Generator<Pin> {
    for (const [key, bytes] of records) {
      const record = readRecord(bytes)
      if (record === undefined) {
        this.records.onDamage()
        continue
      }
      const pin = pinOf(key, record.winner.value)
      if (pin !== undefined) yield pin
    }
  }
}
