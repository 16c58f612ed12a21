/** What a program needs to work with the content of a cluster through its REST API. */
import type { JsonClient } from '../../src/api/client/json-client.ts'
import type { Environment } from '../../src/config/config.ts'
import type { OpenBackup } from './content-source.ts'
import type { JobRun } from './job-run.ts'

export type Phase = 'reading' | 'sending' | 'receiving'

export interface Progress {
  readonly update: (bytes: number) => void
  /** Erases the bar, so that other output can be printed. */
  readonly clear: () => void
}

export interface ClientContext {
  readonly client: JsonClient
  /** Aborted on Ctrl-C. */
  readonly signal: AbortSignal
  /** Receives warnings and notes, as whole lines. A command writes them to stderr. */
  readonly err: (text: string) => void
  /** Creates a progress bar for this number of bytes. Returns undefined if none is shown. */
  readonly progress?: ((total: number | undefined, phase: Phase) => Progress | undefined) | undefined
  /** The program name, for use in suggested commands. */
  readonly program: string
  readonly environment: Environment
  /** True in a command, whose defaults can differ from those of the library. */
  readonly isCommand?: boolean | undefined
  /** The backup that is read instead of the cluster. */
  readonly backup?: OpenBackup | undefined
  /** Set if a server runs the command as a job. */
  readonly job?: JobRun | undefined
}
