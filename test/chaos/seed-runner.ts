/** Runs seeds one after another in a child process (worker.ts), and replaces the child if it dies. */
import { type ChildProcess, fork } from 'node:child_process'
import { once } from 'node:events'
import { join } from 'node:path'
import type { ChaosOptions, Suite } from './options.ts'
import type { Outcome } from './outcome.ts'

export interface Job extends Pick<ChaosOptions, 'features'> {
  readonly suite: Suite
  readonly seed: number
}

export interface Result {
  readonly outcome: Outcome
  readonly seconds: number
}

export class SeedRunner {
  #child: ChildProcess | undefined

  /** If the child dies, as it does after an unhandled error, the seed fails. */
  async run (job: Job): Promise<Result> {
    const begun = performance.now()
    // Unlike JSON, the advanced serialization preserves NaN.
    const child = this.#child ??= fork(join(import.meta.dirname, 'worker.ts'), { serialization: 'advanced' })
    const { promise, resolve } = Promise.withResolvers<Result>()
    const onExit = (code: number | null, signal: string | null): void => {
      this.#child = undefined
      const failures = [`the seed's process ended with ${signal ?? `exit code ${code}`}; see the standard error output`]
      resolve({
        outcome: { failures, trace: [], operations: 0, acknowledged: 0, pins: 0, agreedAfter: NaN, text: 'no result' },
        seconds: (performance.now() - begun) / 1000
      })
    }
    // A failed send means that the child is exiting, which `onExit` reports.
    child.once('message', resolve).once('exit', onExit).send(job, () => {})
    try {
      return await promise
    } finally {
      child.off('exit', onExit)
    }
  }

  /** Ends the child, and waits until it has cleaned up. */
  async stop (): Promise<void> {
    const child = this.#child
    if (child?.kill() === true) await once(child, 'exit')
  }
}
