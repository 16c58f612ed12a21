/**
 * Types and helpers for defining the commands and flags of `ipfs-cluster-ctl`.
 *
 * commander is not used, for two reasons. First, Go-style flags have several names, take one or two dashes before a
 * long name, and accept `=false` after a boolean. Second, every invocation loads this module, so it must load quickly.
 */
import type { JsonClient } from '../../../src/api/client/json-client.ts'
import { parseBool } from '../../../src/encoding/go/bool.ts'
import type { Output } from './output.ts'

/** Invalid use of the program. Printed to stderr, with exit code 1. */
export class UsageError extends Error {
  override name = 'UsageError'
}

export interface Flag<T> {
  /** Long and short aliases of the flag. */
  readonly names: readonly string[]
  /** Placeholder for the value in help texts, or undefined for boolean flags. */
  readonly value: string | undefined
  readonly help: string
  readonly initial: T
  /** Parses one occurrence of the flag. `before` is the flag's value so far. Throws UsageError if `text` is invalid. */
  read(text: string, name: string, before: T): T
}

/** Defines a boolean flag. `--flag=false` turns it off. */
export const toggle = (help: string, ...names: readonly string[]): Flag<boolean> => ({
  names,
  value: undefined,
  help,
  initial: false,
  read: (text, name) => {
    const value = parseBool(text)
    if (value === undefined) throw new UsageError(`invalid boolean value ${JSON.stringify(text)} for -${name}`)
    return value
  }
})

/** Defines a string flag that defaults to the empty string. */
export const text = (value: string, help: string, ...names: readonly string[]): Flag<string> => ({
  names,
  value,
  help,
  initial: '',
  read: (given) => given
})

/** Defines an integer flag that defaults to 0. */
export const integer = (help: string, ...names: readonly string[]): Flag<number> => ({
  names,
  value: 'number',
  help,
  initial: 0,
  read: (given, name) => {
    if (!/^[+-]?\d{1,15}$/.test(given)) {
      throw new UsageError(`invalid value ${JSON.stringify(given)} for flag -${name}: not an integer`)
    }
    return Number(given)
  }
})

/** Defines a string flag that may be given several times. */
export const repeated = (value: string, help: string, ...names: readonly string[]): Flag<readonly string[]> => ({
  names,
  value,
  help,
  initial: [],
  read: (given, _name, before) => [...before, given]
})

export type Flags = Readonly<Record<string, Flag<unknown>>>
export type Values<F extends Flags> = { readonly [K in keyof F]: F[K] extends Flag<infer T> ? T : never }

export interface CommandContext<F extends Flags> {
  readonly client: JsonClient
  readonly args: readonly string[]
  readonly flags: Values<F>
  readonly out: Output
  /** Aborted on Ctrl-C. */
  readonly signal: AbortSignal
  /** Writes to stderr. */
  readonly tell: (text: string) => void
  /** The program name, for use in suggested commands. */
  readonly program: string
}

export interface Command<F extends Flags = Flags> {
  /** The arguments as shown in help, such as `<CID|path>`. */
  readonly usage: string
  readonly description: string
  /** Example command lines, each with its purpose. */
  readonly examples: ReadonlyArray<readonly [line: string, purpose: string]>
  readonly flags: F
  run(context: CommandContext<F>): Promise<void>
}

/** Returns the maximum number of arguments of a command, derived from its usage string. */
export const maxArguments = ({ usage }: Pick<Command, 'usage'>): number =>
  usage === '' ? 0 : usage.includes('…') ? Infinity : Math.max(1, usage.match(/[<[]/g)?.length ?? 0)

/** Defines a command, inferring the flag types for `run`. */
export const command = <const F extends Flags>(parts: Command<F>): Command => parts as Command<Flags>

/** Converts camelCase to kebab-case: `replicationMin` becomes `replication-min`. */
export const dashed = (name: string): string => name.replaceAll(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`)

export interface CommandEntry {
  readonly name: string
  readonly summary: string
  readonly load: () => Promise<Command>
}
