/** Provides the inventory of a server. It is built on request, and dropped when nobody has asked for a while. */
import { CID } from 'multiformats/cid'
import { pauseFor, withAnySignal } from '../../base/async/signals.ts'
import { type AbortOptions, errorText } from '../../base/component.ts'
import { formatTime } from '../../base/encoding/go/json-time.ts'
import type { ReplicationComponents } from '../../cluster/assembly/replication-service.ts'
import { statusRequests } from '../../cluster/holders/status-requests.ts'
import type { Timing } from '../../cluster/holders/timing.ts'
import type { RpcHandlers } from '../../network/rpc/rpc.ts'
import { checkFiles } from './inventory/check-files.ts'
import { FileTable } from './inventory/file-table.ts'
import { forwardedInventory } from './inventory/forwarded.ts'
import type {
  AbsentPeer,
  FileCheck,
  FileCheckRequest,
  Inventory,
  InventoryFile,
  InventorySource
} from './inventory/report.ts'
import type { PeerHost } from './peer-host.ts'
import type { Absences } from './portable/absences.ts'
import type { ReplicationCaveat } from './reconciler/report.ts'
import { maxTableAge, type Survey } from './reconciler/survey.ts'

export interface InventoryComponents extends ReplicationComponents {
  readonly survey: Survey
  readonly absences: Pick<Absences, 'of'>
  /**
   * Returns the reasons why a result may be wrong. `wasLagging` is true if this peer lacked changes of the pinset when
   * the result was computed.
   */
  readonly caveats: (wasLagging?: boolean) => readonly ReplicationCaveat[]
  readonly checkPinset: () => Promise<void>
}

/** How long a request waits for a scan or for sizes, in ms, before it is served from what is known. */
const longestWait = 2_000
/** The time in ms without requests after which the table is dropped, because it takes memory for every pin. */
const idleTime = 300_000

