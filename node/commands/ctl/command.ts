/**
 * What a command of the program is: its words, its flags, and what it does.
 *
 * This is not commander, for two reasons. Go's flags have several names each, take one dash or two before a long name,
 * and `=false` after a boolean. And every run of the program loads this, so it must start at once.
 */
import type { JsonClient } from '../../../src/api/client/json-client.ts'
import { parseBool } from '../../../src/encoding/go/bool.ts'
import type { Output } from './output.ts'

/** Wrong use of the program: told on stderr, exit 1. */
export class UsageError extends Error {
  override name = 'UsageError'
}

export interface Flag<T> {
  /** Long names and a short one besides the flag's own. */
  readonly names: readonly string[]
  /** What its value is called in help; undefined for switches. */
  readonly value: string | undefined
  readonly help: string
  readonly initial: T
  /** The value with one more occurrence of the flag. Throws UsageError. */
  read(text: string, name: string, before: T): T
}

/** A switch; `--flag=false` turns it off. */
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

/** A text; empty when it is not given. */
export const text = (value: string, help: string, ...names: readonly string[]): Flag<string> => ({
  names,
  value,
  help,
  initial: '',
  read: (given) => given
})

/** An integer; 0 when it is not given. */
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

/** May be given several times. */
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
  /** Fires on Ctrl-C. */
  readonly signal: AbortSignal
  /** Writes to stderr. */
  readonly tell: (text: string) => void
  /** The name of the program, for commands that messages suggest. */
  readonly program: string
}

export interface Command<F extends Flags = Flags> {
  /** Its arguments in help: `<CID|path>`. */
  readonly usage: string
  readonly description: string
  /** What one types, and what it is for. */
  readonly examples: ReadonlyArray<readonly [line: string, purpose: string]>
  readonly flags: F
  run(context: CommandContext<F>): Promise<void>
}

/** How many arguments it takes, as its usage says. */
export const mostArguments = ({ usage }: Pick<Command, 'usage'>): number =>
  usage === '' ? 0 : usage.includes('…') ? Infinity : Math.max(1, usage.match(/[<[]/g)?.length ?? 0)

/** A command whose flags keep their types inside `run`. */
export const command = <const F extends Flags>(parts: Command<F>): Command => parts as Command<Flags>

/** `replicationMin` is written `--replication-min`. */
export const dashed = (name: string): string => name.replaceAll(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`)

export interface CommandEntry {
  readonly name: string
  readonly summary: string
  readonly load: () => Promise<Command>
}
