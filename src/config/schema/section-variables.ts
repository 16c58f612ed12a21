/** Overrides the keys of a section with environment variables. */
import { errorText } from '../../base/component.ts'
import { isObject, spellingOf } from '../../base/encoding/object-fields.ts'
import type { Json } from '../json.ts'
import type { Findings } from './diagnostics.ts'
import type { Field, Fields, Schema } from './schema.ts'
import { isSchema, keyOf, variableOf } from './schema.ts'

/** Applies the environment variables that start with `prefix` to a section. `at` is the section's dotted path. */
export function withEnvironment (
  section: Schema<Fields>,
  value: Json,
  at: string,
  prefix: string,
  environment: Readonly<Record<string, string | undefined>>,
  findings: Findings
): Json {
  if (!isObject(value)) return value
  const replaced: Record<string, Json> = { ...value }
  for (const [property, field] of Object.entries(section.fields)) {
    const name = variableOf(prefix, property)
    const key = `${at}.${keyOf(property)}`
    const existing = spellingOf(value, keyOf(property)) ?? keyOf(property)
    if (isSchema(field)) {
      const inner = withEnvironment(field, value[existing] ?? {}, key, name, environment, findings)
      if (isObject(inner) && Object.keys(inner).length > 0) replaced[existing] = inner
      continue
    }
    const text = environment[name]
    if (text === undefined) continue
    const given = fromVariable(field, text, { name, key }, findings)
    if (given === undefined) continue
    findings.fromVariable(key, name, text === '')
    if (text === '') warnEmptied(field, value[existing], given, key, findings)
    replaced[existing] = given
  }
  return replaced
}

/** Converts an environment variable's value to JSON. Returns undefined if the file's value should be kept. */
function fromVariable (
  field: Field<unknown>,
  text: string,
  { name, key }: { readonly name: string, readonly key: string },
  findings: Findings
): Json | undefined {
  const { kind } = field
  if (text === '') {
    const byKind = kind.emptyVariable ?? 'refused'
    const effect = field.emptyVariable
      ?? (field.required === true ? 'refused' : field.zeroIsDefault === true && byKind === 'taken' ? 'kept' : byKind)
    if (effect === 'refused') {
      findings.error(key, `is set, but empty: set a value (${kind.expected}) or unset it`, undefined, name)
    }
    if (effect !== 'taken') return undefined
  }
  try {
    const given = kind.fromEnvironment(text)
    kind.decode(given)
    return given
  } catch (error) {
    findings.error(key, errorText(error), field.secret === true ? undefined : text, name)
    return undefined
  }
}

/** Normalizes a value for comparison. For example, `""` and `"0s"` can be the same duration. */
function normalize ({ kind }: Field<unknown>, value: Json): string {
  try {
    return JSON.stringify(kind.encode(kind.decode(value)))
  } catch {
    // An invalid value in the file is not an error here, because the environment variable overrides it.
    return JSON.stringify(value)
  }
}

/** Warns if an empty environment variable changes a value, because pinswarm 0.1 and earlier ignored empty variables. */
function warnEmptied (
  field: Field<unknown>,
  before: Json | undefined,
  now: Json,
  key: string,
  findings: Findings
): void {
  // Do not warn if the empty value is invalid. It is reported as an error later, when the section is decoded.
  if (field.check?.(field.kind.decode(now)) !== undefined) return
  const previous = before ?? field.kind.encode('whenMissing' in field ? field.whenMissing : field.default)
  const [previousText, text] = [normalize(field, previous), normalize(field, now)]
  if (previousText === text) return
  const [was, is] = field.secret === true ? ['the value in the file', 'empty'] : [previousText, text]
  findings.warn(
    key,
    ` is ${is}, not ${was}, because the variable is set, but empty${
      field.whenEmptied === undefined ? '' : `: ${field.whenEmptied}`
    }`
  )
}
