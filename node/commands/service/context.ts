/** What a command of the service program gets from the process it runs in. */
import { errorText } from '../../../src/component.ts'
import type { Environment } from '../../../src/config/config.ts'
import type { Folder } from '../../folder/folder.ts'
import type { NodeLogger } from '../../observations/logger.ts'
import type { Streams } from '../prompt.ts'

export interface ServiceContext extends Streams {
  readonly environment: Environment
  readonly folder: Folder
  readonly logger: NodeLogger
  /** Registers what SIGINT, SIGTERM and SIGHUP do; returns the way back. */
  readonly onSignal: (listener: (signal: string) => void) => () => void
  /** From this call on, output that cannot be written does not end the process. @default it does */
  readonly serving?: (() => void) | undefined
  /** SIGHUP means that the terminal is gone, and not that the configuration is to be read again. @default false */
  readonly hasTerminal?: boolean | undefined
  /** What `out` prints goes to a terminal, not to a pipe or file. @default false */
  readonly outIsTerminal?: boolean | undefined
  /** Only the user at this terminal sees what `out` prints; no journal and no container log keeps it. @default false */
  readonly outIsPrivate?: boolean | undefined
  /** Ends the process at once. */
  readonly exitNow: (code: number) => void
}

/** Ends the program with `error <doing>: <reason>` on stderr. */
export class CommandError extends Error {
  override name = 'CommandError'
  readonly exitCode: number
  constructor (doing: string, reason: unknown, exitCode = 1) {
    super(`error ${doing}: ${errorText(reason)}`, { cause: reason })
    this.exitCode = exitCode
  }
}

/** Runs a step; its failure becomes a CommandError. */
export async function doing<T> (what: string, step: () => T | Promise<T>): Promise<T> {
  try {
    return await step()
  } catch (error) {
    if (error instanceof CommandError) throw error
    throw new CommandError(what, error)
  }
}
