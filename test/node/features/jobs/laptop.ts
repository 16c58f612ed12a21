/**
 * Simulates a laptop with jobs, and a home server, in steps of an hour. The peers run in memory. The commands, the
 * folder of jobs and the alerts are real, and each run is a call of the command in this process.
 */
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { onTestFinished, vi } from 'vitest'
import { runClient } from '../../../../node/commands/client.ts'
import { environmentOf } from '../../../../node/features/jobs/child.ts'
import { JobFiles } from '../../../../node/features/jobs/job-files.ts'
import { isJobMessage, type Launch } from '../../../../node/features/jobs/job.ts'
import { JobRunner } from '../../../../node/features/jobs/runner.ts'
import { lockFolder } from '../../../../node/folder/lock.ts'
import { createApi } from '../../../../src/api/api.ts'
import { openApiOf } from '../../../../src/api/openapi-document.ts'
import { backupRoutes } from '../../../../src/api/routes/backup.ts'
import { editingRoutes } from '../../../../src/api/routes/editing.ts'
import { nameRoutes } from '../../../../src/api/routes/names.ts'
import { replicationRoutes } from '../../../../src/api/routes/replication.ts'
import { type Clock, silentLogger } from '../../../../src/base/component.ts'
import type { ClusterPeer } from '../../../../src/cluster/peer.ts'
import { Alerting } from '../../../../src/features/alerts/alerting.ts'
import { History } from '../../../../src/features/alerts/history.ts'
import type { LocalJobs } from '../../../../src/features/jobs/types.ts'
import { jobHandlers, JobWatch } from '../../../../src/features/jobs/watch.ts'
import { EditingCluster, factors } from '../../../src/features/editing/editing-cluster.ts'
import { watched } from '../../../src/features/repair/watched.ts'
import { runInProcess } from '../../commands/run-in-process.ts'
import { serveApi } from '../../http/serve-api.ts'
import { temporaryFolder } from '../../temporary-folder.ts'
import { day, hour, TwoClocks } from './jobs.ts'

const pingInterval = 15_000

export interface AlertEvent {
  readonly day: number
  readonly status: string
  readonly alert: string
  readonly text: string
}

/** Runs the command of a job in this process, and catches the messages that it would send to its server. */
const launcher = (folder: string): Launch => async (run) => {
  const send = process.send?.bind(process) as ((...args: unknown[]) => boolean) | undefined
  process.send = (message: unknown, ...rest: unknown[]) => {
    if (!isJobMessage(message)) return send?.(message, ...rest) ?? true
    run.onMessage(message)
    return true
  }
  try {
    const args = ['-c', folder, run.job.kind, ...run.firstArgs ?? run.job.args]
    const { code, stdout, stderr } = await runInProcess(runClient, args, { env: environmentOf(run, {}) })
    for (const text of stdout.split('\n').filter(Boolean)) run.onOutput({ stream: 'out', text })
    for (const text of stderr.split('\n').filter(Boolean)) run.onOutput({ stream: 'err', text })
    return code
  } finally {
    Object.assign(process, { send })
  }
}

