/**
 * Rows of a text as people save tables: any usual separator, quotes, line ends of any system; or JSON, as services
 * export it.
 */
import papa from 'papaparse'
import { isObject } from './field.ts'

export interface Row {
  /** Where it begins, from 1: the line of the text, or the entry of a JSON list. */
  readonly number: number
  readonly cells: readonly string[]
}

export interface Table {
  readonly unit: 'line' | 'entry'
  /** Names of columns, where the format has them. */
  readonly header: readonly string[] | undefined
  readonly rows: readonly Row[]
}

type Item = unknown

/** Objects in each other in which values are looked for. */
const maxDepth = 32

/** Values of one entry by the path to them: `pin.name`. Lists inside an entry say nothing about it. */
function valuesIn (item: Item, path: string, found: Map<string, string>, depth = 0): Map<string, string> {
  if (isObject(item)) {
    if (depth === maxDepth) return found
    for (const [key, value] of Object.entries(item)) {
      valuesIn(value, path === '' ? key : `${path}.${key}`, found, depth + 1)
    }
  } else if (!Array.isArray(item) && item !== null && item !== undefined) {
    found.set(path, String(item as string | number | boolean))
  }
  return found
}

/** The entries of a JSON value: a list, the longest list in an object, an object of entries by CID, or one entry. */
function itemsIn (value: Item): readonly Item[] {
  if (Array.isArray(value)) return value
  if (!isObject(value)) return [value]
  const lists = Object.values(value).filter(Array.isArray).filter((list) => list.some(isObject)).toSorted((a, b) =>
    b.length - a.length
  )
  if (lists[0] !== undefined) return lists[0]
  // `ipfs pin ls --enc=json`: {"Keys":{"<CID>":{"Type":"recursive"}}}
  const [only, ...others] = Object.values(value)
  const entries = isObject(only) && others.length === 0 ? Object.entries(only) : []
  return entries.length > 0 && entries.every(([, each]) => isObject(each))
    ? entries.map(([key, each]) => ({ key, ...each as object }))
    : [value]
}

function tableOf (items: ReadonlyArray<readonly [number: number, item: Item]>, unit: Table['unit']): Table {
  const columns = new Map<string, number>()
  const rows = items.map(([number, item]) => {
    const cells: string[] = []
    for (const [path, value] of valuesIn(item, '', new Map())) {
      if (!columns.has(path)) columns.set(path, columns.size)
      cells[columns.get(path) ?? 0] = value
    }
    return { number, cells: Array.from(cells, (cell) => cell ?? '') }
  })
  return { unit, header: [...columns.keys()], rows }
}

function parsed (text: string): { readonly value: Item } | undefined {
  try {
    return { value: JSON.parse(text) as Item }
  } catch {
    return undefined
  }
}

/** One value a line, or one after the other as `--enc json` prints them; undefined where it is no JSON. */
function jsonTable (text: string): Table | undefined {
  const whole = parsed(text)
  if (whole !== undefined) return tableOf(itemsIn(whole.value).map((item, index) => [index + 1, item]), 'entry')
  const items: Array<readonly [number, Item]> = []
  let number = 1
  let begun = ''
  let from = 1
  for (const line of text.split('\n')) {
    if (begun === '') from = number
    begun += line
    number++
    // An object that goes over several lines ends with a bracket of its own.
    if (begun.trim() === '' || /^[}\]]|^[{[].*[}\]]\s*$/.test(line)) {
      const value = parsed(begun)
      if (value !== undefined) items.push(...itemsIn(value.value).map((item) => [from, item] as const))
      else if (begun.trim() !== '') items.push([from, begun])
      begun = ''
    }
  }
  return items.some(([, item]) => isObject(item))
    ? tableOf(begun.trim() === '' ? items : [...items, [from, begun]], 'line')
    : undefined
}

export function readTable (text: string): Table {
  const json = /^\s*[[{]/.test(text) ? jsonTable(text) : undefined
  if (json !== undefined) return json
  const rows: Row[] = []
  let number = 1
  let counted = 0
  papa.parse<string[]>(text, {
    delimitersToGuess: [',', ';', '\t', '|'],
    step: ({ data, meta: { cursor } }) => {
      const cells = data.map((cell) => cell.trim())
      if (cells.some((cell) => cell !== '')) rows.push({ number, cells })
      for (let at = text.indexOf('\n', counted); at >= 0 && at < cursor; at = text.indexOf('\n', at + 1)) {
        number++
        counted = at + 1
      }
    }
  })
  return { unit: 'line', header: undefined, rows }
}
