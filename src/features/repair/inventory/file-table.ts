/** Holds the size and the assessment of every pin, and remembers in which version of the table each last changed. */
import type { AbortOptions } from '../../../base/component.ts'
import { type PinJson, timeOfPinJson } from '../../../model/pin/pin-json.ts'
import { belongsToName } from '../../../model/pin/versions.ts'
import { type Assessment, doubted, isSingleHost, isWaiting } from '../reconciler/assessment.ts'
import type { ClusterView } from '../reconciler/cluster-view.ts'
import type { FileSizes, Measurement, Unmeasured } from '../reconciler/file-sizes.ts'
import type { ReportHost } from '../reconciler/host.ts'
import { type AssessedPin, propagationTime } from '../reconciler/scanner.ts'
import type { SurveyTable } from '../reconciler/survey.ts'
import { asOneFile, type ListedPin } from './named-files.ts'
import type { Inventory, InventoryFile } from './report.ts'
import { type AssessedFile, type PeerFacts, type Totals, totalsOf } from './totals.ts'

interface Entry extends Pick<AssessedFile, 'stored' | 'time'> {
  kind: InventoryFile['kind']
  size: InventoryFile['size']
  assessment: Assessment
  /** The holders of this pin that are no longer new. A new holder stays new until it is online. */
  holders: readonly string[]
  named: InventoryFile['named']
  version: number
  /** The number of the last scan that found the pin. */
  scan: number
}

type TableHost = Pick<ReportHost, 'self' | 'clock'>

/** The number of names with conflicts that an inventory lists. */
const maxConflicted = 10

export class FileTable implements SurveyTable {
  /** True if the local peer lacked changes of the pinset during the last scan. */
  wasLagging = false
  readonly #host: TableHost
  readonly #sizes: FileSizes
  readonly #entries = new Map<string, Entry>()
  /** Gives the pins that share an assessment the same doubted one. */
  readonly #doubts = new WeakMap<Assessment, Assessment>()
  #view: ClusterView | undefined
  /** The versions of names that the running scan has found. */
  #versions: AssessedPin[] = []
  #unmeasured: Unmeasured[] = []
  #conflicted: readonly string[] = []
  #version: number
  #scans = 0
  /** The number of the last scan that has ended, and of the last one whose pins were measured. */
  #ended = 0
  #measured = 0
  #startedAt = 0
  #hasRemovals = true

  constructor (host: TableHost, sizes: FileSizes) {
    this.#host = host
    this.#sizes = sizes
    // Starting from the time keeps versions increasing when the table is rebuilt or the peer restarts.
    this.#version = host.clock.now() * 1000
  }

  get version (): number {
    return this.#version
  }

  /** False if the last scan found pins of unknown size, which the next one must list again. */
  get isSettled (): boolean {
    return this.#unmeasured.length === 0
  }

  /** True if a scan has ended since the last call of `measure`. */
  get needsMeasuring (): boolean {
    return this.#measured < this.#ended
  }

  /** The names in which the last scan found conflicts. */
  get conflicted (): Inventory['conflicted'] {
    const names = this.#conflicted
    return names.length === 0 ? undefined : { count: names.length, names: names.slice(0, maxConflicted) }
  }

  begin (view: ClusterView): void {
    this.#view = view
    this.#scans++
    this.#startedAt = this.#host.clock.now()
    this.#versions = []
    this.#unmeasured = []
    this.wasLagging ||= view.isLagging
  }