export class InventoryService {
  readonly #components: InventoryComponents
  readonly #host: PeerHost
  readonly #timing: Timing
  readonly #signal: AbortSignal
  readonly #ofHub: InventorySource
  /** True if the last summary came from a hub, to which its version then refers. */
  #isForwarded = false
  #table: FileTable | undefined
  /** The number of requests that wait for a scan, even if they have already been served from the previous one. */
  #waiting = 0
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
    this.#ofHub = forwardedInventory(components, components.members, () => new Error('no hub shares its inventory'))
  }

  get handlers (): RpcHandlers {
    const files = (since: number): AsyncIterable<InventoryFile> => this.#ownFiles(since)
    return {
      'Replication.Sizes': async (cids, { signal }) => await this.#host.sizes.describe(cids, { signal }),
      'Replication.Inventory': async () => JSON.stringify(await this.#ownSummary()),
      'Replication.Check': async (cids, { signal }) =>
        JSON.stringify(await this.check({ cids, sizes: true }, { signal })),
      'Replication.Files': async function* (versions) {
        for await (const since of versions) {
          for await (const file of files(Number(since))) yield JSON.stringify(file)
          return
        }
      }
    }
  }

  async summary (options: AbortOptions = {}): Promise<Inventory> {
    const ofHub = this.#components.scale.pollsMembers
      ? undefined
      : await this.#ofHub.summary(options).catch(() => undefined)
    this.#isForwarded = ofHub !== undefined
    return ofHub ?? await this.#ownSummary()
  }

  async #ownSummary (): Promise<Inventory> {
    const { survey, checkPinset, caveats, membership, options, scale } = this.#components
    await checkPinset()
    const table = await this.#current()
    const members = new Map(this.#components.members().map((member) => [member.id.toString(), member]))
    const { peers, withoutSteadyHolder, ...totals } = table.totals({
      goneSince: membership.goneSince(),
      withSpace: () =>
        this.#host.peers().filter(({ id, allocatable, free }) => survey.view.isUp(id) && allocatable && free > 0)
          .map(({ id }) => id)
    })
    // In a large cluster, a member that gets no inventory from a hub does not ask the holders at all.
    const isRefused = !scale.pollsMembers || [...survey.view.statuses.failures.values()].includes('refused')
    const absent = this.#absent()
    return {
      source: this.#host.self,
      version: table.version,
      scanned_at: formatTime(survey.filledAt ?? 0),
      caveats: caveats(table.wasLagging),
      ...options.followerMode && isRefused && { untrusted: true },
      ...totals,
      ...this.#host.steadinessOf && { without_steady_holder: withoutSteadyHolder },
      ...absent.length > 0 && { absent },
      ...table.conflicted && { conflicted: table.conflicted },
      servers: [...members.values()].filter(({ kind }) => kind === 'server').length,
      measuring: this.#measuring !== undefined,
      peers: Array.from(peers, ([id, held]) => {
        const { name = membership.removedName(id) ?? '', lastSeen } = members.get(id) ?? {}
        const steadiness = survey.view.steadinessOf(id)
        return {
          id,
          peername: name,
          problem: survey.view.problemOf(id),
          ...survey.view.peers.get(id)?.storageFailed === true && { storage_failed: true },
          ...membership.removedName(id) !== undefined && { removed: true },
          ...steadiness !== 'steady' && { steadiness },
          last_seen: lastSeen === undefined ? null : formatTime(lastSeen),
          ...held
        }
      })
    }
  }

  #absent (): readonly AbsentPeer[] {
    const { members, absences, survey: { view } } = this.#components
    return members().flatMap((member) => {
      const [id, { name, state, lastSeen }, absence] = [member.id.toString(), member, absences.of(member)]
      // A laptop whose lid has just closed stops responding before its ping expires.
      const isGone = state !== 'present' || view.statuses.failures.get(id) === 'silent'
      if (absence === undefined || !isGone) return []
      const seen = lastSeen === undefined ? null : formatTime(lastSeen)
      return { id, peername: name, last_seen: seen, excuse: absence.excuse, until: formatTime(absence.until) }
    })
  }

  /** Lists the entries that have changed after a version of the summary. Scans only if there is no table. */
  files (since: number, options: AbortOptions = {}): AsyncIterable<InventoryFile> {
    return this.#isForwarded ? this.#ofHub.files(since, options) : this.#ownFiles(since)
  }

  async *#ownFiles (since: number): AsyncGenerator<InventoryFile> {
    const table = this.#components.survey.filledAt === undefined ? undefined : this.#table
    yield* (table ?? await this.#current()).changedSince(since)
  }

  /** Returns the current entries of a few files. Its cost does not depend on the size of the pinset. */
  async check ({ cids, sizes, settle }: FileCheckRequest, { signal }: AbortOptions = {}): Promise<FileCheck> {
    const { consensus: { log }, options, checkPinset, caveats, members } = this.#components
    if (settle === true) await log.settled()
    await checkPinset()
    const { table, awaitsHolder, isRefused, isMostlyRefused } = await checkFiles(
      {
        host: this.#host.survey,
        pinset: log.pinset,
        requests: statusRequests(this.#components),
        sizes: this.#host.sizes,
        timing: this.#timing
      },
      cids,
      { signal }
    )
    if (sizes === true && !table.isSettled) await this.#briefly(this.#measure(table))
    const wanted = new Set(cids.map((cid) => CID.parse(cid).toString()))
    const files = [...table.changedSince(0)].filter(({ cid }) => wanted.has(cid))
    const lacking = new Set(files.flatMap(({ missing }) => Object.keys(missing)))
    const names = lacking.size === 0 ? [] : members().map(({ id, name }) => [id.toString(), name] as const)
    return {
      // The wait for a holder may have ended since the assessment, or have begun long after the start.
      caveats: [...new Set([...awaitsHolder ? ['starting' as const] : [], ...caveats(table.wasLagging)])],
      files,
      peernames: Object.fromEntries(names.filter(([id]) => lacking.has(id))),
      ...isRefused && (options.followerMode || isMostlyRefused) && { untrusted: true }
    }
  }

  /**
   * Drops the file table if it is no longer used, and deletes the stored sizes of removed pins. Must be called
   * periodically.
   */
  expire (): void {
    const isBusy = this.#waiting > 0 || this.#measuring !== undefined
    if (!isBusy && this.#host.monotonic() - this.#requestedAt >= idleTime) {
      this.#table = undefined
      this.#components.survey.dropTable()
    }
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
    await Promise.allSettled([this.#components.survey.idle(), this.#pruning])
    await this.#measuring
  }

  async #current (): Promise<FileTable> {
    const { survey } = this.#components
    const table = this.#table ??= new FileTable(this.#host, this.#host.sizes)
    // After a pause in the requests, the last scan is too old to stand in for a slow one.
    const isRecent = survey.filledAt !== undefined && this.#host.monotonic() - this.#requestedAt < 2 * maxTableAge
    const wasMeasuring = this.#measuring !== undefined
    const filling = this.#fill(table)
    await (isRecent ? this.#briefly(filling) : filling)
    if (!wasMeasuring) await this.#briefly(this.#measuring)
    this.#requestedAt = this.#host.monotonic()
    return table
  }

  async #fill (table: FileTable): Promise<void> {
    this.#waiting++
    await this.#components.survey.fill(table).finally(() => this.#waiting--)
    if (!table.needsMeasuring || this.#measuring !== undefined) return
    this.#measuring = this.#measure(table, true).finally(() => {
      this.#measuring = undefined
    })
  }

  /** Never rejects. `isComplete` is true for the table of the whole pinset. */
  async #measure (table: FileTable, isComplete = false): Promise<void> {
    const options = { signal: this.#signal }
    try {
      await table.measure(options)
      if (isComplete) await table.prune(options)
    } catch (error) {
      this.#components.log.debug('failed to read the sizes of pins: %s', errorText(error))
    }
  }

  async #briefly (work: Promise<void> | undefined): Promise<void> {
    if (work === undefined) return
    const ended = new AbortController()
    await withAnySignal([ended.signal, this.#signal], async (signal) => {
      await Promise.race([work, pauseFor(this.#components.clock, longestWait, signal)]).finally(() => ended.abort())
    })
  }
}
