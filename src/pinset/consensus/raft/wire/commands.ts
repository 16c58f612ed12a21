/** Encodes pins and unpins as log entries, and the pinset as a snapshot, in the Go implementation's formats. */
import { decoding } from '../../../../base/encoding/decoding.ts'
import type { Field, Schema } from '../../../../base/encoding/msgpack/msgpack.ts'
import { bytes, decode, encode, int, mapped, str, struct } from '../../../../base/encoding/msgpack/msgpack.ts'
import { ValueReader } from '../../../../base/encoding/msgpack/value-reader.ts'
import { DecodeError, PinRefusedError } from '../../../../base/errors.ts'
import { withExternalEntry } from '../../../../model/pin/external.ts'
import { cidKey } from '../../../../model/pin/keys.ts'
import { encodePin } from '../../../../model/pin/pin-proto.ts'
import type { Pin } from '../../../../model/pin/pin.ts'
import { pin as pinSchema, pinFields } from '../../../../network/rpc/types.ts'
import { maxValueBytes } from '../../../crdt-map/crdt-map.ts'

export interface Command {
  readonly pin: Pin
  readonly key: string
  /** The pin as stored in the pinset. Undefined for an unpin. */
  readonly value: Uint8Array | undefined
  /** The encoded log entry. */
  readonly data: Uint8Array
}

const [pinning, unpinning] = [1, 2]
const fields = Object.entries(pinFields) as unknown as ReadonlyArray<readonly [keyof Pin, Field<unknown>]>

/** The fields that Go stores in a map or a slice. */
const collections: ReadonlySet<keyof Pin> = new Set(['metadata', 'allocations', 'userAllocations', 'origins'])

/**
 * Encodes a pin without omitting empty fields. Go reuses one struct to decode all log entries, so an omitted field
 * would keep the value from the previous entry.
 *
 * A map or a list is written twice: first as nil, and then in full. Go would otherwise decode it into the memory of the
 * previous entry, which its tracker may not have read yet. The tracker would see the allocations of another pin, and
 * unpin a replica.
 */
const wholePin: Schema<Pin> = {
  ...pinSchema,
  write: (to, value) => {
    const pin = withExternalEntry(value)
    const filled = fields.filter(([name]) => collections.has(name) && Object.keys(pin[name] ?? {}).length > 0)
    to.mapHeader(fields.length + filled.length)
    for (const field of fields) {
      const [name, [key, schema]] = field
      if (collections.has(name)) {
        to.str(key)
        to.nil()
        if (!filled.includes(field)) continue
      }
      to.str(key)
      schema.write(to, pin[name])
    }
  }
}

const logOp = struct<{ readonly pin: Pin, readonly type: number }>('LogOp', {
  pin: ['c', wholePin, 'always'],
  type: ['p', int]
})

/** Caches commands by their bytes, so that a leader need not decode the entries that it encoded. */
const unapplied = new WeakMap<Uint8Array, Command>()

/**
 * Builds a command. Throws PinRefusedError if the pin exceeds the CRDT's size limit. Raft enforces the same limit so
 * that a pinset can be migrated to CRDT.
 */
export function makeCommand (pin: Pin, action: 'pin' | 'unpin'): Command {
  const value = action === 'pin' ? encodePin(pin) : undefined
  if (value !== undefined && value.length > maxValueBytes) {
    throw new PinRefusedError(
      `the pin is too large: its options take ${value.length} bytes, and the limit is ${maxValueBytes} bytes`
    )
  }
  const data = encode(logOp, { pin, type: action === 'pin' ? pinning : unpinning })
  return remember({ pin, key: cidKey(pin.cid), value, data })
}

export function remember (command: Command): Command {
  unapplied.set(command.data, command)
  return command
}

/** Decodes a command. Throws DecodeError if it is malformed. */
export function readCommand (data: Uint8Array): Command {
  const known = unapplied.get(data)
  if (known !== undefined) {
    unapplied.delete(data)
    return known
  }
  const { pin, type } = decode(logOp, data)
  if (type !== pinning && type !== unpinning) throw new DecodeError(`raft: unknown command type ${type}`)
  return decoding('raft: failed to encode the pin', () => ({
    pin,
    key: cidKey(pin.cid),
    value: type === pinning ? encodePin(pin) : undefined,
    data
  }))
}

export interface SnapshotItem {
  readonly key: string
  readonly value: Uint8Array
}

const item = struct<SnapshotItem>('snapshot', {
  key: ['k', mapped(str, (name) => `/${name}`, (key) => key.slice(1)), 'always'],
  value: ['v', bytes, 'always']
})
const maxItemBytes = 16 << 20

const itemRun: Schema<readonly SnapshotItem[]> = {
  isZero: ({ length }) => length === 0,
  write: (to, items) => {
    for (const each of items) item.write(to, each)
  },
  read: (from) => {
    const items = []
    while (from.remaining > 0) items.push(item.read(from))
    return items
  }
}

export async function* encodeSnapshot (groups: AsyncIterable<readonly SnapshotItem[]>): AsyncGenerator<Uint8Array> {
  for await (const items of groups) yield encode(itemRun, items)
}

/** Yields the snapshot's items in batches as they arrive. Throws DecodeError if they are malformed. */
export async function* decodeSnapshot (chunks: AsyncIterable<Uint8Array>): AsyncGenerator<readonly SnapshotItem[]> {
  const reader = new ValueReader(chunks)
  for (;;) {
    const items = []
    for (let next = await reader.next(maxItemBytes); next !== undefined; next = reader.ready(maxItemBytes)) {
      items.push(...decode(itemRun, next))
    }
    if (items.length === 0) return
    yield items
  }
}
