import { expect, it } from 'vitest'
import { TaskGroup } from '../../../../src/base/async/task-group.ts'
import { silentLogger } from '../../../../src/base/component.ts'
import { ManualClock, settle } from '../../../contract/values.ts'

function setUp (): { tasks: TaskGroup, clock: ManualClock, warnings: string[] } {
  const [clock, warnings] = [new ManualClock(), [] as string[]]
  const log = { ...silentLogger.forComponent(''), warn: (...parts: unknown[]) => void warnings.push(parts.join(' ')) }
  return { tasks: new TaskGroup({ clock, log }, 'warn'), clock, warnings }
}

it('logs a failure, but not a cancellation, and starts nothing after it has stopped', async () => {
  const { tasks, clock, warnings } = setUp()
  tasks.spawn('saving', () => {
    throw new Error('disk full')
  })
  tasks.spawn('waiting', async (options) => await clock.sleep(1000, options))
  await tasks.stop()
  tasks.spawn('late', () => warnings.push('ran'))
  expect(warnings).toEqual(['saving failed: disk full'])
})

it('waits for work that starts while it stops, even if that work fails', async () => {
  const { tasks } = setUp()
  const [first, second] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()]
  let hasStopped = false
  void tasks.track(first.promise)
  const stopping = tasks.stop().then(() => hasStopped = true)
  const late = tasks.track(second.promise)
  first.resolve()
  await settle()
  expect(hasStopped).toBe(false)
  second.reject(new Error('late'))
  await expect(late).rejects.toThrow('late')
  expect(await stopping).toBe(true)
})

it.for([[false, [10, 40]], [true, [0, 30, 60]]] as const)(
  'repeats a slow, failing task without overlap (now: %s)',
  async ([now, expected]) => {
    const { tasks, clock, warnings } = setUp()
    const [began, starts] = [clock.now(), [] as number[]]
    tasks.repeat('polling', 10, async (options) => {
      starts.push(clock.now() - began)
      await clock.sleep(20, options)
      throw new Error('offline')
    }, { now })
    for (let step = 0; step < 6; step++) await clock.advance(10)
    await tasks.stop()
    expect([starts, warnings.length]).toEqual([expected, 2])
  }
)

it('gives concurrent callers with one key the same run, and does not keep its result or failure', async () => {
  const { tasks } = setUp()
  let runs = 0
  const run = async (key: string): Promise<number> => await tasks.singleFlight(key, async () => ++runs)
  expect(await Promise.all([run('a'), run('a'), run('b')])).toEqual([1, 1, 2])
  await expect(tasks.singleFlight('a', async () => await Promise.reject(new Error('once')))).rejects.toThrow('once')
  expect([tasks.isRunning('a'), await run('a')]).toEqual([false, 3])
})
