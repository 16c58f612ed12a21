/** Types and helpers for defining command-line flags. */
import { errorText } from '../../../src/base/component.ts'
import { parseBool } from '../../../src/base/encoding/go/bool.ts'
import { UsageError } from '../../system/usage-error.ts'

export { UsageError }

/** An error that names the step that failed, such as `parsing cid`, as in Go. */
export class StepError extends UsageError {
  /** The step that failed, or an empty string if the Go implementation names no step for this error. */
  readonly doing: string

  constructor (doing: string, reason: unknown) {
    super(doing === '' ? errorText(reason) : `${doing}: ${errorText(reason)}`, { cause: reason })
    this.doing = doing
  }
}

export interface Flag<T> {
  /** Long and short aliases of the flag. */
  readonly names: readonly string[]
  /** Placeholder for the value in help texts, or undefined for boolean flags. */
  readonly value: string | undefined
  readonly help: string
  readonly initial: T
  /** True if the command cannot run without the flag. */
  readonly isRequired?: boolean
  /** Parses one occurrence of the flag. `before` is the flag's value so far. Throws UsageError if `text` is invalid. */
  read(text: string, name: string, before: T): T
  /**
   * Makes this flag a shorthand for other flags, as `--copies` is for `--replication-min` and `--replication-max`.
   * Returns the value for each of those flags by its key, or undefined for a flag that keeps its value. The user may
   * not combine any of them with this flag.
   */
  replaces?(value: T): Readonly<Record<string, number | undefined>>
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

/** Makes the value of a flag undefined if the flag is omitted. */
export const ifGiven = <T>(flag: Flag<T>): Flag<T | undefined> => ({
  ...flag,
  initial: undefined,
  read: (given, name, before = flag.initial) => flag.read(given, name, before)
})

/** Defines a string flag that is undefined if omitted, unlike an empty value. */
export const optional = (value: string, help: string, ...names: readonly string[]): Flag<string | undefined> =>
  ifGiven(text(value, help, ...names))

/** Defines a string flag that must be given. */
export const required = (value: string, help: string): Flag<string> => ({
  ...text(value, `${help} (required)`),
  isRequired: true
})

/** Gives a string flag a default value, and shows it in the help. */
export const withDefault = (initial: string, flag: Flag<string>): Flag<string> => ({
  ...flag,
  help: `${flag.help} (default: ${initial})`,
  initial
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

/** Converts camelCase to kebab-case: `replicationMin` becomes `replication-min`. */
export const dashed = (name: string): string => name.replaceAll(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`)

/** Returns all names of a flag, with their leading dashes. */
export const flagNames = (key: string, flag: Flag<unknown>): readonly string[] =>
  [dashed(key), ...flag.names].map((name) => name.length === 1 ? `-${name}` : `--${name}`)

/** Accepted by every command. */
export const helpFlag = toggle('show the help', 'h')
/** Accepted by every program, before the command. */
export const versionFlag = toggle('print the version of this program', 'v')
