/**
 * Collects configuration errors and warnings. Reading continues after an invalid value, so that startup and `config
 * check` report all problems at once.
 */
import { errorText } from '../../base/component.ts'
import { InvalidConfigError } from '../../base/errors.ts'
import type { Json } from '../json.ts'

export interface Finding {
  /** Only errors prevent the peer from starting. */
  readonly level: 'error' | 'warning'
  /** What the message is about: a dotted configuration key, an environment variable or a file. */
  readonly key: string
  /** The message text, which is printed directly after the key. */
  readonly text: string
  /** The value as truncated JSON, or undefined if it may be secret. */
  readonly value?: string | undefined
  /** The environment variable that set the value, or undefined if it came from the file. */
  readonly variable?: string | undefined
}

/** Maximum length of a displayed value, in characters. */
const maxDisplayLength = 120
const displayValue = (value: Json | undefined): string | undefined => {
  const text = value === undefined ? undefined : JSON.stringify(value)
  return text === undefined || text.length <= maxDisplayLength ? text : `${text.slice(0, maxDisplayLength)}…`
}

/** Formats a finding as a sentence. If the value came from an environment variable, the sentence names it. */
export function findingText ({ level, key, text, variable }: Finding): string {
  if (variable === undefined) return `${key}${text}`
  return level === 'error' ? `${variable}${text}` : `${key}${text} (${variable})`
}

export class Findings {
  readonly all: Finding[] = []
  /** Maps each dotted key to the environment variable that set it. */
  readonly #variables = new Map<string, { readonly name: string, readonly isEmpty: boolean }>()

  get errors (): readonly Finding[] {
    return this.all.filter(({ level }) => level === 'error')
  }

  /**
   * Records that an environment variable set `key`, so that later errors and warnings about the key can name the
   * variable.
   */
  fromVariable (key: string, name: string, isEmpty: boolean): void {
    this.#variables.set(key, { name, isEmpty })
  }

  /** Returns the name of the environment variable that set `key`, if one did. */
  variableOf (key: string): string | undefined {
    return this.#variables.get(key)?.name
  }

  /**
   * Records an error. `value` is shown to the user, so it must not be a secret. If the invalid value is that of an
   * environment variable, pass the variable's `name`.
   */
  error (key: string, reason: string, value?: Json, name?: string): void {
    const variable = name === undefined ? this.#variables.get(key) : { name, isEmpty: false }
    const remedy = variable?.isEmpty === true
      ? '. The variable is set, but empty: set a value or unset it'
      : ''
    this.all.push({
      level: 'error',
      key,
      text: `: ${reason}${remedy}`,
      value: displayValue(value),
      variable: variable?.name
    })
  }

  /** Records an error thrown by another startup step. `at` is used as the key if the error has none. */
  add (error: unknown, at: string): void {
    if (error instanceof InvalidConfigError) this.error(error.key, error.reason)
    else this.error(at, errorText(error))
  }

  /**
   * Records a warning. `text` is printed directly after the key, so it starts with a space or a colon, as in ` has no
   * effect: …`.
   */
  warn (key: string, text: string, value?: Json): void {
    this.all.push({ level: 'warning', key, text, value: displayValue(value), variable: this.#variables.get(key)?.name })
  }

  /** Reports the warnings, then throws one InvalidConfigError with all errors, if there are any. */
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
