/** The process that a program runs in, as its commands see it. */
import { once } from 'node:events'
import { existsSync } from 'node:fs'
import { isatty } from 'node:tty'
import { printableLines } from '../../src/encoding/printable.ts'

/** What runs in a container writes to its log, on a terminal, too. */
const isContainer = (): boolean =>
  ['container', 'KUBERNETES_SERVICE_HOST'].some((name) => process.env[name] !== undefined)
  || ['/.dockerenv', '/run/.containerenv'].some((path) => existsSync(path))

const clearLine = '\r\u001b[K'

const signals = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const

/** A running peer goes on when its log cannot be written: the disk may be full, or the terminal gone. */
let isServing = false

process.stderr.on('error', () => {}) // there is nowhere left to say so
process.stdout.on('error', (error: NodeJS.ErrnoException) => {
  if (isServing) return
  // a closed pipe (`… | head`) is the reader's choice, not an error
  if (error.code === 'EPIPE') process.exit(0)
  process.stderr.write(`what is printed cannot be written: ${error.message}\n`)
  process.exit(1)
})

export const processStreams = {
  /** Opened when it is read, which most commands never do. */
  get stdin () {
    return process.stdin
  },
  environment: process.env,
  out: (text: string): void => {
    process.stdout.write(text)
  },
  write: async (bytes: Uint8Array): Promise<void> => {
    if (!process.stdout.write(bytes)) await once(process.stdout, 'drain')
  },
  /** Escapes control characters other than line feeds, tabs and the sequence with which a progress bar begins. */
  tell: (text: string): void => {
    const start = text.startsWith(clearLine) ? clearLine : ''
    process.stderr.write(start + printableLines(text.slice(start.length)))
  },
  onSignal: (listener: (signal: string) => void): () => void => {
    for (const signal of signals) process.on(signal, listener)
    return () => {
      for (const signal of signals) process.off(signal, listener)
    }
  },
  serving: (): void => {
    isServing = true
  },
  hasTerminal: [0, 1, 2].some((stream) => isatty(stream)),
  outIsTerminal: isatty(1),
  outIsPrivate: isatty(1) && !isContainer(),
  /** Ends now, whatever still runs. */
  exitNow: (code: number): void => {
    process.exit(code)
  }
} as const

/** Ends with this code once stdout is written; where it cannot be, its error ends the process. */
export const finish = (code: number): void => {
  process.stdout.write('', (error) => {
    if (isServing || error === null || error === undefined) process.exit(code)
  })
}
