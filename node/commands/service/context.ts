/** Context shared by the commands of `ipfs-cluster-service`. */
import { dirname } from 'node:path'
import type { Environment } from '../../../src/config/config.ts'
import type { Folder } from '../../folder/folder.ts'
import { type FolderLockedError, isLockTaken } from '../../folder/lock.ts'
import type { NodeLogger } from '../../observations/logger.ts'
import { commandFactory, isPinswarm } from '../cli/command.ts'
import { errorLine } from '../cli/errors.ts'
import { StepError } from '../cli/flags.ts'
import { invocation, quoted } from '../invocation.ts'
import type { Streams } from '../prompt.ts'

export interface ServiceContext extends Streams {
  readonly environment: Environment
  readonly folder: Folder
  /** The program name, for use in suggested commands. @default 'ipfs-cluster-service' */
  readonly program?: string | undefined
  readonly logger: NodeLogger
  /** Registers a listener for SIGINT, SIGTERM and SIGHUP. Returns a function that removes it. */
  readonly onSignal: (listener: (signal: string) => void) => () => void
  /**
   * Tells the process to ignore output errors from now on. This function is optional: without it, an output error other
   * than a closed pipe makes the exit code 1.
   */
  readonly serving?: (() => void) | undefined
  /**
   * If true, SIGHUP means that the terminal was closed, rather than a request to reload the configuration.
   * @default false
   */
  readonly hasTerminal?: boolean | undefined
  /** True if `out` writes to a terminal rather than a pipe or file. @default false */
  readonly outIsTerminal?: boolean | undefined
  /** The width of the terminal, if `out` writes to one. */
  readonly columns?: number | undefined
  /**
   * True if only the user at the terminal sees the output of `out`, because no journal or container log records it.
   * @default false
   */
  readonly outIsPrivate?: boolean | undefined
  /** Exits the process immediately. */
  readonly exitNow: (code: number) => void
}

export const command = commandFactory<ServiceContext>()

/** An error that ends the program. */
export class CommandError extends StepError {
  override name = 'CommandError'
  readonly exitCode: number
  constructor (doing: string, reason: unknown, exitCode = 1) {
    super(doing, reason)
    this.exitCode = exitCode
  }
}

/** Says how to stop the server of a folder. Without `-c`, the command could stop another server. */
export const waysToStop = (folder: string): string =>
  `with Ctrl-C or \`${invocation.pinswarm} -c ${quoted(folder)} autostart off\``

/** Explains a lock that a running server holds. Go's message would name another program. */
export const runningText = ({ path }: FolderLockedError): string =>
  `a server is running in ${dirname(path)}. Stop it first, ${
    waysToStop(dirname(path))
  }. If none is running, remove ${path}`

/** Prints an error that ends the program, and returns the exit code. */
export function reportError (program: string, error: unknown, { err }: Pick<Streams, 'err'>): number {
  const cause = error instanceof Error ? error.cause : undefined
  const isRunning = isPinswarm(program) && isLockTaken(cause)
  err(`${errorLine(program, isRunning ? runningText(cause) : error)}\n`)
  return error instanceof CommandError ? error.exitCode : 1
}

/** Runs a step and wraps any failure in a CommandError. */
export async function doing<T> (what: string, step: () => T | Promise<T>): Promise<T> {
  try {
    return await step()
  } catch (error) {
    if (error instanceof CommandError) throw error
    throw new CommandError(what, error)
  }
}
