/** Notices that the writes to one folder fail, or that its disk hangs. */
import { startTimer } from '../../../src/base/async/signals.ts'
import { type Clock, errorText } from '../../../src/base/component.ts'
import { codeOf, lacksDescriptors } from '../../system/files.ts'
import { quoted } from '../../system/shell.ts'
import { isDiskFull } from '../disk-full.ts'

export interface CallOptions {
  /** Whether a failure of the call shows that the disk is not writable. @default false */
  readonly isWrite?: boolean | undefined
  /** Whether the caller keeps waiting for a call that hangs, because it cannot be abandoned safely. @default false */
  readonly isAwaited?: boolean | undefined
}

interface Call {
  readonly name: string
  readonly abandon: () => void
  seconds: number
}

/**
 * Returns the number of seconds after which a call counts as hung. A sleeping disk takes up to 25 s to spin up, and a
 * slow disk can take even longer to sync.
 */
const hangSeconds = (name: string): number => name.startsWith('sync') ? 60 : 30
const remedy = 'Check the disk. It is used again as soon as it works'

/** Returns the system error code of an error's root cause, or its message if it has no such code. */
function reasonOf (error: unknown): string {
  if (error instanceof Error && error.cause !== undefined) return reasonOf(error.cause)
  return /^E[A-Z]+$/.exec(codeOf(error) ?? '')?.[0] ?? errorText(error)
}

/** Returns the remedy if this process is denied access to a folder, by its permissions or by a sandbox. */
export function accessRemedy (folder: string, cause: unknown): string | undefined {
  const reason = reasonOf(cause)
  const sandbox = `Under systemd, the unit needs ReadWritePaths=-${folder}`
  if (reason === 'EROFS') return `${sandbox}. Otherwise, check the disk and its mount`
  if (reason !== 'EACCES') return undefined
  const user = process.getuid?.()
  return `The server's user must be the owner${
    user === undefined ? '' : `: run \`chown -R ${user} ${quoted(folder)}\``
  }. `
    + `${sandbox}, and cannot use a home folder`
}

export const notWritable = (folder: string, cause: unknown): Error =>
  new Error(`${folder} is not writable (${reasonOf(cause)}). ${accessRemedy(folder, cause) ?? remedy}`, { cause })

const concernsDisk = (error: unknown): boolean =>
  !isDiskFull(error) && !lacksDescriptors(error) && !['ENOENT', 'EEXIST'].includes(codeOf(error) ?? '')

export class DiskHealth {
  readonly #folder: string
  readonly #clock: Clock
  readonly #running = new Set<Call>()
  readonly #hung = new Set<Call>()
  #writeFailure: Error | undefined
  #probe: Promise<void> | undefined
  #stopTimer: (() => void) | undefined

  constructor (folder: string, clock: Clock) {
    this.#folder = folder
    this.#clock = clock
  }

  /** The disk's current error. It is set while a call hangs, and after a failed write until a probe succeeds. */
  get failure (): Error | undefined {
    return this.#hung.size > 0 ? this.#hangError() : this.#writeFailure
  }

  /** True if a call has been running for more than a second. */
  get isSlow (): boolean {
    return [...this.#running].some(({ seconds }) => seconds > 1)
  }

  /**
   * Runs a call, and rejects if it hangs. A hung call occupies a thread until it returns, so further writes, and calls
   * with the same name, are rejected meanwhile.
   */
  async run<T> (
    name: string,
    work: () => Promise<T>,
    { isWrite = false, isAwaited = false }: CallOptions = {}
  ): Promise<T> {
    for (const hung of this.#hung) if (!isAwaited && (isWrite || hung.name === name)) throw this.#hangError()
    const { promise, resolve, reject } = Promise.withResolvers<T>()
    const call = { name, seconds: 0, abandon: () => isAwaited ? undefined : reject(this.#hangError()) }
    const working = work()
    this.#running.add(call)
    this.#stopTimer ??= startTimer(this.#clock, 1000, this.#tick)
    const end = (): void => {
      this.#running.delete(call)
      this.#hung.delete(call)
    }
    working.then((result) => {
      end()
      resolve(result)
    }, (error: unknown) => {
      end()
      if (isWrite && concernsDisk(error)) this.#writeFailure = notWritable(this.#folder, error)
      reject(error)
    })
    return await promise
  }

  /** Runs a test write if an earlier write has failed, and clears the failure if the test passes. Never rejects. */
  async probe (write: () => Promise<void>): Promise<void> {
    const failure = this.#writeFailure
    if (failure === undefined || this.#hung.size > 0) return
    await (this.#probe ??= write().then(() => true, isDiskFull).then((works) => {
      if (works && this.#writeFailure === failure) this.#writeFailure = undefined
      this.#probe = undefined
    }))
  }

  close (): void {
    this.#stopTimer?.()
    this.#stopTimer = undefined
  }

  /**
   * Detects hung calls. It counts timer ticks instead of reading the clock, so that the time for which the process was
   * suspended is not mistaken for a hung disk.
   */
  readonly #tick = (): void => {
    for (const call of this.#running) {
      if (++call.seconds <= hangSeconds(call.name)) continue
      this.#running.delete(call)
      this.#hung.add(call)
      call.abandon()
    }
    this.#stopTimer = this.#running.size === 0 ? undefined : startTimer(this.#clock, 1000, this.#tick)
  }

  #hangError (): Error {
    return new Error(`${this.#folder} does not respond. ${remedy}`)
  }
}
