/**
 * What reading a configuration finds. Reading goes on after a wrong value, so that the log of a start and `config
 * check` tell everything at once.
 */
import { errorText } from '../../component.ts'
import { InvalidConfigError } from '../../errors.ts'
import type { Json } from '../json.ts'

export interface Finding {
  /** An error stops the start. */
  readonly level: 'error' | 'warning'
  /** Dotted key, or the variable or file that it is about. */
  readonly key: string
  /** What is said of it: follows the key in a sentence. */
  readonly text: string
  /** JSON of the value, cut to a readable length; undefined where it may be secret. */
  readonly value?: string | undefined
  /** The variable that the value came from. @default the file */
  readonly variable?: string | undefined
}

/** Longest value that is shown, in characters. */
const shownLength = 120
const shown = (value: Json | undefined): string | undefined => {
  const text = value === undefined ? undefined : JSON.stringify(value)
  return text === undefined || text.length <= shownLength ? text : `${text.slice(0, shownLength)}…`
}

/** The finding as a sentence. If the wrong value came from the environment, the sentence names the variable. */
export function findingText ({ level, key, text, variable }: Finding): string {
  if (variable === undefined) return `${key}${text}`
  return level === 'error' ? `${variable}${text}` : `${key}${text} (${variable})`
}

export class Findings {
  readonly all: Finding[] = []
  /** Variables by the dotted key that they have set. */
  readonly #variables = new Map<string, { readonly name: string, readonly isEmpty: boolean }>()

  get errors (): readonly Finding[] {
    return this.all.filter(({ level }) => level === 'error')
  }

  /** What is found about this key from now on is about the variable. */
  fromVariable (key: string, name: string, isEmpty: boolean): void {
    this.#variables.set(key, { name, isEmpty })
  }

  /** `value`: only what may be shown. `name`: the variable that is wrong in itself. */
  refuse (key: string, reason: string, value?: Json, name?: string): void {
    const variable = name === undefined ? this.#variables.get(key) : { name, isEmpty: false }
    const wayOut = variable?.isEmpty === true
      ? '. The variable is set, but empty: give it a value, or do not set it'
      : ''
    this.all.push({ level: 'error', key, text: `: ${reason}${wayOut}`, value: shown(value), variable: variable?.name })
  }

  /** What another part of the start has thrown; `at` is what that was about, where the error does not say. */
  add (error: unknown, at: string): void {
    if (error instanceof InvalidConfigError) this.refuse(error.key, error.message.slice(error.key.length + 2))
    else this.refuse(at, errorText(error))
  }

  /** `text` follows the key: ` has no effect: …`. */
  warn (key: string, text: string, value?: Json): void {
    this.all.push({ level: 'warning', key, text, value: shown(value), variable: this.#variables.get(key)?.name })
  }

  /** Tells the warnings, then throws an InvalidConfigError with all errors, if there are any. */
  settle (warn: (message: string) => void): void {
    for (const finding of this.all) if (finding.level === 'warning') warn(findingText(finding))
    const [first, ...others] = this.errors
    if (first === undefined) return
    throw new InvalidConfigError(
      first.variable ?? first.key,
      [first.text.replace(/^: /, ''), ...others.map(findingText)].join('; ')
    )
  }
}
