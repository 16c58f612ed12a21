/** Which pins a listing is about: what they say of themselves, and where in the order of keys it begins and ends. */
import type { CID } from 'multiformats/cid'
import { stringifyGo } from '../encoding/go/stringify.ts'
import { spellings } from './names.ts'

/** What a pin says of itself. */
export interface PinConditions {
  /** The whole name. @default any */
  readonly name?: string | undefined
  /** What the name begins with. @default anything */
  readonly namePrefix?: string | undefined
  /** Entries that the metadata has, others beside them or not. @default none */
  readonly metadata?: Readonly<Record<string, string>> | undefined
}

/** Where a listing begins. */
export interface PinRange extends PinConditions {
  /** Behind this one, whether that is pinned still or not. @default at the first one */
  readonly after?: CID | undefined
}

/** A page: the next one begins behind its last pin. */
export interface PinSelection extends PinRange {
  /** At most so many. @default all */
  readonly limit?: number | undefined
}

/** What the conditions look at, in a pin, its status, or the JSON of either. */
interface Described {
  readonly name: string
  readonly metadata: Readonly<Record<string, string>> | null
}

export function meets ({ name, namePrefix = '', metadata = {} }: PinConditions, pin: Described): boolean {
  if (
    (name !== undefined && !spellings(name).includes(pin.name))
    || !spellings(namePrefix).some((beginning) => pin.name.startsWith(beginning))
  ) return false
  return Object.entries(metadata).every(([key, value]) =>
    pin.metadata !== null && Object.hasOwn(pin.metadata, key) && pin.metadata[key] === value
  )
}

const decoder = new TextDecoder()

/**
 * The same for stored lines. Most lines are decided by their text, without parsing. A line that is not JSON matches
 * nothing.
 */
export function lineTest (conditions: PinConditions): (line: Uint8Array) => boolean {
  const { name, namePrefix = '', metadata = {} } = conditions
  /** Of each, the line has one. */
  const texts = Object.entries(metadata).map(([key, value]) => [`${stringifyGo(key)}:${stringifyGo(value)}`])
  if (name !== undefined) texts.push(spellings(name).map((text) => `"name":${stringifyGo(text)}`))
  if (namePrefix !== '') texts.push(spellings(namePrefix).map((text) => `"name":${stringifyGo(text).slice(0, -1)}`))
  if (texts.length === 0) return () => true
  return (bytes) => {
    const line = decoder.decode(bytes)
    if (!texts.every((ways) => ways.some((text) => line.includes(text)))) return false
    try {
      return meets(conditions, JSON.parse(line) as Described)
    } catch {
      return false
    }
  }
}
