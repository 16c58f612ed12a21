/**
 * Runs a server as a child process, restarts it after a failure, and writes its output to a bounded log.
 *
 * The system starts this supervisor instead of the server, so that all systems behave alike. Windows' Task Scheduler
 * does not restart a program that has crashed, and only systemd limits the size of a log.
 */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { backoffTime } from '../../src/base/async/backoff.ts'
import { onAbort, pauseFor } from '../../src/base/async/signals.ts'
import type { Clock } from '../../src/base/component.ts'
import { isFolderLocked } from '../folder/lock.ts'
import { fileVersion } from '../system/files.ts'
import { appendLine, logEvent } from './bounded-log.ts'
import { serveControl, stopTimeout, type SupervisorState } from './control.ts'
import { readRegistration, type Service } from './registration.ts'
import { parseStorageLine, type StorageState } from './storage-report.ts'
import { startedPrefix, supervisedVariable } from './supervised.ts'

export interface SupervisorComponents {
  readonly service: Service
  /** The program that runs a server, and its first arguments. */
  readonly program: readonly [string, ...string[]]
  readonly clock: Clock
  /** Whether the system has started this supervisor only in case the registered Node.js is missing. @default false */
  readonly isFallback?: boolean | undefined
}

/** The first and the longest delay before a restart, in ms. A server that has run for the latter resets the delay. */
const [firstDelay, longestDelay] = [1000, 60_000]
/** The interval in ms at which an unavailable folder is checked. */
const pollInterval = 1000
/** The number of polls after which an unchanged lock is checked again. Only on Linux does that start no program. */
const pollsPerLockCheck = process.platform === 'linux' ? 1 : 30
/** The maximum length of the reason for a failure, in characters. */
const maxReason = 2000

/**
 * Supervises the service's server until it exits without an error, `stop` aborts, or a stop is requested. Does nothing
 * if autostart is off, if another supervisor runs, or as a fallback that is not needed. Rejects if the program cannot be
 * executed, so that the system looks for Node.js again.
 */
export async function supervise (components: SupervisorComponents, stop: AbortController): Promise<void> {
  const registration = await readRegistration(components.service)
  if (registration === undefined) return
  if (components.isFallback === true && existsSync(registration.nodes[0] ?? '')) return
  const supervisor = new Supervisor(components, registration.folder, stop.signal)
  const close = await serveControl(components.service, { state: () => supervisor.state, stop: () => stop.abort() })
  if (close === undefined) return
  try {
    await supervisor.run()
  } finally {
    close()
  }
}

class Supervisor {
  state: SupervisorState = { phase: 'starting' }
  readonly #components: SupervisorComponents
  readonly #folder: string
  readonly #signal: AbortSignal

  constructor (components: SupervisorComponents, folder: string, signal: AbortSignal) {
    this.#components = components
    this.#folder = folder
    this.#signal = signal
  }

  async run (): Promise<void> {
    const { service, clock } = this.#components
    for (let failures = 0; await this.#waitForFolder();) {
      const startedAt = performance.now()
      const reason = await this.#runServer()
      if (reason === undefined || this.#signal.aborted) break
      failures = performance.now() - startedAt > longestDelay ? 1 : failures + 1
      const delay = backoffTime(failures, firstDelay, longestDelay)
      this.state = { phase: 'failing', reason }
      logEvent(service.log, `the server has failed, and restarts in ${delay / 1000} s: ${reason}`)
      await pauseFor(clock, delay, this.#signal)
    }
    logEvent(service.log, 'stopped')
  }

  /** Waits until the folder exists and no other process uses it. Returns false if the supervisor stops first. */
  async #waitForFolder (): Promise<boolean> {
    let lock: string | undefined
    for (let polls = 0; !this.#signal.aborted; polls++) {
      const previous = lock
      lock = await fileVersion(join(this.#folder, 'cluster.lock'))
      if (!existsSync(join(this.#folder, 'service.json'))) {
        this.#waitFor('folder-missing', `waiting for ${this.#folder}, which is missing or has no configuration`)
      } else if (lock !== previous || polls % pollsPerLockCheck === 0 || this.state.phase !== 'folder-in-use') {
        // If the check fails, the server reports the cause.
        if (!await isFolderLocked(this.#folder).catch(() => false)) return !this.#signal.aborted
        this.#waitFor('folder-in-use', `waiting for another process to release ${this.#folder}`)
      }
      await pauseFor(this.#components.clock, pollInterval, this.#signal)
    }
    return false
  }

  #waitFor (phase: 'folder-missing' | 'folder-in-use', text: string): void {
    if (this.state.phase !== phase) logEvent(this.#components.service.log, text)
    this.state = { phase }
  }

  /** Runs the server once. Returns the reason for its failure, or undefined if it has exited without an error. */
  async #runServer (): Promise<string | undefined> {
    const { service, program: [command, ...args] } = this.#components
    if (this.state.phase !== 'failing') this.state = { phase: 'starting' }
    const child = spawn(command, [...args, '--config', this.#folder, 'daemon'], {
      env: { ...process.env, [supervisedVariable]: '1' },
      windowsHide: true
    })
    let errorLine: string | undefined
    let version: string | undefined
    let storage: StorageState | undefined
    createInterface(child.stdout).on('line', (line) => {
      const reported = parseStorageLine(line)
      if (reported !== undefined) storage = reported
      else if (line.startsWith(startedPrefix)) version = line.slice(startedPrefix.length)
      else appendLine(service.log, line)
      if (version !== undefined) this.state = { phase: 'running', version, storage }
    })
    createInterface(child.stderr).on('line', (line) => {
      appendLine(service.log, line)
      // The program prints the error that ends it last, and without the timestamp of a log line.
      if (/^error\b/i.test(line)) errorLine = line.replace(/^error:? (?:: )?/i, '').slice(0, maxReason)
    })
    let timer: NodeJS.Timeout | undefined
    const off = onAbort(this.#signal, () => {
      child.stdin.destroy()
      timer = setTimeout(() => child.kill('SIGKILL'), stopTimeout)
    })
    try {
      const [code, signal] = await once(child, 'close') as [number | null, string | null]
      if (code === 0) return undefined
      return signal === null ? errorLine ?? `it exited with code ${code}` : `it was ended by ${signal}`
    } finally {
      off()
      clearTimeout(timer)
    }
  }
}
