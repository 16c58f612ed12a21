/**
 * Parses YAML block mappings and sequences, and `Key: value` reports that have the same form. Other YAML syntax is not
 * interpreted, so CIDs inside it are reported to the user instead of being pinned.
 */
import { isCid } from './cids.ts'
import type { Entry } from './entry.ts'
import { isMainCidKey } from './entry.ts'
import { recordsIn } from './records.ts'

const pair = /^("[^"]*"|[^\s:"#][^:|\t]{0,200}):(?:\s+(.*))?$/s

const unquoted = (text: string): string =>
  /^"([^"]*)"|^'(.*)'$/s.exec(text)?.slice(1).join('') ?? (text.split(' #', 1)[0] ?? '').trim()

/**
 * Checks whether the text looks like YAML records. `lines` is a sample of the lines that contain CIDs, and `head` is
 * the start of the text.
 */
export const isYaml = (lines: readonly string[], head: string): boolean =>
  lines.every((line) => /^\s*(?:- |#)/.test(line) || pair.test(line.trim()))
  && (/^ *- [\w-]+:.*\n +[\w-]+:/m.test(head) || lines.some((line) => {
    const [, key = '', value = ''] = pair.exec(line.trim().replace(/^- +/, '')) ?? []
    return isMainCidKey(unquoted(key)) && isCid(unquoted(value))
  }))

interface Level {
  readonly indent: number
  readonly value: unknown[] | Record<string, unknown>
}

const newMapping = (): Record<string, unknown> => Object.create(null) as Record<string, unknown>

/** Yields the entries of YAML text. `firstLine` is the line number at which `text` starts in the input. */
export function* yamlEntries (text: string, firstLine: number): Generator<Entry> {
  let stack: Level[] = []
  let start = firstLine
  /** A callback that stores a nested block as the value of the preceding key or list item. */
  let attach: ((value: unknown) => void) | undefined
  const documents: Array<readonly [line: number, value: unknown]> = []
  const levelAt = (indent: number, isSequence: boolean, line: number): Level['value'] => {
    for (let top = stack.at(-1); top !== undefined; top = stack.at(-1)) {
      if (top.indent === indent && Array.isArray(top.value) === isSequence) return top.value
      // A sequence may have the same indentation as its key.
      if (attach !== undefined && (top.indent < indent || (top.indent === indent && isSequence))) break
      if (top.indent < indent) return isSequence ? [] : newMapping()
      stack.pop()
      attach = undefined
    }
    const value = isSequence ? [] : newMapping()
    if (stack.length === 0) documents.push([start = line, value])
    else attach?.(value)
    stack.push({ indent, value })
    return value
  }
  let line = firstLine - 1
  for (const [raw] of text.matchAll(/[^\n]*\n?/g)) {
    line++
    let rest = raw.trim()
    let indent = raw.length - raw.trimStart().length
    if (rest === '---' || (rest === '' && stack.length === 1)) stack = []
    if (rest === '' || rest === '---' || rest.startsWith('#')) continue
    const dash = /^-(?: +|$)/.exec(rest)?.[0]
    if (dash !== undefined) {
      // Treat each top-level sequence item as a separate document, so that errors report the item's own line number.
      if (stack[0]?.indent === indent && Array.isArray(stack[0].value) && line > start) stack = []
      const items = levelAt(indent, true, line) as unknown[]
      rest = rest.slice(dash.length)
      indent += dash.length
      attach = (value) => items.push(value)
      if (rest !== '' && !pair.test(rest)) items.push(unquoted(rest))
    }
    const [, key, value = ''] = pair.exec(rest) ?? []
    if (key === undefined) continue
    const name = unquoted(key)
    if (stack[0]?.indent === indent && name in stack[0].value && !Array.isArray(stack[0].value)) stack = []
    const mapping = levelAt(indent, false, line) as Record<string, unknown>
    mapping[name] = unquoted(value)
    attach = value === '' ? (nested) => mapping[name] = nested : undefined
  }
  for (const [number, value] of documents) yield* recordsIn(value, number)
}
