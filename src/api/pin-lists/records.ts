/** Finds the entries in a parsed JSON or YAML value, at any depth. */
import { errorText } from '../../base/component.ts'
import { isObject } from '../../base/encoding/object-fields.ts'
import { pinFromJson } from '../../model/pin/pin-json.ts'
import type { PinRequest } from '../../model/pin/pin.ts'
import { hasCid, isCid } from './cids.ts'
import type { Entry, Value } from './entry.ts'
import { isCidKey, isNameKey, isUnlikelyName } from './entry.ts'

type Fields = Readonly<Record<string, unknown>>

/** Maximum nesting depth to search for entries. CIDs nested deeper are reported to the user instead of being pinned. */
const maxDepth = 32
/**
 * Maximum length of a JSON path, in characters. Longer paths are cut at the start, so that a long key is not copied
 * into the path of every nested value.
 */
const maxPath = 200

const join = (path: string, key: string): string =>
  path === '' || key === '' ? (path + key).slice(-maxPath) : `${path}.${key.slice(-maxPath)}`.slice(-maxPath)

/** Returns the text of a scalar or of an IPLD link, `{"/": "bafy…"}`. */
function scalarOf (value: unknown): string | undefined {
  if (isObject(value)) return typeof value['/'] === 'string' && Object.keys(value).length === 1 ? value['/'] : undefined
  return Array.isArray(value) ? undefined : String((value ?? '') as string | number | boolean)
}

/** Appends all scalars below `value` to `values`. */
function flatten (value: unknown, path: string, key: string, values: Value[], depth = 0): Value[] {
  const text = scalarOf(value)
  if (text !== undefined) values.push({ field: join(path, key), key, text })
  else if (depth === maxDepth) return values
  else if (Array.isArray(value)) {
    for (const item of value) flatten(item, path, key, values, depth + 1)
  } else {
    for (const [name, member] of Object.entries(value as Fields)) {
      if (hasCid(name)) values.push({ field: join(path, join(key, 'keys')), key: join(key, 'keys'), text: name })
      flatten(member, path, join(key, name), values, depth + 1)
    }
  }
  return values
}

const hasOwnCid = (object: Fields): boolean =>
  Object.entries(object).some(([key, value]) => {
    const text = isCidKey(key) ? scalarOf(value) : undefined
    return text !== undefined && (key.toLowerCase() === 'cid' || hasCid(text))
  })

/**
 * Returns true if the object describes a single pin. Such an object holds the CID either in one of its own fields or in
 * exactly one nested object, such as `pin`.
 */
function isRecord (object: Fields, isItem: boolean): boolean {
  if (hasOwnCid(object)) return true
  const inner = Object.entries(object).filter(([key, value]) => isObject(value) && !isCid(key) && hasOwnCid(value))
  return inner.length === 1 && (isItem || inner[0]?.[0] === 'pin')
}

/** Returns the options of a pin that a cluster peer listed or exported. */
function clusterOptions (record: Fields): PinRequest {
  const pin = pinFromJson(record)
  return {
    replicationFactorMin: pin.replicationFactorMin,
    replicationFactorMax: pin.replicationFactorMax,
    // Treat the root pin of sharded content as recursive. It has depth 0, but it stands for all of the content.
    mode: pin.type === 'meta-pin' ? 'recursive' : pin.mode,
    shardSize: pin.shardSize,
    userAllocations: (pin.userAllocations.length > 0 ? pin.userAllocations : pin.allocations).map(String),
    expireAt: pin.expireAt,
    metadata: pin.metadata,
    origins: pin.origins.map(String)
  }
}

function recordEntry (record: Fields, path: string, line: number): Entry {
  const entry = { line, group: path, values: flatten(record, path, '', []) }
  if (!('replication_factor_min' in record)) return entry
  // The `reference` field of a sharded pin holds the CID of another part of that pin, so classify it as a shard.
  const values = entry.values.map((value) => value.key === 'reference' ? { ...value, key: 'shard' } : value)
  try {
    return { ...entry, values, isClusterPin: true, options: clusterOptions(record) }
  } catch (error) {
    return { ...entry, values, error: `invalid pin options: ${errorText(error)}` }
  }
}

