/**
 * Lists of pins as people have them: CIDs in a text, a table, the export of a pinning service. Finds the CIDs by
 * themselves, and the names beside them.
 */
import { base58btc } from 'multiformats/bases/base58'
import { CID } from 'multiformats/cid'
import { errorText } from '../component.ts'
import { textBytes } from '../pin/keys.ts'
import { decodeCid } from './content-name.ts'
import type { Row, Table } from './table.ts'
import { readTable } from './table.ts'

export interface ListedPin {
  /** Line or entry of the list, from 1. */
  readonly number: number
  readonly cid: string
  /** Empty where the list has none. */
  readonly name: string
}

export interface RefusedRow {
  readonly number: number
  readonly text: string
  readonly reason: string
}

export interface PinList {
  readonly unit: Table['unit']
  /** Each CID once, in the order of the list. */
  readonly pins: readonly ListedPin[]
  readonly refused: readonly RefusedRow[]
  /** How often a CID came that was there before. */
  readonly repeated: number
  /** Where CIDs and names were found, as the list or its reader calls it: `column 2 (ipfs_pin_hash)`. */
  readonly columns: { readonly cid: string | undefined, readonly name: string | undefined }
}

/** Rows that decide which column is which. */
const sample = 200
const cidHeader = /(?:^|[\s._-])(?:cid|hash|ipfs)$/i
const nameHeader =
  /^(?:(?:pin|metadata|meta|value)\.)?(?:(?:file|pin|datei|content)?[\s._-]*name|title|label|nom|nombre|nome|titel|titre|titulo|título|bezeichnung)$/i
/** Numbers, dates, and the words that programs print beside a CID. */
const noName =
  /^(?:[\d\s.,:+/TZ-]*|recursive|direct|indirect|pinned|pinning|queued|failed|true|false|null|pin|[a-z]+\/[\w.+-]+)$/i
/** Somebody meant a CID. */
const looksLikeCid = /^(?:\/ip|ip[fn]s:|https?:|qm|baf|z[bd]|k[25]|f01)\S{20,}|^\S{40,}$/i

const usual = /^b[a-z2-7]{40,}$/
const first = /^Qm[1-9A-HJ-NP-Za-km-z]{44}$/

/**
 * The text of a CID as the pinset has it. CID objects cache their texts, which takes too much memory for a list of a
 * million.
 */
function plainText (text: string): string {
  if (usual.test(text)) {
    CID.decode(textBytes(text))
    return text
  }
  const bytes = first.test(text) ? base58btc.baseDecode(text) : new Uint8Array()
  return bytes.length === 34 && bytes[0] === 0x12 && bytes[1] === 0x20 ? text : decodeCid(text).toString()
}

/** CIDs in a cell that may have other words beside them, and those words. */
function cidsIn (cell: string): { readonly cids: readonly string[], readonly rest: string } {
  const textOf = (text: string): string | undefined => {
    try {
      return plainText(text)
    } catch {
      return undefined
    }
  }
  const whole = looksLikeCid.test(cell) && !/\s/.test(cell) ? textOf(cell) : undefined
  if (whole !== undefined) return { cids: [whole], rest: '' }
  const cids: string[] = []
  const rest: string[] = []
  for (const word of cell.split(/\s+/)) {
    const plain = word.replace(/^[("'<[]+|(?<![)"'>\],;:.])[)"'>\],;:.]+$/g, '')
    const cid = looksLikeCid.test(plain) ? textOf(plain) : undefined
    if (cid === undefined) rest.push(word)
    else cids.push(cid)
  }
  return { cids, rest: rest.join(' ') }
}

/** The first column with the most of what is looked for; undefined where nothing is. */
function bestOf (scores: readonly number[]): number | undefined {
  const most = Math.max(0, ...scores)
  return most === 0 ? undefined : scores.indexOf(most)
}

const widthOf = (rows: readonly Row[]): number => rows.reduce((most, { cells }) => Math.max(most, cells.length), 0)
const columnsOf = (rows: readonly Row[]): readonly number[] =>
  Array.from({ length: widthOf(rows) }, (_, column) => column)

/** A column with another title than those of names may hold names all the same, in a language that is not among them. */
const otherHeader = /(?:^|[\s._-])(?:id|requestid|key|user|type|status|date|time|created|size|region|service|owner)$/i

