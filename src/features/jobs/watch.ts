/** Watches the jobs of this server and of the other trusted servers, for the alerts, the heartbeat and the overview. */
import type { PeerId } from '@libp2p/interface'
import { TaskGroup } from '../../base/async/task-group.ts'
import { monotonicTime, type Startable } from '../../base/component.ts'
import { CodedError } from '../../base/error-codes.ts'
import type { PeerContext } from '../../cluster/components.ts'
import { machineName } from '../../cluster/members/machine-name.ts'
import type { Member } from '../../cluster/types.ts'
import type { RpcHandlers } from '../../network/rpc/rpc.ts'
import { type ExchangeComponents, JobExchange } from './exchange.ts'
import { type Records, RemoteJobs } from './remote-jobs.ts'
import type { JobReport } from './reports.ts'
import { isOverdue, isSilent, overdueText, silentText } from './silence.ts'
import type { JobSummary } from './types.ts'
import type { JobView } from './views.ts'

export interface JobWatchComponents
  extends Omit<ExchangeComponents, 'remote'>, Pick<PeerContext, 'self' | 'options' | 'consensus'>
{
  readonly members: () => readonly Member[]
  /** Returns true if a server is absent within its quiet week. That time does not count as silence of its jobs. */
  readonly isExcused?: ((member: Member) => boolean) | undefined
  /** Stores the jobs of other servers. */
  readonly history: Records
}

/** The list of members is incomplete just after a start, so no server is forgotten for this many ms. */
const startupTime = 3_600_000
/** A longer gap between two rounds, in ping intervals, means that the machine has slept. */
const longestGap = 4

const viewOf = (
  peer: PeerId,
  peername: string,
  { kind, interval, lastSuccess }: JobSummary,
  overdue: boolean
): JobView => ({
  peer: peer.toString(),
  peername,
  kind,
  interval_seconds: Math.round(interval / 1000),
  last_success: new Date(lastSuccess).toISOString(),
  overdue
})

export class JobWatch implements Startable {
  /** The checks for the alerts. */
  readonly problems = [
    { name: 'job', find: (): string | undefined => this.#overdueText() },
    { name: 'job_silent', find: (): ReadonlyMap<string, string> => this.#silentTexts() }
  ] as const
  readonly #components: JobWatchComponents
  readonly #remote: RemoteJobs
  readonly #exchange: JobExchange
  readonly #tasks: TaskGroup

  /** `history` must be loaded. */
  constructor (components: JobWatchComponents) {
    this.#components = components
    this.#remote = new RemoteJobs(components.history)
    this.#exchange = new JobExchange({ ...components, remote: this.#remote })
    this.#tasks = new TaskGroup(components)
  }

  async start (): Promise<void> {
    const { clock, isExcused = () => false, options: { monitorPingInterval } } = this.#components
    const startedAt = monotonicTime(clock)
    let countedAt = startedAt
    this.#tasks.repeat('watching the jobs', monitorPingInterval, async (options) => {
      const [now, servers] = [monotonicTime(clock), this.#servers()]
      // Only running time counts. While this server was off, it could not have learned of a success.
      const excused = new Set(servers.filter((member) => isExcused(member)).map(({ id }) => id.toString()))
      this.#remote.pass(Math.max(0, Math.min(now - countedAt, longestGap * monitorPingInterval)), excused)
      countedAt = now
      if (now - startedAt >= startupTime) this.#remote.retain(new Set(servers.map(({ id }) => id.toString())))
      await this.#exchange.round(servers, options)
    })
  }

  async stop (): Promise<void> {
    await this.#tasks.stop()
    this.#remote.save()
  }

  /** Returns the reason to withhold the heartbeat, if one of this server's jobs is overdue. */
  readonly whyNotSafe = (): string | undefined => {
    const job = this.#components.jobs.list().find(isOverdue)
    return job && `a ${job.kind} job of this machine is overdue`
  }

  /** Lists the jobs of this server, and then those of the others. */
  list (): readonly JobView[] {
    const { self, options, jobs } = this.#components
    return [
      ...jobs.list().map((job) => ({
        ...viewOf(self, options.peername, job, isOverdue(job)),
        local: {
          id: job.id,
          target: job.target,
          at: job.at,
          running: job.isRunning,
          error: job.lastError,
          failed_at: job.failedAt,
          next_try: job.nextTry,
          left_out: job.leftOut?.map(({ path }) => path)
        }
      })),
      ...this.#servers().flatMap(({ id, name }) =>
        this.#remote.of(id.toString()).map((report) => viewOf(id, name, report, isSilent(report)))
      )
    ]
  }

  /** Handles `Jobs.Exchange`. */
  respond (caller: PeerId, records: unknown): readonly JobReport[] {
    if (this.#servers().some(({ id }) => id.equals(caller))) return this.#exchange.respond(caller, records)
    throw new CodedError('this server does not watch the jobs of the caller', { errorCode: 'forbidden' })
  }

  /** Lists the other trusted servers. A follower watches only itself. */
  #servers (): readonly Member[] {
    const { self, options, members, consensus: { trust } } = this.#components
    if (options.followerMode) return []
    return members().filter(({ id, kind }) => kind === 'server' && !id.equals(self) && trust.isTrusted(id))
  }

  #overdueText (): string | undefined {
    const { self, options, jobs } = this.#components
    return overdueText(machineName(self, options.peername), jobs.list())
  }

  #silentTexts (): ReadonlyMap<string, string> {
    return new Map(
      this.#servers().flatMap(({ id, name }) => {
        const text = silentText(machineName(id, name), this.#remote.of(id.toString()))
        return text === undefined ? [] : [[id.toString(), text]]
      })
    )
  }
}

/** Returns the RPC method of a watch. `running` returns undefined while the server starts or stops. */
export const jobHandlers = (running: () => JobWatch | undefined): RpcHandlers => ({
  'Jobs.Exchange': async (records, { caller }) => {
    const watch = running()
    if (watch === undefined) throw new CodedError('the server is starting or stopping', { errorCode: 'stopping' })
    return watch.respond(caller, records)
  }
})
