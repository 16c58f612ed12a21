/** Decodes the JSON of a configuration section. */
import { errorText } from '../../base/component.ts'
import { isObject } from '../../base/encoding/object-fields.ts'
import type { Json } from '../json.ts'
import { Findings } from './diagnostics.ts'
import type { Field, Fields, Schema, Values } from './schema.ts'
import { defaultsOf, isSchema, keyOf, match, typeName } from './schema.ts'

/** Returns true if the value differs from the default. */
const isSet = ({ kind, default: defaultValue }: Field<unknown>, value: unknown): boolean =>
  !(kind.isZero(value) && kind.isZero(defaultValue))
  && JSON.stringify(kind.encode(value)) !== JSON.stringify(kind.encode(defaultValue))

/** Decodes a field. If the value is invalid, records an error and returns the default, so that reading can continue. */
function decodeField (field: Field<unknown>, value: Json | undefined, at: string, findings: Findings): unknown {
  const raw = field.secret === true ? undefined : value
  const reject = (reason: string): unknown => {
    findings.error(at, reason, raw)
    return field.default
  }
  if (value === undefined) {
    if (field.required === true) return reject('the key is missing')
    return 'whenMissing' in field ? field.whenMissing : field.default
  }
  let decoded: unknown
  try {
    decoded = field.kind.decode(value)
  } catch (error) {
    return reject(errorText(error))
  }
  if (field.zeroIsDefault === true && field.kind.isZero(decoded)) return field.default
  const problem = field.check?.(decoded)
  if (problem !== undefined) return reject(problem)
  const warning = field.doubt?.(decoded)
  if (warning !== undefined) findings.warn(at, warning, raw)
  if (field.unused !== undefined && isSet(field, decoded)) findings.warn(at, ` has no effect: ${field.unused}`, raw)
  return decoded
}

/** Decodes a section, replacing invalid values with defaults. Records warnings for unknown and unused keys. */
export function readSection<F extends Fields> (
  section: Schema<F>,
  value: Json,
  at: string,
  findings: Findings
): Values<F> {
  if (!isObject(value)) {
    findings.error(at, `expected an object, found ${typeName(value)}`)
    return defaultsOf(section)
  }
  const { found, unknown } = match(section.fields, value)
  // Do not show the value of an unknown key, because it may be a secret whose key was misspelled.
  for (const key of unknown) findings.warn(`${at}.${key}`, ' is not a known key: ignored, and kept in the file')
  const before = findings.errors.length
  const values = Object.fromEntries(
    Object.entries(section.fields).map(([property, field]) => {
      const key = `${at}.${keyOf(property)}`
      const raw = found.get(property)
      return [
        property,
        isSchema(field)
          ? raw === undefined ? defaultsOf(field) : readSection(field, raw, key, findings)
          : decodeField(field, raw, key, findings)
      ]
    })
  ) as Values<F>
  // Skip the checks that compare fields if any field was invalid, because they would see its default instead of the
  // user's value.
  const problem = findings.errors.length > before ? undefined : section.check?.(values)
  if (problem !== undefined) {
    findings.error(`${at}.${problem.key}`, problem.reason, nonSecretValue(section.fields, found, problem.key))
  }
  return values
}

function nonSecretValue (fields: Fields, found: ReadonlyMap<string, Json>, key: string): Json | undefined {
  const [property, field] = Object.entries(fields).find(([name]) => keyOf(name) === key) ?? []
  return property === undefined || field === undefined || isSchema(field) || field.secret === true
    ? undefined
    : found.get(property)
}

/** Decodes a section. Throws InvalidConfigError naming the dotted key. Reports unknown and unused keys to `warn`. */
export function decodeSection<F extends Fields> (
  section: Schema<F>,
  value: Json,
  at: string,
  warn: (message: string) => void
): Values<F> {
  const findings = new Findings()
  const values = readSection(section, value, at, findings)
  findings.settle(warn)
  return values
}
