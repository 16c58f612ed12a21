/**
 * Checks this peer's copy of a pin on request, so that another peer can safely give up its own copy. Checks run one pin
 * at a time, as fast as the disk allows.
 */
import type { PeerId } from '@libp2p/interface'
import type { CID } from 'multiformats/cid'
import { pauseFor, withAnySignal } from '../../base/async/signals.ts'
import { TaskGroup } from '../../base/async/task-group.ts'
import { LruMap } from '../../base/collections/bounded-map.ts'
import { type AbortOptions, errorText, monotonicTime, type Startable } from '../../base/component.ts'
import type { PeerContext } from '../../cluster/components.ts'
import { reportDamage } from '../../cluster/ipfs/report-damage.ts'
import { checkDag, hashingReader } from '../../content/ipfs/dag/check-dag.ts'
import type { CopyReply, CopyRequest } from '../../network/rpc/methods.ts'

type Components = Pick<PeerContext, 'connector' | 'consensus' | 'tracker' | 'clock' | 'log'>
type Call = AbortOptions & { readonly caller: PeerId }

/**
 * The results of earlier checks of a pin, as monotonic times: when all its blocks were last found to exist
 * (`completeAt`), and when they last matched their hashes (`hashedAt`).
 */
interface Evidence {
  readonly completeAt: number
  readonly hashedAt: number
}

interface Job {
  readonly cid: CID
  hash: boolean
  isTrusted: boolean
  bytes: number
  /** Set if the pin was damaged, changed or removed while the job ran, or if the check failed. */
  isVoid: boolean
  readonly ended: AbortController
}

/** How long a request waits for its check, in ms. */
const longestWait = 5000
/** The maximum number of waiting checks. Untrusted peers can fill half of the queue. */
const maxQueued = 512
const maxRemembered = 10_000
/**
 * The minimum time in ms for which the result of a check is reused for requests from untrusted peers. It limits how
 * often they can make this peer read a pin.
 */
const untrustedAge = 3_600_000

export class CopyChecker implements Startable {
  readonly #components: Components
  readonly #evidence = new LruMap<string, Evidence>(maxRemembered)
  /** The pins whose blocks the tracker is fetching. */
  readonly #fetching = new LruMap<string, true>(maxRemembered)
  /** The pins that have failed, each with the monotonic time at which it succeeded afterwards, if it has. */
  readonly #failed = new LruMap<string, { recoveredAt?: number }>(maxRemembered)
  readonly #jobs = new Map<string, Job>()
  readonly #tasks = new TaskGroup()
  #current: { readonly job: Job, readonly startedAt: number } | undefined
  #unsubscribe: (() => void) | undefined

  constructor (components: Components) {
    this.#components = components
  }

