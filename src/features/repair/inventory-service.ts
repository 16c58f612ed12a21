/** Provides the inventory of a server. It is built on request, and dropped when nobody has asked for a while. */
import { CID } from 'multiformats/cid'
import { pauseFor, withAnySignal } from '../../base/async/signals.ts'
import { errorText } from '../../base/component.ts'
import { formatTime } from '../../base/encoding/go/json-time.ts'
import type { ReplicationComponents } from '../../cluster/assembly/replication-service.ts'
import { statusRequests } from '../../cluster/holders/status-requests.ts'
import { restAfter, type Timing } from '../../cluster/holders/timing.ts'
import type { RpcHandlers } from '../../network/rpc/rpc.ts'
import type { SurveyHost } from './inventory/copy-survey.ts'
import { FileTable } from './inventory/file-table.ts'
import type { Inventory, InventoryFile } from './inventory/report.ts'
import type { PeerHost } from './peer-host.ts'
import type { ReplicationCaveat } from './reconciler/report.ts'

export interface InventoryComponents extends ReplicationComponents {
  /**
   * Returns the reasons why a result may be wrong. `wasLagging` is true if this peer lacked changes of the pinset when
   * the result was computed.
   */
  readonly caveats: (wasLagging?: boolean) => readonly ReplicationCaveat[]
  readonly checkPinset: () => Promise<void>
}

interface Scan {
  /** Summarizes the pinset and the peers at the start of the scan. */
  readonly inputs: string
  readonly wasLagging: boolean
  readonly startedAt: number
  readonly endedAt: number
  /** The minimum pause between this scan and the next, in ms. */
  readonly rest: number
}

/** The age in ms at which a scan is repeated, even if all copies were in place and nothing has changed. */
const maxAge = 30_000
/** How long a request waits for a scan or for sizes, in ms, before it is served from what is known. */
const longestWait = 2_000
/** The time in ms without requests after which the table is dropped, because it takes memory for every pin. */
const idleTime = 300_000

export class InventoryService {
  readonly #components: InventoryComponents
  readonly #host: PeerHost
  readonly #timing: Timing
  readonly #signal: AbortSignal
  #table: FileTable | undefined
  #last: Scan | undefined
  #scanning: Promise<void> | undefined
  #measuring: Promise<void> | undefined
  #pruning: Promise<void> = Promise.resolve()
  #requestedAt = -Infinity
  #prunedAt = -Infinity

  /** Scans are shared between callers, so only `signal` aborts them. */
  constructor (components: InventoryComponents, host: PeerHost, timing: Timing, signal: AbortSignal) {
    this.#components = components
    this.#host = host
    this.#timing = timing
    this.#signal = signal
  }

  get handlers (): RpcHandlers {
    const files = (since: number): AsyncIterable<InventoryFile> => this.files(since)
    return {
      'Replication.Sizes': async (cids, { signal }) => await this.#host.sizes.describe(cids, { signal }),
      'Replication.Inventory': async () => JSON.stringify(await this.summary()),
      'Replication.Files': async function* (versions) {
        for await (const since of versions) {
          for await (const file of files(Number(since))) yield JSON.stringify(file)
          return
        }
      }
    }
  }

