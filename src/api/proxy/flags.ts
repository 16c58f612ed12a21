/** Parses the options of kubo commands. */
import { KuboApiError } from './responses.ts'

const invalid = (name: string, text: string, type: string): KuboApiError =>
  new KuboApiError(
    400,
    `could not convert value ${JSON.stringify(text.slice(0, 64))} to type "${type}" (for option "${name}")`
  )

/** Matches the spellings of false that kubo accepts. */
export const isFalse = (text: string): boolean => /^(?:0|f|false)$/i.test(text)

const booleanOf = (text: string): boolean | undefined =>
  isFalse(text) ? false : /^(?:1|t|true|)$/i.test(text) || undefined

/** The short names that kubo accepts for the options that change the result of a command. */
const shortNames: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  add: { n: 'only-hash', w: 'wrap-with-directory', s: 'chunker', t: 'trickle', E: 'empty-dirs', p: 'progress' },
  'block/put': { f: 'format' },
  cat: { o: 'offset', l: 'length' },
  get: { a: 'archive', C: 'compress', l: 'compression-level' },
  ls: { s: 'stream' },
  'pin/add': { r: 'recursive', n: 'name' },
  'pin/ls': { t: 'type', n: 'name', s: 'stream' },
  'pin/rm': { r: 'recursive' },
  refs: { e: 'edges', u: 'unique', r: 'recursive' },
  resolve: { r: 'recursive' }
}

/** The boolean options that handlers compare as text. */
const switches = /^(?:empty-dirs|force|inline|names|nocopy|only-hash|pin|recursive|stream|stream-errors|trickle|unpin)$/

/** Parses the query of a command. Each option gets its long name, and each valid switch the value `true` or `false`. */
export function optionsOf (command: string, search: string): URLSearchParams {
  const names = new Map(Object.entries({ enc: 'encoding', local: 'offline', L: 'offline', ...shortNames[command] }))
  return new URLSearchParams(Array.from(new URLSearchParams(search), ([given, text]) => {
    const name = names.get(given) ?? given
    return [name, switches.test(name) ? String(booleanOf(text) ?? text) : text]
  }))
}

/** Returns a boolean option. As in kubo, an option without a value is true. */
export function booleanOption (query: URLSearchParams, name: string): boolean | undefined {
  const text = query.get(name)
  if (text === null) return undefined
  const value = booleanOf(text)
  if (value === undefined) throw invalid(name, text, 'bool')
  return value
}

export function integerOption (query: URLSearchParams, name: string): bigint | undefined {
  const text = query.get(name) ?? ''
  if (text === '') return undefined
  if (!/^-?\d{1,18}$/.test(text)) throw invalid(name, text, 'int64')
  return BigInt(text)
}
