/** Makes one run of a job: keeps its output, and determines its result. */
import { errorText } from '../../../src/base/component.ts'
import type { RunResult } from './job-files.ts'
import type { Launch, Run } from './job.ts'
import { RunLog } from './run-log.ts'

/** The maximum length of the reason for a failure, in characters. */
const maxReason = 1000

export interface Attempt extends Pick<Run, 'job' | 'firstArgs' | 'signal'> {
  /** The files that receive the output. */
  readonly logs: readonly string[]
  readonly onProgress: () => void
  readonly onNotice: (text: string) => void
}

export interface Outcome extends RunResult {
  /** The paths that a successful run has left out. */
  readonly leftOut?: readonly string[] | undefined
}

/** Never rejects. The reason for a failure is the command's error message, or else the last line on its stderr. */
export async function attempt (launch: Launch, { logs, onProgress, onNotice, ...run }: Attempt): Promise<Outcome> {
  const log = new RunLog(logs)
  const seen = { isStored: false, hasError: false, reason: '' }
  let leftOut: Outcome['leftOut']
  const onOutput: Run['onOutput'] = (line) => {
    log.add(line)
    const { stream, text } = line
    if (stream === 'out' || text.trim() === '') return
    // The lines after an error message give details and the remedy.
    const prefix = /^error:? (?:: )?/i.exec(text)?.[0]
    const reason = prefix !== undefined ? text.slice(prefix.length) : seen.hasError ? `${seen.reason}\n${text}` : text
    seen.reason = reason.slice(0, maxReason)
    seen.hasError ||= prefix !== undefined
  }
  const report = (error: unknown): void => onOutput({ stream: 'err', text: `error: ${errorText(error)}` })
  const exitCode = await launch({
    ...run,
    onOutput,
    onMessage: (message) => {
      seen.isStored ||= message === 'stored'
      if (typeof message === 'object') {
        if ('leftOut' in message) leftOut = message.leftOut
        else onNotice(message.notice.slice(0, maxReason))
      }
      onProgress()
    }
  }).catch((error: unknown) => {
    report(error)
    return 1
  })
  if (exitCode !== 0 && run.signal.aborted) report(run.signal.reason)
  log.close()
  if (exitCode === 0 || seen.isStored) return { exitCode, leftOut }
  return { exitCode, error: seen.reason || `the command exited with code ${exitCode}` }
}
