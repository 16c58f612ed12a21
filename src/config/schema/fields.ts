/** Helpers that define a section's fields from a type, a default value and options. */
import type { Field, FieldOptions, Kind } from './schema.ts'
import { durationKind, flagKind, integerKind, textKind, textList } from './value-types.ts'

export const field = <T>(kind: Kind<T>, value: T, options: FieldOptions<T> = {}): Field<T> => ({
  ...options,
  kind,
  default: value
})
export const text = (value: string, options?: FieldOptions<string>): Field<string> => field(textKind, value, options)
export const flag = (value: boolean, options?: FieldOptions<boolean>): Field<boolean> => field(flagKind, value, options)
/** Defines a flag that is undefined, and is not written, unless it was set. */
export const optionalFlag = (options?: FieldOptions<boolean | undefined>): Field<boolean | undefined> =>
  field<boolean | undefined>(
    { ...flagKind, encode: (value) => value ?? null, isZero: (value) => value === undefined },
    undefined,
    { hide: 'when zero', ...options }
  )

/** Defines an optional list of strings. If it is not set, its value is undefined and its key is not written. */
export const optionalList = (
  options?: FieldOptions<readonly string[] | undefined>
): Field<readonly string[] | undefined> =>
  field<readonly string[] | undefined>(
    { ...textList, encode: (value) => value ?? null, isZero: (value) => value === undefined },
    undefined,
    { hide: 'when zero', ...options }
  )

const positive = (value: number): string | undefined => value > 0 ? undefined : 'must be greater than zero'
const notNegative = (value: number): string | undefined => value >= 0 ? undefined : 'must not be negative'

export const integer = (value: number, options?: FieldOptions<number>): Field<number> =>
  field(integerKind, value, options)
/** Defines a positive integer field. */
export const count = (value: number, options?: FieldOptions<number>): Field<number> =>
  integer(value, { check: positive, ...options })
/** Defines a non-negative integer field. */
export const amount = (value: number, options?: FieldOptions<number>): Field<number> =>
  integer(value, { check: notNegative, ...options })

/** A duration type that decodes an empty string as the default value. */
const orDefault = (value: number): Kind<number> => ({
  ...durationKind,
  decode: (json) => {
    const given = durationKind.decode(json)
    return Number.isNaN(given) ? value : given
  }
})
/** Defines a positive duration field, in ms. */
export const duration = (value: number, options?: FieldOptions<number>): Field<number> =>
  field(orDefault(value), value, { check: positive, ...options })
/** Defines a duration field in ms, where zero means disabled. */
export const optionalDuration = (value: number, options?: FieldOptions<number>): Field<number> =>
  field(orDefault(value), value, { check: notNegative, ...options })

export const second = 1000
export const minute = 60 * second
export const hour = 60 * minute

/** The `max_header_bytes` key of the HTTP APIs. */
export const headerSizeLimit = integer(4096, {
  zeroIsDefault: true,
  check: (value) => value >= 4096 ? undefined : 'must be at least 4096'
})
