/** Exposes the standard streams, environment and signals of the process to the commands. */
import { existsSync, fstatSync } from 'node:fs'
import { isatty } from 'node:tty'
import { printableLines } from '../../src/base/encoding/printable.ts'
import { isSupervised } from '../autostart/supervised.ts'
import { defaultColumns } from '../commands/cli/wrap.ts'
import { runVariable, stopGrace } from '../features/jobs/job.ts'
import { explainedText } from '../system/file-errors.ts'

/**
 * Returns true if the process runs in a container. A container's output is saved to a log even if stdout is a terminal.
 */
const isContainer = (): boolean =>
  ['container', 'KUBERNETES_SERVICE_HOST'].some((name) => process.env[name] !== undefined)
  || ['/.dockerenv', '/run/.containerenv'].some((path) => existsSync(path))

/** Returns true if stdout and stderr are the same terminal, or the same pipe or file, as after `2>&1`. */
function outIsErr (): boolean {
  if (isatty(1) || isatty(2)) return isatty(1) && isatty(2)
  // The check below compares inode numbers, which pipes do not have on Windows.
  if (process.platform === 'win32') return false
  const [out, err] = [fstatSync(1, { bigint: true }), fstatSync(2, { bigint: true })]
  return out.ino !== 0n && out.ino === err.ino && out.dev === err.dev
}

const clearLine = '\r\u001b[K'

const signals = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const

/** True while a peer is running. Errors on stdout, such as a full disk or a closed terminal, are then ignored. */
let isServing = false
/** True while a command runs whose only job is to print. Any other command continues if stdout fails. */
let onlyPrints = false
/** The first error of stdout. Nothing is written after it, except by a running peer. */
let outError: NodeJS.ErrnoException | undefined

/** Returns the exit code of a command that returned `code`. A closed pipe (`… | head`) is not an error. */
const exitCodeOf = (code: number): number =>
  code === 0 && !isServing && outError !== undefined && outError.code !== 'EPIPE' ? 1 : code

function onOutError (error: NodeJS.ErrnoException): void {
  if (isServing || outError !== undefined) return
  outError = error
  if (error.code !== 'EPIPE') process.stderr.write(`error: failed to write to stdout: ${explainedText(error)}\n`)
  if (onlyPrints) process.exit(exitCodeOf(0))
}

/** Resolves when stdout can accept more, or has failed. */
async function write (data: Uint8Array | string): Promise<void> {
  if (outError !== undefined && !isServing) return
  await new Promise<void>((resolve) => {
    if (process.stdout.write(data, () => resolve())) resolve()
  })
}

process.stderr.on('error', () => {}) // stderr errors cannot be reported anywhere
process.stdout.on('error', onOutError)

/**
 * Passes on only the first request to stop the run of a job. A second one would skip the cleanup, and systemd signals
 * the run together with its server. The run ends itself if the cleanup hangs, because its server may be dead.
 */
function stoppingJob (onStop: (signal: string) => void): (signal: string) => void {
  let timer: NodeJS.Timeout | undefined
  return (signal) => {
    if (timer !== undefined) return
    timer = setTimeout(() => process.kill(process.pid, 'SIGKILL'), stopGrace).unref()
    onStop(signal)
  }
}

export const processStreams = {
  /** This is a getter, so that only the few commands that read stdin open it. */
  get stdin () {
    return process.stdin
  },
  environment: process.env,
  out: (text: string): void => void write(text),
  write,
  setOnlyPrints: (value: boolean): void => {
    onlyPrints = value
  },
  /**
   * Writes to stderr, with control characters escaped. Line feeds, tabs and the sequence with which the progress bar
   * clears its line are not escaped.
   */
  err: (text: string): void => {
    const start = text.startsWith(clearLine) ? clearLine : ''
    process.stderr.write(start + printableLines(text.slice(start.length)))
  },
  onSignal: (onStop: (signal: string) => void): () => void => {
    const listener = process.env[runVariable] === undefined ? onStop : stoppingJob(onStop)
    for (const signal of signals) process.on(signal, listener)
    const onEnd = (): void => listener('a stop request')
    const supervisor = isSupervised(process.env) ? process.stdin.once('end', onEnd).resume() : undefined
    return () => {
      for (const signal of signals) process.off(signal, listener)
      supervisor?.off('end', onEnd)
    }
  },
  serving: (): void => {
    isServing = true
  },
  hasTerminal: [0, 1, 2].some((stream) => isatty(stream)),
  outIsTerminal: isatty(1),
  outIsErr: outIsErr(),
  columns: isatty(1) ? process.stdout.columns || defaultColumns : undefined,
  outIsPrivate: isatty(1) && !isContainer(),
  /** Exits immediately, without waiting for pending work. */
  exitNow: (code: number): void => {
    process.exit(code)
  }
} as const

/** Exits with `code` once stdout is flushed, or with 1 if the command succeeded but its output could not be written. */
export const finish = (code: number): void => {
  process.stdout.write('', (error) => {
    if (error instanceof Error) onOutError(error)
    process.exit(exitCodeOf(code))
  })
}
