/** Finds the server whose jobs a command manages, and lets it make a run. */
import { stat } from 'node:fs/promises'
import { printable } from '../../../../src/base/encoding/printable.ts'
import { revealJobText } from '../../../client/name-keys.ts'
import { type OutputLine, requestRun, type RunRequest, type RunResult } from '../../../features/jobs/job-folder.ts'
import type { Job } from '../../../features/jobs/job.ts'
import { defaultFolder, type Folder, folderAt } from '../../../folder/folder.ts'
import { fileError } from '../../../folders/disk/files.ts'
import { codeOf } from '../../../system/files.ts'
import { invocation, quoted } from '../../invocation.ts'
import { type CtlContext, UsageError } from '../command.ts'

export interface JobServer {
  readonly folder: Folder
  /** False if root manages the server of another user, as under the system unit. */
  readonly isOwn: boolean
  /** The start of a suggested command for this server. */
  readonly program: string
}

/** Throws UsageError unless the user owns the folder, or is root. `what` is the subject of the message. */
export async function jobServerOf ({ configFolder, environment }: CtlContext, what: string): Promise<JobServer> {
  if (configFolder === undefined) {
    throw new UsageError(
      `${what} cannot be used with --host, because a job uses the files of the server's machine. Run the command there`
    )
  }
  const folder = folderAt(configFolder || defaultFolder(environment))
  const { uid } = await stat(folder.path).catch((cause: unknown) => {
    if (codeOf(cause) !== 'ENOENT') throw fileError('open', folder.path, cause)
    throw new UsageError(`there is no server in ${folder.path}. Start one, or select its folder with pinswarm --config`)
  })
  const user = process.getuid?.() ?? uid
  if (user !== uid && user !== 0) {
    throw new UsageError(`${folder.path} belongs to another user, so only that user and root can manage its jobs`)
  }
  const program = configFolder === '' ? invocation.pinswarm : `${invocation.pinswarm} -c ${quoted(folder.path)}`
  return { folder, isOwn: user === uid, program }
}

/** Decrypts a text from a run, with the keys of the user for whom the job runs. */
export const revealed = async ({ environment }: CtlContext, job: Job | undefined, text: string): Promise<string> =>
  await revealJobText(
    job !== undefined && Object.keys(job.environment).length > 0 ? job.environment : environment,
    text
  )

/** Prints the output of a run as it arrives. The result has an exit code other than 0 if the run has failed. */
export async function showRun (context: CtlContext, { folder }: JobServer, request: RunRequest): Promise<RunResult> {
  const { out, err, signal } = context
  let printing = Promise.resolve()
  // The output can be lost, for example on a full disk.
  const seen = { hasErrors: false }
  async function print ({ stream, text: sent }: OutputLine): Promise<void> {
    const text = await revealed(context, request.job, sent)
    // Only a first run prints in the encoding of this command.
    if (stream === 'out' && (out.encoding === 'text' || request.firstArgs !== undefined)) {
      return await out.text(`${text}\n`)
    }
    seen.hasErrors = true
    err(`${printable(text)}\n`)
  }
  let result: RunResult
  try {
    result = await requestRun(folder.path, request, {
      signal,
      onOutput: (line) => {
        // The outcome of the run does not depend on whether its output can be shown.
        printing = printing.then(async () => await print(line)).catch(() => {})
      },
      onWaiting: (target) => err(`Waiting for the job ${printable(target)} to end…\n`)
    })
  } finally {
    await printing
  }
  const { exitCode } = result
  if (result.error === undefined) return { exitCode }
  const error = await revealed(context, request.job, result.error)
  if (!seen.hasErrors) err(`error: ${printable(error)}\n`)
  return { exitCode: exitCode || 1, error }
}
