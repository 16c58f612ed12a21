/** Describes problems that a user must act on. Alerts, the overview and the log all present the same problems. */
import { plural } from '../base/encoding/counts.ts'

/**
 * Formats a number of pins or names, such as `3 items`. They are not called files, because one can be a whole folder.
 */
export const items = (count: number): string => plural(count, 'item')

/** A remedy that the dashboard offers as a button. */
export type Action =
  | 'replace'
  | 'show-files'
  | 'enable-repair'
  | 'raise-limit'
  | 'lower-copies'
  | 'retry'
  | 'add-machine'

/** A remedy that `pinswarm status` and alerts offer. `purpose` begins a sentence, as in `To add a machine`. */
export type Command = readonly [purpose: string, command: string]

export const addMachine: Command = ['To add a machine', 'pinswarm invite']

export interface Problem {
  /** The ID of the affected peer. Undefined for a problem of the whole cluster. */
  readonly peer?: string
  /** States the problem in one sentence, without a final period. */
  readonly title: string
  /** The cause and the remedy, in whole sentences. */
  readonly advice: string
  readonly action?: Action
  readonly commands?: readonly Command[]
  /** True if files cannot be read or changed. */
  readonly isUrgent?: boolean
}

/** Derives one kind of problem from the facts about a cluster. */
export interface ProblemSource<Facts, Name extends string = string> {
  readonly name: Name
  /**
   * How the overview shows the problem:
   * - `task`: the overview calls `find` itself, so the problem appears at once, even if the peer is a browser tab.
   * - `alert`: the overview shows the alert that the server has raised for the problem.
   * - `headline`: the problem is not listed, because the overview's headline already reports it.
   */
  readonly shownAs: 'task' | 'alert' | 'headline'
  readonly find: (facts: Facts) => readonly Problem[]
}

/** Joins sentences with spaces, skipping the parts that are empty, false or undefined. */
export const sentences = (...parts: ReadonlyArray<string | false | undefined>): string =>
  parts.filter((part) => typeof part === 'string' && part !== '').join(' ')

/** Splits a message, which has no final period, into its first sentence and the complete sentences that follow. */
export function splitMessage (text: string): readonly [first: string, rest: string | undefined] {
  const [first = '', ...others] = text.split(/\. (?=[A-Z])/)
  return [first, others.length === 0 ? undefined : `${others.join('. ')}.`]
}

/** Formats a problem for an alert or a log. Like other messages, the result has no final period. */
export const problemText = ({ title, advice, commands = [] }: Problem): string =>
  sentences(`${title}.`, advice, ...commands.map(([purpose, command]) => `${purpose}, run "${command}".`)).replace(
    /\.$/,
    ''
  )
