/** Protobuf field 100 of a stored pin, `reconciled`. It marks the reconciler's writes, and is not part of `Pin`. */
import { BinaryReader } from '@bufbuild/protobuf/wire'
import { equals } from 'multiformats/bytes'
import { concat } from '../../base/encoding/bytes.ts'

const allocationsField = 3
const timestampField = 7
const reconciledField = 100
/** Field 100 with the varint 1. It is always the last field. */
const mark = Uint8Array.of(0xa0, 0x06, 0x01)

export const withMark = (value: Uint8Array): Uint8Array => concat([value, mark])

/** Splits a message into its fields. Returns no fields if it is malformed. */
function fieldsOf (value: Uint8Array): ReadonlyArray<readonly [field: number, bytes: Uint8Array]> {
  const fields: Array<readonly [number, Uint8Array]> = []
  try {
    for (const reader = new BinaryReader(value); reader.pos < reader.len;) {
      const [field, type] = reader.tag()
      fields.push([field, reader.skip(type, field)])
    }
    return fields
  } catch {
    return []
  }
}

/** Returns true if a reconciler wrote this value. The same last bytes can also be the end of a name or metadata. */
export const isMarked = (value: Uint8Array): boolean =>
  value.at(-3) === mark[0] && value.at(-2) === mark[1] && value.at(-1) === mark[2]
  && fieldsOf(value).at(-1)?.[0] === reconciledField

const optionFields = (value: Uint8Array): ReturnType<typeof fieldsOf> =>
  fieldsOf(value).filter(([field]) =>
    field !== allocationsField && field !== timestampField && field !== reconciledField
  )

/** Returns true if two values are identical apart from allocations, timestamp and mark. Does not decode them. */
export function hasSameOptions (one: Uint8Array, other: Uint8Array): boolean {
  const [left, right] = [optionFields(one), optionFields(other)]
  return left.length === right.length && left.every(([field, bytes], at) => {
    const twin = right[at]
    return twin?.[0] === field && equals(twin[1], bytes)
  })
}
