/** Environment variables in place of the keys of a section. */
import { errorText } from '../../component.ts'
import { isObject, spellingOf } from '../../encoding/object-fields.ts'
import type { Json } from '../json.ts'
import type { Findings } from './diagnostics.ts'
import type { Field, Fields, Schema } from './schema.ts'
import { isSchema, keyOf, variableOf } from './schema.ts'

/** The section with the variables that begin with `prefix` put in place of its keys. `at`: where it stands. */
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
    if (text === '') tellEmptied(field, value[existing], given, key, findings)
    replaced[existing] = given
  }
  return replaced
}

/** JSON of what a variable says; undefined where what the file says stays. */
function fromVariable (
  field: Field<unknown>,
  text: string,
  { name, key }: { readonly name: string, readonly key: string },
  findings: Findings
): Json | undefined {
  const { kind } = field
  if (text === '') {
    const usual = kind.emptyVariable ?? 'refused'
    const effect = field.emptyVariable
      ?? (field.required === true ? 'refused' : field.zeroIsDefault === true && usual === 'taken' ? 'kept' : usual)
    if (effect === 'refused') {
      findings.refuse(key, `is set, but empty: give it a value (${kind.expected}), or do not set it`, undefined, name)
    }
    if (effect !== 'taken') return undefined
  }
  try {
    const given = kind.fromEnvironment(text)
    kind.decode(given)
    return given
  } catch (error) {
    findings.refuse(key, errorText(error), field.secret === true ? undefined : text, name)
    return undefined
  }
}

/** A value as this peer writes it: `""` and `"0s"` are one duration. */
function writtenAs ({ kind }: Field<unknown>, value: Json): string {
  let written = value
  // What the file says may be wrong, which the variable mends.
  try {
    written = kind.encode(kind.decode(value))
  } catch {}
  return JSON.stringify(written)
}

/** Versions up to 0.1 took an empty variable for none: who has one from then learns here what it does. */
function tellEmptied (
  field: Field<unknown>,
  before: Json | undefined,
  now: Json,
  key: string,
  findings: Findings
): void {
  // told when it is read
  if (field.check?.(field.kind.decode(now)) !== undefined) return
  const former = before ?? field.kind.encode('whenMissing' in field ? field.whenMissing : field.default)
  const [formerText, text] = [writtenAs(field, former), writtenAs(field, now)]
  if (formerText === text) return
  const [was, is] = field.secret === true ? ['the one of the file', 'empty'] : [formerText, text]
  findings.warn(
    key,
    ` is ${is}, not ${was}, since the variable is set, but empty${
      field.whenEmptied === undefined ? '' : `: ${field.whenEmptied}`
    }`
  )
}
