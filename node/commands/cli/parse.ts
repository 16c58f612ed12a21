/**
 * Parses flags with the syntax and error messages of Go's flag package: any name takes one or two dashes, and a boolean
 * flag accepts `=false`.
 */
import { parseBool } from '../../../src/base/encoding/go/bool.ts'
import type { Flag, Flags } from './flags.ts'
import { dashed, UsageError } from './flags.ts'

export interface Parsed {
  /** The value of every flag, including the omitted ones. */
  readonly values: Readonly<Record<string, unknown>>
  /** The keys of the flags that were given. */
  readonly given: ReadonlySet<string>
  readonly args: readonly string[]
}

export interface ParseOptions {
  /** Stop at the first positional argument. @default false */
  readonly leading?: boolean
  /** Values that replace the flags' defaults. */
  readonly initial?: Parsed['values']
  /**
   * Looks up a flag in all commands of the program. Passing this function also enables combined short flags such as
   * `-ab` (see `Program.hasExtendedSyntax`).
   */
  readonly findFlag?: ((name: string) => Flag<unknown> | undefined) | undefined
}

export class UnknownFlagError extends UsageError {
  /** The name of the unknown flag. Like the accepted names in `known`, it has no leading dashes. */
  readonly flag: string
  readonly known: readonly string[]

  constructor (flag: string, known: readonly string[]) {
    super(`flag provided but not defined: -${flag}`)
    this.flag = flag
    this.known = known
  }
}

type Known = ReadonlyMap<string, readonly [key: string, flag: Flag<unknown>]>

/** Indexes flags by all their names and aliases. */
export const byName = (flags: Flags): Known =>
  new Map(
    Object.entries(flags).flatMap(([key, flag]) =>
      [dashed(key), ...flag.names].map((name) => [name, [key, flag] as const] as const)
    )
  )

/**
 * Splits combined short flags: the letters of `-dcfolder` become `-d` and `-c=folder`. Returns undefined if a letter is
 * not a flag.
 */
function splitShortFlags (letters: string, known: Known): readonly string[] | undefined {
  const [first, rest] = [letters.slice(0, 1), letters.slice(1)]
  const flag = known.get(first)?.[1]
  if (flag === undefined) return undefined
  if (rest === '') return [`-${first}`]
  if (flag.value !== undefined) return [`-${first}=${rest}`]
  const others = splitShortFlags(rest, known)
  return others === undefined ? undefined : [`-${first}`, ...others]
}

/** Parses flags and positional arguments. A single `-`, negative numbers and everything after `--` are positional. */
export function parseFlags (words: readonly string[], flags: Flags, options: ParseOptions = {}): Parsed {
  const known = byName(flags)
  const values: Record<string, unknown> = {
    ...Object.fromEntries(Object.entries(flags).map(([key, flag]) => [key, flag.initial])),
    ...options.initial
  }
  const given = new Set<string>()
  const args: string[] = []
  // Store the words in reverse order, because popping from the end stays fast even with thousands of arguments.
  const left = words.toReversed()
  for (let word = left.pop(); word !== undefined && word !== '--'; word = left.pop()) {
    const [, name, assigned] = /^(?:--|-(?!\d))([^-=][^=]*)(?:=([^]*))?$/.exec(word) ?? []
    if (name === undefined) {
      args.push(word)
      if (options.leading === true) break
      continue
    }
    const found = known.get(name)
    const inProgram = options.findFlag?.(name)
    if (found === undefined) {
      // Ignore `--flag=false` for a boolean flag of another command.
      if (inProgram !== undefined && inProgram.value === undefined && parseBool(assigned ?? '') === false) continue
      // Never split the name of another command's flag into short flags: in `state export`, `-force` must not be read
      // as `-f orce`.
      const maySplit = options.findFlag !== undefined && inProgram === undefined
      const split = maySplit ? splitShortFlags(word.slice(1), known) : undefined
      if (split === undefined) throw new UnknownFlagError(name, [...known.keys()])
      left.push(...split.toReversed())
      continue
    }
    const [key, flag] = found
    const value = assigned ?? (flag.value === undefined ? 'true' : left.pop())
    if (value === undefined) throw new UsageError(`flag needs an argument: -${name}`)
    values[key] = flag.read(value, name, values[key])
    given.add(key)
  }
  for (const key of given) {
    for (const [other, value] of Object.entries(flags[key]?.replaces?.(values[key]) ?? {})) {
      if (given.has(other)) throw new UsageError(`--${dashed(key)} cannot be used with --${dashed(other)}`)
      if (value !== undefined) values[other] = flags[other]?.read(String(value), dashed(key), values[other])
    }
  }
  return { values, given, args: [...args, ...left.toReversed()] }
}
