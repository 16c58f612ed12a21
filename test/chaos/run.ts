/**
 * `npm run test:chaos` (see options.ts) runs clusters under random faults, in simulation and as real processes. Prints
 * one line per seed as it ends, and finally `N seeds passed, N failed`. Exits with 0 only if some seeds passed and none failed.
 */
import { failedSeeds, keepFailedSeed } from './failed-seeds.ts'
import { type ChaosOptions, readOptions, type Suite, usage } from './options.ts'
import { type Job, type Result, SeedRunner } from './seed-runner.ts'

const runners: SeedRunner[] = []
let interrupted = false

/** Yields the previously failed seeds, then new ones. */
function* seedsFor (suite: Suite, { seed, seeds, from, minutes }: ChaosOptions): Generator<number> {
  if (seed !== undefined) {
    yield seed
    return
  }
  const kept = failedSeeds()[suite]
  yield* kept
  const end = minutes === undefined ? undefined : Date.now() + minutes * 60_000
  for (let next = from; end === undefined ? next < from + seeds[suite] : Date.now() < end; next++) {
    if (!kept.includes(next)) yield next
  }
}

/** Prints the lines of one seed. Returns true if it passed. */
function report ({ suite, seed, features }: Job, { outcome, seconds }: Result, trace: boolean): boolean {
  const { failures, trace: done, operations, acknowledged, pins, agreedAfter, text } = outcome
  const passed = failures.length === 0
  console.log(
    `${suite} ${seed} ${passed ? 'passed' : 'FAILED'} in ${
      seconds.toFixed(1)
    } s: ${text}; ${acknowledged} of ${operations} operations acknowledged, ${pins} pins, converged after ${
      (agreedAfter / 1000).toFixed(1)
    } s`
  )
  if (trace || !passed) console.log(done.slice(trace ? 0 : -40).map((line) => `    ${line}`).join('\n'))
  for (const failure of failures) console.log(`  ${failure}`)
  if (!passed) {
    const chosen = features === undefined ? '' : ` --features=${features.join()}`
    console.log(`  to reproduce: npm run test:chaos -- --only ${suite}${chosen} --seed ${seed} --trace`)
  }
  return passed
}

async function main (): Promise<number> {
  let options: ChaosOptions
  try {
    options = readOptions(process.argv.slice(2))
  } catch (error) {
    console.error(`${error instanceof Error ? error.message : String(error)}\n${usage}`)
    return 2
  }
  let [passed, failed] = [0, 0]
  const { features, trace, record } = options
  for (const suite of options.suites) {
    // The runners share one generator, so each takes the next seed as soon as it is free.
    const seeds = seedsFor(suite, options)
    await Promise.all(Array.from({ length: options.jobs[suite] }, async () => {
      const runner = new SeedRunner()
      runners.push(runner)
      for (const seed of seeds) {
        const job = { suite, seed, features }
        const result = await runner.run(job)
        if (interrupted) break
        if (report(job, result, trace)) passed++
        else {
          failed++
          // With chosen features, the seed alone would not repeat the run.
          if (record && features === undefined) keepFailedSeed(suite, seed)
        }
      }
      await runner.stop()
    }))
    if (interrupted) return 130
  }
  console.log(`${passed} seeds passed, ${failed} failed`)
  return failed === 0 && passed > 0 ? 0 : 1
}

for (const signal of ['SIGINT', 'SIGTERM'] as const) {
  process.once(signal, () => {
    interrupted = true
    for (const runner of runners) void runner.stop()
  })
}

process.exitCode = await main()