  async start (): Promise<void> {
    const { connector, tracker, clock } = this.#components
    this.#unsubscribe = tracker.onChange(({ cid, status }, progress) => {
      const key = cid.toString()
      if (progress !== undefined) this.#fetching.set(key, true)
      // These two statuses do not invalidate earlier checks. A pin also passes through them when only its options
      // change, which affects no block.
      if (status === 'pinning' || status === 'pin_queued') return
      if (status !== 'pinned') this.#discard(key)
      else if (this.#fetching.has(key)) this.#record(key, connector.wasHashed(cid))
      this.#fetching.delete(key)
      if (status === 'pin_error') this.#failed.set(key, {})
      const failure = this.#failed.get(key)
      if (status === 'pinned' && failure !== undefined) failure.recoveredAt ??= monotonicTime(clock)
    })
  }

  async stop (): Promise<void> {
    this.#unsubscribe?.()
    await this.#tasks.stop()
  }

  /** Serves `PinTracker.Check`. */
  async check (request: CopyRequest, call: Call): Promise<CopyReply> {
    const reply = await this.#check(request, call)
    const { recoveredAt } = this.#failed.get(request.cid.toString()) ?? {}
    if (recoveredAt === undefined) return reply
    return { ...reply, recoveredAgo: Math.floor(monotonicTime(this.#components.clock) - recoveredAt) }
  }

  /** Starts a check unless an earlier result is recent enough, and waits for the check for a limited time. */
  async #check (request: CopyRequest, { caller, signal }: Call): Promise<CopyReply> {
    const { consensus: { trust }, clock } = this.#components
    const { cid, hash } = request
    const isTrusted = trust.isTrusted(caller)
    const since = monotonicTime(clock) - Math.max(request.maxAge, isTrusted ? 0 : untrustedAge)
    const known = await this.#stateOf(cid, hash, since, { signal })
    if (known !== undefined) return { state: known, bytes: 0 }
    const job = this.#enqueue(cid, hash, isTrusted)
    if (job === undefined) return { state: 'checking', bytes: 0 }
    // Checks run one at a time. Wait only until the one that is running now has run for `longestWait`: behind a slower
    // check, waiting would just delay the caller.
    const wait = (this.#current?.startedAt ?? 0) + longestWait - monotonicTime(clock)
    if (wait > 0) await withAnySignal([job.ended.signal, signal], async (ended) => await pauseFor(clock, wait, ended))
    const state = job.isVoid ? 'missing' : await this.#stateOf(cid, hash, since, { signal })
    return { state: state ?? 'checking', bytes: job.bytes }
  }

  /** Returns the known state of this peer's copy, or undefined if a check is needed. */
  async #stateOf (cid: CID, hash: boolean, since: number, options: AbortOptions): Promise<string | undefined> {
    const { connector, tracker } = this.#components
    await connector.checkStorage()
    if ((await tracker.status(cid, options)).status !== 'pinned') return 'missing'
    const { completeAt = -Infinity, hashedAt = -Infinity } = this.#evidence.get(cid.toString()) ?? {}
    return hashedAt >= since ? 'hashed' : !hash && completeAt >= since ? 'complete' : undefined
  }

  #enqueue (cid: CID, hash: boolean, isTrusted: boolean): Job | undefined {
    const key = cid.toString()
    const isFull = this.#jobs.size >= (isTrusted ? maxQueued : maxQueued / 2)
    if (this.#tasks.signal.aborted || (isFull && !this.#jobs.has(key))) return undefined
    const job = this.#jobs.get(key) ?? { cid, hash, isTrusted, bytes: 0, isVoid: false, ended: new AbortController() }
    job.hash ||= hash
    job.isTrusted ||= isTrusted
    this.#jobs.set(key, job)
    if (this.#current === undefined) void this.#tasks.track(this.#work())
    return job
  }

  /** Runs the queued checks, those of trusted peers first. Never rejects. */
  async #work (): Promise<void> {
    const { clock, log } = this.#components
    for (let jobs = [...this.#jobs.values()]; jobs[0] !== undefined; jobs = [...this.#jobs.values()]) {
      const job = jobs.find(({ isTrusted }) => isTrusted) ?? jobs[0]
      this.#current = { job, startedAt: monotonicTime(clock) }
      await this.#run(job).catch((error: unknown) => {
        job.isVoid = true
        if (!this.#tasks.signal.aborted) log.warn('failed to check the blocks of %s: %s', job.cid, errorText(error))
      })
      this.#jobs.delete(job.cid.toString())
      job.ended.abort()
    }
    this.#current = undefined
  }

  async #run (job: Job): Promise<void> {
    const { connector, consensus: { log: { pinset } }, log } = this.#components
    const { signal } = this.#tasks
    signal.throwIfAborted()
    const pin = await pinset.get(job.cid, { signal })
    if (pin === undefined) return
    const onBytes = (bytes: number): void => void (job.bytes += bytes)
    const isWhole = !job.hash && await connector.isWhole(pin, { signal, onBytes })
    const damage = isWhole
      ? undefined
      : await checkDag(pin, hashingReader(connector), { signal, onBlock: (_, { length }) => onBytes(length) })
    if (damage === undefined) return job.isVoid ? undefined : this.#record(job.cid.toString(), !isWhole)
    this.#discard(job.cid.toString())
    if (await reportDamage(this.#components, pin, damage.block, { signal })) {
      log.warn('a check found damage in pin %s: %s', pin.cid, errorText(damage.error))
    }
  }

  #record (key: string, isHashed: boolean): void {
    const now = monotonicTime(this.#components.clock)
    const hashedAt = isHashed ? now : this.#evidence.get(key)?.hashedAt ?? -Infinity
    this.#evidence.set(key, { completeAt: now, hashedAt })
  }

  #discard (key: string): void {
    this.#evidence.delete(key)
    if (this.#current?.job.cid.toString() === key) this.#current.job.isVoid = true
  }
}