/** `isKnown`: titles are those of a format, not what somebody wrote. */
function nameColumn (
  rows: readonly Row[],
  header: readonly string[],
  cidColumn: number,
  isKnown: boolean
): number | undefined {
  const named = header.findIndex((text, column) => column !== cidColumn && nameHeader.test(text))
  if (named >= 0) return named
  const scores = columnsOf(rows).map((column) => {
    const texts = rows.map(({ cells }) => cells[column] ?? '').filter((text) =>
      text !== '' && !noName.test(text) && !looksLikeCid.test(text)
    )
    // One word in every row is no name.
    return column === cidColumn || otherHeader.test(header[column] ?? '')
        || (texts.length > 2 && new Set(texts).size === 1)
      ? 0
      : texts.length
  })
  return isKnown ? undefined : bestOf(scores)
}

interface Layout {
  /** The first row with a CID. */
  readonly begin: number
  /** Columns; -1 and undefined where there is none. */
  readonly cid: number
  readonly name: number | undefined
  /** CIDs stand beside each other: all of them are meant. */
  readonly isList: boolean
  readonly header: readonly string[]
}

function layoutOf (rows: readonly Row[], given: readonly string[] | undefined): Layout {
  const sampled = rows.slice(0, sample)
  const hits = columnsOf(sampled).map((column) =>
    sampled.filter(({ cells }) => cidsIn(cells[column] ?? '').cids.length > 0).length
  )
  // Columns of other CIDs may stand beside the one that is meant.
  const full = hits.map((count) => count > 0 && count * 2 >= Math.max(...hits))
  const begin = rows.findIndex(({ cells }) =>
    cells.some((cell, column) => full[column] === true && cidsIn(cell).cids.length > 0)
  )
  const header = given ?? (begin > 0 ? rows[begin - 1]?.cells ?? [] : [])
  const marked = header.findIndex((title, column) => full[column] === true && cidHeader.test(title))
  const cid = marked >= 0 ? marked : full.indexOf(true)
  const isList = header.length === 0
    && sampled.every(({ cells }) => cells.every((cell) => cell === '' || cidsIn(cell).cids.length > 0))
  const name = cid < 0 || isList
    ? undefined
    : nameColumn(rows.slice(Math.max(0, begin)).slice(0, sample), header, cid, given !== undefined)
  return { begin, cid, name, isList, header }
}

/** What stands beside a CID in its own cell, where that is a name. */
const nameBeside = (rest: string): string =>
  noName.test(rest) ? '' : rest.replace(/^(?:recursive|direct)\s+|^[-*•]\s*$/, '')

export function readPinList (text: string): PinList {
  const { unit, header: given, rows: all } = readTable(text)
  const rows = all.filter(({ cells: [first = ''] }) => !first.startsWith('#'))
  const layout = layoutOf(rows, given)
  const pins = new Map<string, ListedPin>()
  const refused: RefusedRow[] = []
  let repeated = 0
  rows.forEach(({ number, cells }, index) => {
    const cell = cells[layout.cid] ?? ''
    const found = (layout.isList ? cells : [cell]).map(cidsIn)
    const cids = found.flatMap((each) => each.cids)
    // Titles stand above the first CID.
    if (cids.length === 0 && (index >= layout.begin || looksLikeCid.test(cell))) {
      refused.push({
        number,
        text: cells.filter((each) => each !== '').join(' ').slice(0, 200),
        reason: reasonOf(cell)
      })
    }
    const name = cids.length > 1
      ? ''
      : layout.name === undefined
      ? nameBeside(found[0]?.rest ?? '')
      : cells[layout.name] ?? ''
    for (const cid of cids) {
      if (pins.has(cid)) repeated++
      else pins.set(cid, { number, cid, name })
    }
  })
  const titleOf = (column: number | undefined): string | undefined =>
    column === undefined || column < 0
      ? undefined
      : `column ${column + 1}${(layout.header[column] ?? '') === '' ? '' : ` (${layout.header[column]})`}`
  return {
    unit,
    pins: [...pins.values()],
    refused,
    repeated,
    columns: { cid: layout.isList || widthOf(rows) < 2 ? undefined : titleOf(layout.cid), name: titleOf(layout.name) }
  }
}

function reasonOf (cell: string): string {
  if (looksLikeCid.test(cell)) {
    try {
      decodeCid(cell)
    } catch (error) {
      return errorText(error)
    }
  }
  return 'there is no CID'
}