  isNew (pin: PinJson, peer: string): boolean {
    if (this.#ended === 0) return (timeOfPinJson(pin) ?? 0) > this.#startedAt - propagationTime
    return this.#entries.get(pin.cid)?.holders.includes(peer) !== true
  }

  async add (given: readonly AssessedPin[], options: AbortOptions): Promise<void> {
    const pins = this.#view?.isLagging === true ? given.map((each) => this.#doubted(each)) : given
    for (const each of pins) if (mayBeVersion(each)) this.#versions.push(each)
    await this.#update(pins.filter((each) => !mayBeVersion(each)), options)
  }

  async end (options: AbortOptions): Promise<void> {
    const names = Map.groupBy(this.#versions.splice(0), ({ pin }) => pin.name)
    const listed = [...names.values()].flatMap(asOneFile)
    await this.#update(listed, options)
    this.#conflicted = listed.flatMap(({ named }) => named !== undefined && named.conflicts > 0 ? named.name : [])
      .sort()
    for (const [cid, { scan }] of this.#entries) {
      if (scan === this.#scans) continue
      this.#entries.delete(cid)
      this.#hasRemovals = true
    }
    this.#ended = this.#scans
    this.wasLagging = this.#view?.isLagging === true
  }

  /** Reads the sizes that the last scan did not know. */
  async measure (options: AbortOptions): Promise<void> {
    this.#measured = this.#ended
    const namesByContent = this.#namesByContent()
    await this.#sizes.measure([...this.#unmeasured], (measured, { kind, size }) => {
      for (const cid of [measured, ...namesByContent.get(measured) ?? []]) {
        const entry = this.#entries.get(cid)
        if (entry?.kind !== null || (entry.named?.content ?? cid) !== measured) continue
        Object.assign(entry, { kind, size: size ?? entry.size, version: ++this.#version })
      }
    }, options)
  }

  /** Deletes the stored sizes of removed pins. Only a table of the whole pinset may do so. */
  async prune (options: AbortOptions): Promise<void> {
    if (!this.#hasRemovals) return
    this.#hasRemovals = false
    const namesByContent = this.#namesByContent()
    await this.#sizes.prune((cid) => this.#entries.has(cid) || namesByContent.has(cid), options)
  }

  totals (facts: PeerFacts): Totals {
    return totalsOf(this.#entries.values(), facts)
  }

  *changedSince (since: number): Generator<InventoryFile> {
    for (const [cid, { kind, size, named, version, assessment }] of this.#entries) {
      if (version <= since) continue
      const { state, copies, minimum, missing } = assessment
      const singleHost = isSingleHost(assessment) && { single_host: true }
      const waiting = isWaiting(assessment) && { waiting: true }
      yield { cid, kind, size, state, copies, minimum, missing, ...singleHost, ...waiting, ...named && { named } }
    }
  }

  #namesByContent (): ReadonlyMap<string | undefined, readonly string[]> {
    const names = [...this.#entries.keys()].filter((cid) => this.#entries.get(cid)?.named !== undefined)
    return Map.groupBy(names, (cid) => this.#entries.get(cid)?.named?.content)
  }

  /** A peer that lags calls no pin safe, because a change that it lacks may have raised the minimum. */
  #doubted ({ pin, assessment }: AssessedPin): AssessedPin {
    if (assessment.state !== 'safe') return { pin, assessment }
    const unknown = this.#doubts.get(assessment) ?? doubted(assessment)
    this.#doubts.set(assessment, unknown)
    return { pin, assessment: unknown }
  }

  #knownHolders ({ pin, assessment: { holders } }: AssessedPin): readonly string[] {
    const isAwaited = (peer: string): boolean => this.#view?.isUp(peer) !== true && this.isNew(pin, peer)
    return holders.some(isAwaited) ? holders.filter((peer) => !isAwaited(peer)) : holders
  }

  /** Returns the entry of a pin, unless the pin has since become or ceased to be the current version of a name. */
  #known ({ pin, named, isPart }: ListedPin): Entry | undefined {
    const entry = this.#entries.get(pin.cid)
    const wasPart = entry?.kind === 'part' && pin.type === 'pin'
    return entry?.named?.content === named?.content && wasPart === (isPart === true) ? entry : undefined
  }

  async #update (pins: readonly ListedPin[], options: AbortOptions): Promise<void> {
    const { self } = this.#host
    const added = pins.filter((each) => this.#known(each) === undefined).map(contentOf)
    const stored = new Map((await this.#sizes.stored(added, options)).map((size, at) => [added[at], size]))
    for (const each of pins) {
      const { pin, assessment, combined = assessment, named, recordedSize = null } = each
      const known = this.#known(each)
      const { kind, size } = fixedMeasurement(each) ?? known ?? stored.get(contentOf(each))
        ?? { kind: null, size: null }
      const isSame = known?.assessment.key === combined.key && JSON.stringify(known.named) === JSON.stringify(named)
      this.#entries.set(pin.cid, {
        kind,
        size: size ?? recordedSize,
        stored: storedBytes(pin),
        assessment: combined,
        time: timeOfPinJson(pin),
        holders: this.#knownHolders(each),
        named,
        version: isSame ? known.version : ++this.#version,
        scan: this.#scans
      })
      if (kind !== null) continue
      // This peer comes first, because reading its own block needs no request.
      const sources = assessment.holders.filter((peer) => assessment.missing[peer] === undefined)
        .sort((one, other) => Number(other === self) - Number(one === self))
      if (sources.length > 0) this.#unmeasured.push({ cid: contentOf(each), sources })
    }
  }
}

const mayBeVersion = ({ pin }: ListedPin): boolean => belongsToName(pin)
const contentOf = ({ pin, named }: ListedPin): string => named?.content ?? pin.cid

const storedBytes = ({ type, shard_size: size }: PinJson): number | undefined =>
  type === 'shard-pin' ? size : type === 'meta-pin' ? 0 : undefined

/** Returns the measurement of a pin whose root block would declare more than the pin holds. */
function fixedMeasurement ({ pin: { type, max_depth: depth }, isPart }: ListedPin): Measurement | undefined {
  if (isPart === true || type === 'shard-pin' || type === 'clusterdag-pin') return { kind: 'part', size: null }
  return type === 'pin' && depth === 0 ? { kind: 'data', size: null } : undefined
}
