/** Runs a home server and a portable laptop with their alerts, heartbeats and job watches, on the simulated clock. */
import type { Startable } from '../../../src/base/component.ts'
import { informers } from '../../../src/cluster/informer/index.ts'
import { Alerting } from '../../../src/features/alerts/alerting.ts'
import { History } from '../../../src/features/alerts/history.ts'
import { localSources } from '../../../src/features/alerts/local-problems.ts'
import type { JobStatus } from '../../../src/features/jobs/types.ts'
import { jobHandlers, JobWatch } from '../../../src/features/jobs/watch.ts'
import { Scrub } from '../../../src/features/repair/scrub/scrub.ts'
import { minute, type Script, scripted } from './scripted.ts'
import type { Member } from './workloads/actions.ts'

export const hour = 60 * minute
export const day = 24 * hour
/** With long intervals, the machines run for `burst` ms in each `stride`, in which all their periodic tasks are due. */
export const stride = hour
const [burst, longInterval] = [3000, 59 * minute]
const longOptions = {
  monitorPingInterval: longInterval,
  replicationGracePeriod: 12 * longInterval,
  stateSyncInterval: 4 * longInterval,
  pinRecoverInterval: 4 * longInterval,
  // With its default interval, the monitor would take each pause for a sleep, and renew all pings.
  monitor: { checkInterval: stride }
}

export class Machine {
  readonly member: Member
  isAsleep = false
  /** The grace period of its next start, unless the intervals are long. */
  gracePeriod = hour
  jobs: () => readonly JobStatus[] = () => []
  /** The alerts that its webhook has received. */
  readonly alerts: Array<{ readonly alert: string, readonly text: string }> = []
  /** The times at which its heartbeat has arrived. */
  readonly beats: number[] = []

  constructor (member: Member, peername: string, isLong: boolean, now: () => number) {
    this.member = member
    const { ipfs } = member
    const createPeer = ipfs.createPeer.bind(ipfs)
    const metricTtl = isLong ? 2 * longInterval : 30_000
    ipfs.createPeer = (process) => {
      let watch: JobWatch | undefined
      const handlers = jobHandlers(() => watch)
      const { peer, services = [] } = createPeer({
        ...process,
        components: {
          ...process.components,
          handlers,
          informers: [informers.disk({ metricTtl }), informers.tags({ metricTtl })]
        },
        options: {
          ...process.options,
          peername,
          ...isLong ? longOptions : { replicationGracePeriod: this.gracePeriod }
        }
      })
      const { context } = ipfs.peer
      const { replication } = ipfs
      const history = new History({ store: process.store, clock: context.clock })
      const shared = { ...context, history, members: () => ipfs.peer.members(), absences: replication.absences }
      let running: readonly Startable[] = []
      const alerting: Startable = {
        start: async () => {
          await history.load()
          watch = new JobWatch({
            ...shared,
            isExcused: replication.absences.isExcused,
            jobs: { list: () => this.jobs() }
          })
          const { problems, whyNotSafe } = watch
          running = [
            watch,
            new Alerting({
              ...shared,
              events: peer,
              sources: [...localSources(ipfs.peer), ...problems],
              report: async (isFresh) => await replication.report(isFresh),
              url: () => 'https://hooks.invalid/',
              heartbeatUrl: () => 'https://heartbeat.invalid/',
              whyNotSafe: () => whyNotSafe() ?? replication.whyNotSafe(),
              send: async (_url, { body }) => {
                if (body === undefined) this.beats.push(now())
                const { events = [] } = JSON.parse(body ?? '{}') as {
                  events?: Array<Record<'status' | 'alert' | 'text', string>>
                }
                this.alerts.push(...events.filter(({ status }) => status === 'firing'))
                return { status: 200 }
              }
            })
          ]
          for (const service of running) await service.start()
        },
        stop: async () => {
          for (const service of running) await service.stop()
          await history.save()
        }
      }
      return { peer, services: [...services.filter((service) => !(service instanceof Scrub)), alerting] }
    }
  }

  setPortable (isPortable: boolean): void {
    this.member.ipfs.traits = isPortable ? ['portable'] : []
  }

  get alertNames (): readonly string[] {
    return [...new Set(this.alerts.map(({ alert }) => alert))].sort()
  }
}

export class Household {
  readonly script: Script
  readonly home: Machine
  readonly laptop: Machine
  /** The servers other than these two. */
  readonly others: readonly Machine[]
  readonly #isLong: boolean

  constructor (script: Script, [home, laptop, ...others]: readonly Machine[], isLong: boolean) {
    if (home === undefined || laptop === undefined) throw new Error('a household needs two machines')
    this.script = script
    this.home = home
    this.laptop = laptop
    this.others = others
    this.#isLong = isLong
  }

  get now (): number {
    return this.script.cluster.clock.now()
  }

  /** Takes the laptop out of the network, where it keeps running unless it sleeps. */
  leave ({ isAsleep = false } = {}): void {
    this.script.cluster.network.partition([this.laptop.member.id])
    this.laptop.isAsleep = isAsleep
    this.laptop.member.life[isAsleep ? 'pause' : 'resume']()
  }

  comeBack (): void {
    this.script.cluster.network.heal()
    this.laptop.isAsleep = false
    this.laptop.member.life.resume()
  }

  async restart ({ member }: Machine): Promise<void> {
    await this.script.restart(member, () => {})
  }

  async pass (ms: number): Promise<void> {
    if (!this.#isLong) return await this.script.wait(ms)
    const awake = [this.home, this.laptop, ...this.others].filter(({ isAsleep }) => !isAsleep)
    for (let left = ms; left > 0; left -= stride) {
      for (const { member } of awake) member.life.pause()
      await this.script.wait(stride - burst)
      for (const { member } of awake) member.life.resume()
      await this.script.wait(burst)
    }
  }
}

export interface HouseholdOptions {
  /** Makes pings and scans an hour apart, so that weeks are cheap. @default false */
  readonly isLong?: boolean
  /** The position of the laptop in the order of the peer IDs. The first candidate is the reconciler. @default 0 */
  readonly position?: number
  /** @default 2 */
  readonly peers?: number
  /** @default true */
  readonly isPortable?: boolean
}

/** Runs `steps` once the machines have met, and the first checks have run. */
export async function household (
  { isLong = false, position = 0, peers = 2, isPortable = true }: HouseholdOptions,
  steps: (household: Household) => Promise<void>
): Promise<void> {
  let machines: readonly Machine[] = []
  await scripted({
    peers,
    prepare: ({ members, clock }) => {
      const ordered = members.toSpliced(position, 1).toSpliced(1, 0, ...members.slice(position, position + 1))
      machines = ordered.map((member, at) => new Machine(member, ['home', 'laptop'][at] ?? 'spare', isLong, clock.now))
      machines[1]?.setPortable(isPortable)
    }
  }, async (script) => {
    const made = new Household(script, machines, isLong)
    await made.pass(isLong ? 6 * stride : minute)
    await steps(made)
  })
}
