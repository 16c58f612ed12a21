/** Holds the size and the assessment of every pin, and remembers in which version of the table each last changed. */
import type { AbortOptions } from '../../../base/component.ts'
import type { Timing } from '../../../cluster/holders/timing.ts'
import { type PinJson, timeOfPinJson } from '../../../model/pin/pin-json.ts'
import { belongsToName } from '../../../model/pin/versions.ts'
import { type Assessment, assessShards } from '../reconciler/assessment.ts'
import type { FileSizes, Measurement, Unmeasured } from '../reconciler/file-sizes.ts'
import { isLiveRoot, needsReplicas, propagationTime } from '../reconciler/scanner.ts'
import { CopySurvey, type SurveyHost } from './copy-survey.ts'
import { asOneFile, type AssessedPin } from './named-files.ts'
import type { InventoryFile } from './report.ts'
import { type AssessedFile, type HostOf, type Totals, totalsOf } from './totals.ts'

interface Entry extends Pick<AssessedFile, 'stored'> {
  kind: InventoryFile['kind']
  size: InventoryFile['size']
  assessment: Assessment
  /**
   * The holders of this pin only. If the pin is a version of a published name, `assessment.holders` can also include
   * the holders of the other versions.
   */
  holders: readonly string[]
  named: InventoryFile['named']
  version: number
  /** The number of the last scan that found the pin. */
  scan: number
}

export class FileTable {
  readonly survey: CopySurvey
  readonly #host: SurveyHost
  readonly #sizes: FileSizes
  readonly #entries = new Map<string, Entry>()
  #version: number
  #scans = 0
  #isFilled = false
  #hasRemovals = true

  constructor (host: SurveyHost, sizes: FileSizes, timing: Timing) {
    this.#host = host
    this.#sizes = sizes
    this.survey = new CopySurvey(host, timing)
    // Starting from the time keeps versions increasing when the table is rebuilt or the peer restarts.
    this.#version = host.clock.now() * 1000
  }

  get version (): number {
    return this.#version
  }

  /** Updates all entries, and returns the pins whose size is still unknown. */
  async scan (options: AbortOptions): Promise<readonly Unmeasured[]> {
    const now = this.#host.clock.now()
    const sharded: PinJson[] = []
    const versions: AssessedPin[] = []
    const unmeasured: Unmeasured[] = []
    const isNew = (pin: PinJson, peer: string): boolean => {
      if (!this.#isFilled) return (timeOfPinJson(pin) ?? 0) > now - propagationTime
      return this.#entries.get(pin.cid)?.holders.includes(peer) !== true
    }
    this.#scans++
    await this.survey.begin(options)
    for await (const chunk of this.#host.pins(options)) {
      const pins = chunk.filter((pin) => needsReplicas(pin, now))
      sharded.push(...chunk.filter((pin) => isLiveRoot(pin, now)))
      await this.survey.confirm(pins, isNew, options)
      const assessed = pins.map((pin) => ({ pin, assessment: this.survey.view.assess(pin) }))
      versions.push(...assessed.filter(mayBeVersion))
      unmeasured.push(...await this.#update(assessed.filter((each) => !mayBeVersion(each)), options))
    }
    this.survey.end()
    for (const pin of sharded) {
      const assessment = assessShards((await this.survey.view.assessParts(pin, options)).map((part) => part.assessment))
      unmeasured.push(...await this.#update([{ pin, assessment }], options))
    }
    const named = [...Map.groupBy(versions, ({ pin }) => pin.name).values()].flatMap(asOneFile)
    for (const each of await this.#update(named, options)) unmeasured.push(each)
    for (const [cid, { scan }] of this.#entries) {
      if (scan === this.#scans) continue
      this.#entries.delete(cid)
      this.#hasRemovals = true
    }
    this.#isFilled = true
    return unmeasured
  }

  /** Reads the sizes of these pins, and deletes the stored sizes of removed pins. */
  async measure (pins: readonly Unmeasured[], options: AbortOptions): Promise<void> {
    const names = [...this.#entries.keys()].filter((cid) => this.#entries.get(cid)?.named !== undefined)
    const namesByContent = Map.groupBy(names, (cid) => this.#entries.get(cid)?.named?.content)
    await this.#sizes.measure(pins, (measured, { kind, size }) => {
      for (const cid of [measured, ...namesByContent.get(measured) ?? []]) {
        const entry = this.#entries.get(cid)
        if (entry?.kind !== null || (entry.named?.content ?? cid) !== measured) continue
        Object.assign(entry, { kind, size: size ?? entry.size, version: ++this.#version })
      }
    }, options)
    if (!this.#hasRemovals) return
    this.#hasRemovals = false
    await this.#sizes.prune((cid) => this.#entries.has(cid) || namesByContent.has(cid), options)
  }

  totals (hostOf: HostOf): Totals {
    return totalsOf(this.#entries.values(), hostOf)
  }

  *changedSince (since: number): Generator<InventoryFile> {
    for (
      const [cid, { kind, size, named, version, assessment: { state, copies, minimum, missing } }] of this.#entries
    ) {
      if (version > since) yield { cid, kind, size, state, copies, minimum, missing, ...named && { named } }
    }
  }

  /** Returns the entry of a pin, unless the pin has since become or ceased to be the current version of a name. */
  #known ({ pin, named, isPart }: AssessedPin): Entry | undefined {
    const entry = this.#entries.get(pin.cid)
    const wasPart = entry?.kind === 'part' && pin.type === 'pin'
    return entry?.named?.content === named?.content && wasPart === (isPart === true) ? entry : undefined
  }

  async #update (pins: readonly AssessedPin[], options: AbortOptions): Promise<readonly Unmeasured[]> {
    const { self } = this.#host
    const added = pins.filter((each) => this.#known(each) === undefined).map(contentOf)
    const stored = new Map((await this.#sizes.stored(added, options)).map((size, at) => [added[at], size]))
    const unmeasured: Unmeasured[] = []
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
        holders: assessment.holders,
        named,
        version: isSame ? known.version : ++this.#version,
        scan: this.#scans
      })
      if (kind !== null) continue
      // This peer comes first, because reading its own block needs no request.
      const sources = assessment.holders.filter((peer) => assessment.missing[peer] === undefined)
        .sort((one, other) => Number(other === self) - Number(one === self))
      if (sources.length > 0) unmeasured.push({ cid: contentOf(each), sources })
    }
    return unmeasured
  }
}

const mayBeVersion = ({ pin }: AssessedPin): boolean => belongsToName(pin)
const contentOf = ({ pin, named }: AssessedPin): string => named?.content ?? pin.cid

const storedBytes = ({ type, shard_size: size }: PinJson): number | undefined =>
  type === 'shard-pin' ? size : type === 'meta-pin' ? 0 : undefined

/** Returns the measurement of a pin whose root block would declare more than the pin holds. */
function fixedMeasurement ({ pin: { type, max_depth: depth }, isPart }: AssessedPin): Measurement | undefined {
  if (isPart === true || type === 'shard-pin' || type === 'clusterdag-pin') return { kind: 'part', size: null }
  return type === 'pin' && depth === 0 ? { kind: 'data', size: null } : undefined
}