  async summary (): Promise<Inventory> {
    await this.#components.checkPinset()
    const table = await this.#current()
    const members = new Map(this.#components.members().map((member) => [member.id.toString(), member]))
    const { peers, ...totals } = table.totals((id) => {
      // The members follow the pings with a delay, during which a copy already counts.
      const member = members.get(id)
      return member && (this.#components.monitor.latestPing(member.id)?.host ?? member.host)
    })
    return {
      source: this.#host.self,
      version: table.version,
      scanned_at: formatTime(this.#last?.startedAt ?? 0),
      caveats: this.#components.caveats(this.#last?.wasLagging),
      ...totals,
      servers: [...members.values()].filter(({ kind }) => kind === 'server').length,
      measuring: this.#measuring !== undefined,
      peers: Array.from(peers, ([id, held]) => {
        const { name = '', lastSeen } = members.get(id) ?? {}
        const seen = lastSeen === undefined ? null : formatTime(lastSeen)
        return { id, peername: name, problem: table.survey.view.problemOf(id), last_seen: seen, ...held }
      })
    }
  }

  /** Lists the entries that have changed after a version of the summary. Scans only if there is no table. */
  async *files (since: number): AsyncGenerator<InventoryFile> {
    yield* ((this.#last && this.#table) ?? await this.#current()).changedSince(since)
  }

  /**
   * Drops the file table if it is no longer used, and deletes the stored sizes of removed pins. Must be called
   * periodically.
   */
  expire (): void {
    const isBusy = this.#scanning !== undefined || this.#measuring !== undefined
    if (!isBusy && this.#host.monotonic() - this.#requestedAt >= idleTime) this.#table = this.#last = undefined
    // Even while there is no file table, the reconciler keeps storing sizes. Delete those of removed pins here, because
    // nothing else would.
    const { sizes, monotonic } = this.#host
    if (this.#table !== undefined || !sizes.hasGrown || monotonic() - this.#prunedAt < this.#timing.day) return
    const { consensus: { log: { pinset } }, log } = this.#components
    this.#prunedAt = monotonic()
    this.#pruning = this.#pruning
      .then(async () => await sizes.prune(async (cid) => await pinset.has(CID.parse(cid)), { signal: this.#signal }))
      .catch((error: unknown) => log.debug('failed to delete the sizes of removed pins: %s', errorText(error)))
  }

  /** Resolves when no scan or measurement is running. */
  async idle (): Promise<void> {
    await Promise.allSettled([this.#scanning, this.#pruning])
    await this.#measuring
  }

  async #current (): Promise<FileTable> {
    const table = this.#table ??= new FileTable(this.#tableHost(), this.#host.sizes, this.#timing)
    const last = this.#last
    const now = this.#host.monotonic()
    // After a pause in the requests, the last scan is too old to stand in for a slow one.
    const isRecent = last !== undefined && now - this.#requestedAt < 2 * maxAge
    if (this.#scanning === undefined && this.#isDue(table)) {
      this.#scanning = this.#scan(table).finally(() => {
        this.#scanning = undefined
      })
    }
    const wasMeasuring = this.#measuring !== undefined
    await (isRecent ? this.#briefly(this.#scanning) : this.#scanning)
    if (!wasMeasuring) await this.#briefly(this.#measuring)
    this.#requestedAt = this.#host.monotonic()
    return table
  }

  #isDue (table: FileTable): boolean {
    if (this.#last === undefined) return true
    const age = this.#host.monotonic() - this.#last.endedAt
    return age >= this.#last.rest && (age >= maxAge || table.survey.isChanging || this.#last.inputs !== this.#inputs())
  }

  #inputs (): string {
    const servers = this.#host.presence().filter(({ light }) => !light)
    const { pinError } = this.#components.tracker.counts()
    return JSON.stringify([this.#host.pinsetVersion(), this.#components.caveats(), servers, pinError])
  }

  async #scan (table: FileTable): Promise<void> {
    const { clock, log } = this.#components
    const options = { signal: this.#signal }
    const [inputs, startedAt, started] = [this.#inputs(), clock.now(), this.#host.monotonic()]
    const unmeasured = await table.scan(options).catch((error: unknown) => {
      // Later requests must fail too, instead of being served from an old scan.
      this.#last = undefined
      throw error
    })
    const endedAt = this.#host.monotonic()
    const wasLagging = table.survey.view.isLagging
    this.#last = { inputs, wasLagging, startedAt, endedAt, rest: Math.min(maxAge, restAfter(endedAt - started)) }
    this.#measuring ??= table.measure(unmeasured, options).catch((error: unknown) => {
      log.debug('failed to read the sizes of pins: %s', errorText(error))
    }).finally(() => {
      this.#measuring = undefined
    })
  }

  async #briefly (work: Promise<void> | undefined): Promise<void> {
    if (work === undefined) return
    const ended = new AbortController()
    await withAnySignal([ended.signal, this.#signal], async (signal) => {
      await Promise.race([work, pauseFor(this.#components.clock, longestWait, signal)]).finally(() => ended.abort())
    })
  }

  #tableHost (): SurveyHost {
    const { self, clock, monotonic, pins, pinsetVersion, audit, isAccepted, isStarting, partsOf, presence } = this.#host
    const host = { self, clock, monotonic, pins, pinsetVersion, audit, isAccepted, isStarting, partsOf }
    return { ...host, ...statusRequests(this.#components), peers: presence }
  }
}
