/**
 * Persists the Raft log and vote. Each value starts with a checksum, since LevelDB verifies none when reading a table.
 *
 * /state       term, vote, snapshot, and the bounds of the log, as JSON
 * /e/<index>   an entry: type, term, data
 */
import { StoreError } from '../../../base/store/errors.ts'
import { prefixRange, type Store, type StoreOperation } from '../../../base/store/store.ts'
import type { DurableState, Entry } from './core/messages.ts'
import { entryOf, fieldsOf } from './wire/frames.ts'

const format = 1
const stateKey = '/state'
const entryPrefix = '/e/'
const entryKey = (index: number): string => entryPrefix + index.toString(16).padStart(14, '0')
/** Bytes before an entry's data: checksum, type and term. */
const entryHeader = 13

export interface LoadedLog {
  /**
   * The stored state, or undefined if there is no log. If the log is damaged, this includes only the entries before the
   * damage.
   */
  readonly state: DurableState | undefined
  /** Describes the damage if the log has lost data that other members may rely on. */
  readonly damage: string | undefined
}

export class LogStore {
  readonly #store: Store
  /** The range of log indexes whose entries are currently in the store. */
  #kept = { after: 0, last: 0 }

  constructor (store: Store) {
    this.#store = store
  }

  async load (): Promise<LoadedLog> {
    await this.#store.mend?.()
    const bytes = await this.#store.get(stateKey)
    if (bytes === undefined) return { state: undefined, damage: undefined }
    if (!isIntact(bytes)) return { state: undefined, damage: 'the stored term and vote are unreadable' }
    const { version, ...stored } = JSON.parse(new TextDecoder().decode(bytes.subarray(4))) as
      & Omit<DurableState, 'entries'>
      & { readonly version: number }
    if (version !== format) {
      throw new StoreError(
        'unavailable',
        `unsupported Raft log format ${version}, written by a newer version: upgrade pinswarm`
      )
    }
    this.#kept = { after: stored.base.index, last: stored.lastIndex }
    let { base } = stored
    let entries = await this.#entriesAfter(base.index)
    // The snapshot covers the damaged entry, so continue after the snapshot.
    if (base.index + entries.length < stored.snapshot.index) {
      base = stored.snapshot
      entries = await this.#entriesAfter(base.index)
    }
    const lastIndex = base.index + entries.length
    return {
      state: { ...stored, base, lastIndex, entries },
      damage: lastIndex < stored.lastIndex ? `entry ${lastIndex + 1} of ${stored.lastIndex} cannot be read` : undefined
    }
  }

  /** Writes the state in one batch with one fsync. */
  async write ({ entries, ...state }: DurableState): Promise<void> {
    const operations: StoreOperation[] = []
    const remove = (after: number, last: number): void => {
      for (let index = after + 1; index <= last; index++) operations.push({ type: 'del', key: entryKey(index) })
    }
    remove(this.#kept.after, Math.min(this.#kept.last, state.base.index))
    remove(state.lastIndex, this.#kept.last)
    for (const entry of entries) operations.push({ type: 'put', key: entryKey(entry.index), value: encodeEntry(entry) })
    const text = `....${JSON.stringify({ version: format, ...state })}`
    operations.push({ type: 'put', key: stateKey, value: withChecksum(new TextEncoder().encode(text)) })
    await this.#store.batch(operations, { sync: true })
    this.#kept = { after: state.base.index, last: state.lastIndex }
  }

  /** Reads the entries after `base`, up to the first missing or damaged one. */
  async #entriesAfter (base: number): Promise<readonly Entry[]> {
    const entries: Entry[] = []
    for await (const chunk of this.#store.entries({ gt: entryKey(base), lt: prefixRange(entryPrefix).lt })) {
      for (const [key, bytes] of chunk) {
        const Index = base + entries.length + 1
        if (key !== entryKey(Index) || bytes.length < entryHeader || !isIntact(bytes)) return entries
        const view = viewOf(bytes)
        entries.push(
          entryOf({ Index, Type: view.getUint8(4), Term: view.getFloat64(5), Data: bytes.subarray(entryHeader) })
        )
      }
    }
    return entries
  }
}

function encodeEntry (entry: Entry): Uint8Array {
  const { Type, Term, Data = [] } = fieldsOf(entry)
  const bytes = new Uint8Array(entryHeader + Data.length)
  bytes[4] = Type
  viewOf(bytes).setFloat64(5, Term)
  bytes.set(Data, entryHeader)
  return withChecksum(bytes)
}

const viewOf = (bytes: Uint8Array): DataView => new DataView(bytes.buffer, bytes.byteOffset, bytes.length)

/** Computes the FNV-1a hash of all but the first four bytes. */
function checksum (bytes: Uint8Array): number {
  let hash = 0x811c9dc5
  for (let at = 4; at < bytes.length; at++) hash = Math.imul(hash ^ (bytes[at] as number), 0x01000193)
  return hash >>> 0
}

/** Writes the checksum over the first four bytes. */
function withChecksum (bytes: Uint8Array): Uint8Array {
  viewOf(bytes).setUint32(0, checksum(bytes))
  return bytes
}

const isIntact = (bytes: Uint8Array): boolean => bytes.length > 4 && viewOf(bytes).getUint32(0) === checksum(bytes)
