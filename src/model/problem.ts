/** A problem that needs a person. Alerts, the overview and the log all present the same problems. */

/** A remedy that the dashboard offers as a button, and a terminal as a command. */
export type Action = 'replace' | 'show-files' | 'enable-repair' | 'raise-limit' | 'retry' | 'add-machine'

export interface Problem {
  /** The ID of the affected peer. Undefined for a problem of the whole cluster. */
  readonly peer?: string
  /** States the problem in one sentence, without a final period. */
  readonly title: string
  /** The cause and the remedy, in whole sentences. */
  readonly advice: string
  readonly action?: Action
  /** A sentence that replaces `action` in an alert or a log, which have no buttons. */
  readonly instruction?: string
  /** True if files cannot be read or changed. */
  readonly isUrgent?: boolean
}

/** Derives one kind of problem from the facts about a cluster. */
export interface ProblemSource<Facts, Name extends string = string> {
  readonly name: Name
  /**
   * How the overview shows the problem. With `task`, it calls `find` itself, so that the problem appears at once, and
   * also in a tab. With `alert`, it shows the alert of the server. With `headline`, its headline covers the problem.
   */
  readonly shownAs: 'task' | 'alert' | 'headline'
  readonly find: (facts: Facts) => readonly Problem[]
}

/** Joins the sentences that apply. */
export const sentences = (...parts: ReadonlyArray<string | false | undefined>): string =>
  parts.filter((part) => typeof part === 'string' && part !== '').join(' ')

/** Formats a problem for an alert or a log. Like other messages, the result has no final period. */
export const problemText = ({ title, advice, instruction }: Problem): string =>
  sentences(`${title}.`, advice, instruction).replace(/\.$/, '')
