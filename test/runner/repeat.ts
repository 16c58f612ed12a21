/** Implements `--repeat`, which looks for tests that fail only now and then, or only on a busy machine. */
import { once } from 'node:events'
import { availableParallelism } from 'node:os'
import { Worker } from 'node:worker_threads'
import { hasFailed, type Outcome } from './outcome.ts'
import type { Selected } from './selection.ts'

/** Keeps every core busy during `run`. Unlike child processes, the threads cannot outlive a runner that is killed. */
export async function whileBusy<T> (run: () => Promise<T>): Promise<T> {
  const threads = Array.from({ length: availableParallelism() }, () => new Worker('for (;;);', { eval: true }))
  try {
    await Promise.all(threads.map(async (thread) => await once(thread, 'online')))
    return await run()
  } finally {
    await Promise.all(threads.map(async (thread) => await thread.terminate()))
  }
}

export interface RepeatOptions {
  readonly rounds: number
  readonly run: (selected: readonly Selected[]) => Promise<readonly Outcome[]>
  readonly print: (line: string) => void
}

/**
 * Runs the tests in rounds while the CPU is busy, and returns the outcomes of all rounds. It stops after a round that
 * fails, because the next one would overwrite its logs. The suites of low priority run once beforehand, because they
 * would get almost no CPU time beside the load.
 */
export async function repeat (
  selected: readonly Selected[],
  { rounds, run, print }: RepeatOptions
): Promise<readonly Outcome[]> {
  const { unloaded = [], repeated = [] } = Object.groupBy(
    selected,
    ({ suite }) => suite.lowPriority === true ? 'unloaded' : 'repeated'
  )
  const outcomes = [...await run(unloaded)]
  await whileBusy(async () => {
    for (let round = 1; round <= rounds; round++) {
      print(`== round ${round} of ${rounds}: started, with a busy thread on each core`)
      const own = await run(repeated)
      outcomes.push(...own)
      const isFailed = own.some(hasFailed)
      print(`== round ${round} of ${rounds}: ${isFailed ? 'FAILED' : 'passed'}`)
      if (isFailed) return
    }
  })
  return outcomes
}