/**
 * Returns the entry for an object property whose key is a CID. The property's value can be a name, a pin type or a
 * record.
 */
function keyEntry (cid: string, member: unknown, path: string, line: number): Entry {
  const text = scalarOf(member)
  const values: Value[] = [{ field: join(path, 'keys'), key: 'cid', text: cid }]
  if (text === undefined) flatten(member, join(path, 'values'), '', values)
  else {
    const key = isCid(text) ? '' : isUnlikelyName(text) ? 'type' : 'name'
    values.push({ field: join(path, 'values'), key, text })
  }
  return { line, group: path, values }
}

function* objectEntries (object: Fields, path: string, line: number, depth: number, isItem: boolean): Generator<Entry> {
  if (isRecord(object, isItem)) return yield recordEntry(object, path, line)
  const scalars: Array<readonly [key: string, text: string]> = []
  const nested: Array<readonly [key: string, value: unknown]> = []
  let hasEntries = false
  for (const [key, value] of Object.entries(object)) {
    const text = scalarOf(value)
    if (isCid(key) && !(text !== undefined && isCid(text) && key.includes('.'))) {
      hasEntries = true
      yield keyEntry(key, value, path, line)
    } else if (text === undefined) nested.push([key, value])
    else scalars.push([key, text])
  }
  const cids = scalars.filter(([, text]) => hasCid(text)).length
  const hasName = scalars.some(([key, text]) => isNameKey(key) && !isCid(text))
  const hasList = nested.some(([, value]) => Array.isArray(value) && value.some(isObject))
  if (cids > 0 && !isItem && hasList) {
    // Ignore the CIDs in this object's own fields by default. Because the object also holds an array of records, they
    // are probably page cursors or summaries and not pins.
    const values = scalars.map(([key, text]) => ({ field: join(path, key), key, text, byDefault: 'never' as const }))
    yield { line, group: join(path, '*'), values }
  } else if (cids > 1 && !isItem && !hasName && cids * 2 >= scalars.length) {
    const field = join(path, 'values')
    for (const [name, text] of scalars) {
      const values: Value[] = [
        { field, key: 'cid', text, byDefault: 'add' },
        { field: 'keys', key: 'name', text: name }
      ]
      if (typeof object[name] === 'string' || text !== '' && isObject(object[name])) yield { line, group: path, values }
    }
  } else if (cids > 0) return yield recordEntry(object, path, line)
  for (const [key, value] of nested) {
    if (/^(?:meta|metadata|shards)$/i.test(key) && !(Array.isArray(value) && /^meta/i.test(key))) {
      yield { line, group: join(path, key), values: flatten(value, path, key, []) }
      continue
    }
    for (const entry of recordsIn(value, line, join(path, key), depth + 1)) {
      hasEntries = true
      yield entry
    }
  }
  if (isItem && !hasEntries && nested.length === 0) yield recordEntry(object, path, line)
}

/** Yields the entries in `value`, which begins on `line`. */
export function* recordsIn (value: unknown, line: number, path = '', depth = 0, isItem = false): Generator<Entry> {
  const text = scalarOf(value)
  if (text !== undefined) {
    yield {
      line,
      group: path,
      values: [{ field: path === '' ? 'items' : path, key: path.split('.').at(-1) ?? '', text }]
    }
  } else if (depth === maxDepth) return
  else if (!Array.isArray(value)) yield* objectEntries(value as Fields, path, line, depth, isItem)
  else if (isItem && value.every((cell) => typeof cell !== 'object') && !value.every((cell) => isCid(String(cell)))) {
    // Treat a nested array of scalars as a table row, unless all of its items are CIDs.
    const values = value.map((cell, index) => ({ field: `column ${index + 1}`, key: '', text: String(cell) }))
    yield { line, group: path, values }
  } else for (const item of value) yield* recordsIn(item, line, path, depth + 1, true)
}