export async function laptopAndHome () {
  const [cluster, folder, home] = [new EditingCluster(), await temporaryFolder(), await temporaryFolder()]
  // The laptop's monotonic clock stops while it sleeps.
  const clock = new TwoClocks()
  const start = clock.wall
  // The peers' timers run for one ping interval in each step. Their date follows the simulated one.
  const timerTime = cluster.clock.now
  let offset = start - timerTime()
  cluster.clock.now = () => timerTime() + offset
  vi.useFakeTimers({ toFake: ['Date'], now: start })
  onTestFinished(() => void vi.useRealTimers())

  function server (peername: string, monotonic: () => number, jobs: LocalJobs) {
    let watch: JobWatch | undefined
    const member = cluster.create({
      peername,
      ...factors(1),
      components: { handlers: jobHandlers(() => watch) }
    })
    const peer = member.peer as ClusterPeer
    const events: AlertEvent[] = []
    async function startAlerts (): Promise<void> {
      const history = new History({ store: member.store, clock: cluster.clock })
      await history.load()
      const shared = { ...peer.context, history, members: () => peer.members() }
      const sleep: Clock['sleep'] = async (ms, abort) => await cluster.clock.sleep(Math.min(ms, pingInterval), abort)
      const options = { ...peer.context.options, monitorPingInterval: hour }
      const started = watch = new JobWatch({ ...shared, clock: { now: clock.now, monotonic, sleep }, options, jobs })
      const alerting = new Alerting({
        ...shared,
        events: peer,
        sources: started.problems,
        report: async () => undefined,
        url: () => 'https://hooks.invalid/',
        heartbeatUrl: () => '',
        whyNotSafe: started.whyNotSafe,
        send: async (_url, { body = '' }) => {
          for (const { status, alert, text } of (JSON.parse(body) as { events: AlertEvent[] }).events) {
            if (alert.startsWith('job')) {
              events.push({ day: Math.floor((clock.wall - start) / day), status, alert, text })
            }
          }
          return { status: 200 }
        }
      })
      for (const service of [started, alerting]) {
        await service.start()
        onTestFinished(async () => await service.stop())
      }
    }
    return { ...member, events, startAlerts }
  }
  const newRunner = (): JobRunner =>
    new JobRunner({
      files: new JobFiles(folder),
      clock,
      launch: launcher(folder),
      log: silentLogger.forComponent(''),
      isCurrent: () => (laptop.peer as ClusterPeer).context.freshness.is('current')
    }, hour)
  let runner = newRunner()
  const laptop = server('laptop', clock.monotonic, { list: () => runner.list() })
  const homeServer = server('home', clock.now, { list: () => [] })
  await cluster.start()
  for (const { startAlerts } of [laptop, homeServer]) await startAlerts()

  const routes = [...nameRoutes, ...backupRoutes, ...editingRoutes, ...replicationRoutes(await watched(laptop))]
  const { host } = await serveApi(createApi(laptop.peer, { routes, describe: openApiOf }))
  await writeFile(join(folder, 'service.json'), '{}')
  await writeFile(join(folder, 'api'), `${host}\n`)
  onTestFinished((await lockFolder(folder)).release)
  await runner.open()

  /** Awaits the work of a command, which may have to wait for the timers of the peers. */
  async function driven<T> (work: Promise<T>, step?: () => Promise<void>): Promise<T> {
    const done = work.then(() => true, () => true)
    while (!await Promise.race([done, delay(20, false)])) {
      await step?.()
      await cluster.clock.advance(100)
    }
    return await work
  }
  async function pass (ms: number): Promise<void> {
    clock.wall += ms
    offset = clock.wall - timerTime()
    vi.setSystemTime(clock.wall)
    await cluster.clock.advance(pingInterval)
  }
  return {
    laptop,
    home: homeServer,
    folder,
    start,
    pinswarm: async (...args: string[]) =>
      await driven(
        runInProcess(runClient, ['-c', folder, ...args], { env: { HOME: home } }),
        async () => await runner.poll()
      ),
    /** Keeps the laptop awake for some hours. */
    work: async (hours: number): Promise<void> => {
      cluster.network.heal()
      for (let step = 0; step < hours; step++) {
        clock.steady += hour
        await pass(hour)
        await runner.poll()
        await driven(runner.idle())
      }
    },
    sleep: async (hours: number): Promise<void> => {
      cluster.network.partition([laptop.id], [homeServer.id])
      for (let slept = 0; slept < hours; slept += 4) await pass(Math.min(4, hours - slept) * hour)
    },
    /** Lets the peers run without a leap of the date, for long enough to remove all old versions. */
    settle: async (): Promise<void> => await cluster.clock.advance(hour / 4),
    /** Restarts the laptop's jobs with nothing but their files. */
    restart: async (): Promise<void> => {
      await runner.close()
      const next = newRunner()
      await next.open()
      runner = next
    }
  }
}
