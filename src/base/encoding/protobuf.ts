/**
 * Reads and writes proto3 messages field by field. Generated message types are not used, because their runtime adds
 * 13 kB gzipped to a tab, and decodes a whole message before its limits can be checked.
 */
import { BinaryReader, BinaryWriter, WireType } from '@bufbuild/protobuf/wire'

/** Reads the value of a known field from `reader`. A value that it does not read is skipped. */
export type FieldHandler = (field: number, reader: BinaryReader) => void

function readUntil (end: number, reader: BinaryReader, handle: FieldHandler): void {
  while (reader.pos < end) {
    const [field, wireType] = reader.tag()
    const start = reader.pos
    handle(field, reader)
    if (reader.pos === start) reader.skip(wireType, field)
  }
}

/** Calls `handle` for each field of a message. Throws if the message is malformed. */
export const readMessage = (bytes: Uint8Array, handle: FieldHandler): void =>
  readUntil(bytes.length, new BinaryReader(bytes), handle)

/** Like `readMessage`, but first checks that the message is also well-formed according to its own wire types. */
export function readCheckedMessage (bytes: Uint8Array, handle: FieldHandler): void {
  readMessage(bytes, () => {})
  readMessage(bytes, handle)
}

/** Calls `handle` for each field of the embedded message at the reader's position. */
export const readEmbedded = (reader: BinaryReader, handle: FieldHandler): void =>
  readUntil(reader.uint32() + reader.pos, reader, handle)

/** Reads a string. Like Go, throws if it is not valid UTF-8. */
export const readString = (reader: BinaryReader): string => reader.string(true)

export const noBytes: Uint8Array = new Uint8Array(0)

/** Writes fields in the order of the calls. Like Go, it omits singular fields that have their default value. */
export class MessageWriter {
  readonly #writer = new BinaryWriter()

  /** Writes an `int32` or an enum. */
  int32 (field: number, value: number): this {
    if (value !== 0) this.#writer.tag(field, WireType.Varint).int32(value)
    return this
  }

  sint32 (field: number, value: number): this {
    if (value !== 0) this.#writer.tag(field, WireType.Varint).sint32(value)
    return this
  }

  uint64 (field: number, value: number): this {
    if (value !== 0) this.#writer.tag(field, WireType.Varint).uint64(BigInt(value))
    return this
  }

  bool (field: number, value: boolean): this {
    return this.int32(field, Number(value))
  }

  string (field: number, value: string): this {
    if (value !== '') this.#writer.tag(field, WireType.LengthDelimited).string(value)
    return this
  }

  bytes (field: number, value = noBytes): this {
    return value.length === 0 ? this : this.repeatedBytes(field, [value])
  }

  repeatedBytes (field: number, values: readonly Uint8Array[]): this {
    for (const value of values) this.#writer.tag(field, WireType.LengthDelimited).bytes(value)
    return this
  }

  /** Writes one embedded message per value. `write` writes its fields to this writer. */
  messages<T> (field: number, values: readonly T[], write: (value: T) => unknown): this {
    for (const value of values) {
      this.#writer.tag(field, WireType.LengthDelimited).fork()
      write(value)
      this.#writer.join()
    }
    return this
  }

  finish (): Uint8Array<ArrayBuffer> {
    return this.#writer.finish()
  }
}
