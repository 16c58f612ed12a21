/** Tests the rounds and the load of `npm test -- --repeat`. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { readdirSync, readFileSync } from 'node:fs'
import { availableParallelism } from 'node:os'
import { createInterface } from 'node:readline'
import { expect, onTestFinished, test, vi } from 'vitest'
import { empty, type Outcome } from '../../runner/outcome.ts'
import { repeat } from '../../runner/repeat.ts'
import { select } from '../../runner/selection.ts'

const passed: Outcome = { ...empty, passed: 1 }

/** Repeats three suites, of which `unit` has these outcomes in turn. Returns the suites of each run. */
async function repeatWith (...ofUnit: readonly Outcome[]) {
  const [runs, lines, remaining] = [[] as string[], [] as string[], [...ofUnit]]
  const outcomes = await repeat(select(['--suite=lint,unit,pages']).selected, {
    rounds: 3,
    print: (line) => lines.push(line),
    run: async (selected) => {
      runs.push(selected.map(({ suite }) => suite.name).join())
      return selected.map(({ suite }) => (suite.name === 'unit' ? remaining.shift() : undefined) ?? passed)
    }
  })
  return { runs, outcomes, lastLine: lines.at(-1) }
}

test('the checks run once, and the tests in every round', async () => {
  expect(await repeatWith()).toEqual({
    runs: ['lint', 'unit,pages', 'unit,pages', 'unit,pages'],
    outcomes: Array.from({ length: 7 }, () => passed),
    lastLine: '== round 3 of 3: passed'
  })
})

test.for([{ failed: 1 }, { success: false }])(
  'a round with %o is the last, and is part of the result',
  async (fault) => {
    const { runs, outcomes, lastLine } = await repeatWith(passed, { ...passed, ...fault })
    expect([runs.length, lastLine]).toEqual([3, '== round 2 of 3: FAILED'])
    expect(outcomes).toContainEqual({ ...passed, ...fault })
  }
)

/** Counts the threads of a process that are running or waiting for a core. */
const runningThreads = (pid = 0): number =>
  readdirSync(`/proc/${pid}/task`).filter((id) => /\) R /.test(readFileSync(`/proc/${pid}/task/${id}/stat`, 'utf8')))
    .length

test.runIf(process.platform === 'linux').for(
  [
    ['its tests end', '', [0, null]],
    ['an error', 'throw 1', [1, null]],
    ['SIGINT', '', [null, 'SIGINT']],
    ['SIGKILL', '', [null, 'SIGKILL']]
  ] as const
)('every core is busy, and the load ends with the runner after %s', async ([, ending, end]) => {
  const script = `
    const { whileBusy } = await import(${JSON.stringify(new URL('../../runner/repeat.ts', import.meta.url))})
    await whileBusy(async () => { console.log('busy'); await process.stdin.toArray(); ${ending} }).catch(() => process.exitCode = 1)`
  const runner = spawn(process.execPath, ['--input-type=module', '--eval', script], {
    stdio: ['pipe', 'pipe', 'inherit'],
    detached: true
  })
  onTestFinished(() => void runner.kill('SIGKILL'))
  const [closed, [, signal]] = [once(runner, 'close'), end]
  await once(createInterface({ input: runner.stdout }), 'line')
  await vi.waitFor(() => expect(runningThreads(runner.pid)).toBe(availableParallelism()))
  if (signal === null) runner.stdin.end()
  else runner.kill(signal)
  expect(await closed).toEqual(end)
  expect(() => process.kill(-Number(runner.pid), 0), 'its process group is empty').toThrow('ESRCH')
})
