/** Holds the size and the assessment of every pin, and remembers in which version of the table each last changed. */
import type { AbortOptions } from '../../component.ts'
import { type PinJson, timeOfPinJson } from '../../pin/pin-json.ts'
import { type Assessment, assessShards } from '../assessment.ts'
import type { FileSizes, Measurement, Unmeasured } from '../file-sizes.ts'
import { isLiveRoot, needsReplicas, propagationTime } from '../scanner.ts'
import type { Timing } from '../timing.ts'
import { CopySurvey, type SurveyHost } from './copy-survey.ts'
import type { InventoryFile } from './report.ts'
import { type AssessedFile, type Totals, totalsOf } from './totals.ts'

interface Entry extends Pick<AssessedFile, 'stored'> {
  kind: InventoryFile['kind']
  size: InventoryFile['size']
  assessment: Assessment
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
    const unmeasured: Unmeasured[] = []
    const isNew = (pin: PinJson, peer: string): boolean => {
      if (!this.#isFilled) return (timeOfPinJson(pin) ?? 0) > now - propagationTime
      return this.#entries.get(pin.cid)?.assessment.holders.includes(peer) !== true
    }
    this.#scans++
    await this.survey.begin(options)
    for await (const chunk of this.#host.pins(options)) {
      const pins = chunk.filter((pin) => needsReplicas(pin, now))
      sharded.push(...chunk.filter((pin) => isLiveRoot(pin, now)))
      await this.survey.confirm(pins, isNew, options)
      unmeasured.push(...await this.#update(pins, (pin) => this.survey.view.assess(pin), options))
    }
    this.survey.end()
    for (const pin of sharded) {
      const assessment = assessShards((await this.survey.view.assessParts(pin, options)).map((part) => part.assessment))
      unmeasured.push(...await this.#update([pin], () => assessment, options))
    }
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
    await this.#sizes.measure(pins, (cid, measurement) => {
      const entry = this.#entries.get(cid)
      if (entry !== undefined) Object.assign(entry, measurement, { version: ++this.#version })
    }, options)
    if (!this.#hasRemovals) return
    this.#hasRemovals = false
    await this.#sizes.prune((cid) => this.#entries.has(cid), options)
  }

  totals (): Totals {
    return totalsOf(this.#entries.values())
  }

  *changedSince (since: number): Generator<InventoryFile> {
    for (const [cid, { kind, size, version, assessment: { state, copies, minimum, missing } }] of this.#entries) {
      if (version > since) yield { cid, kind, size, state, copies, minimum, missing }
    }
  }

  async #update (
    pins: readonly PinJson[],
    assess: (pin: PinJson) => Assessment,
    options: AbortOptions
  ): Promise<readonly Unmeasured[]> {
    const { self } = this.#host
    const added = pins.filter(({ cid }) => !this.#entries.has(cid)).map(({ cid }) => cid)
    const stored = new Map((await this.#sizes.stored(added, options)).map((size, at) => [added[at], size]))
    const unmeasured: Unmeasured[] = []
    for (const pin of pins) {
      const assessment = assess(pin)
      const known = this.#entries.get(pin.cid)
      const { kind, size } = fixedMeasurement(pin) ?? known ?? stored.get(pin.cid) ?? { kind: null, size: null }
      const version = known?.assessment.key === assessment.key ? known.version : ++this.#version
      this.#entries.set(pin.cid, { kind, size, stored: storedBytes(pin), assessment, version, scan: this.#scans })
      if (kind !== null) continue
      // This peer comes first, because reading its own block needs no request.
      const sources = assessment.holders.filter((peer) => assessment.missing[peer] === undefined)
        .sort((one, other) => Number(other === self) - Number(one === self))
      if (sources.length > 0) unmeasured.push({ cid: pin.cid, sources })
    }
    return unmeasured
  }
}

const storedBytes = ({ type, shard_size: size }: PinJson): number | undefined =>
  type === 'shard-pin' ? size : type === 'meta-pin' ? 0 : undefined

/** Returns the measurement of a pin whose root block would declare more than the pin holds. */
function fixedMeasurement ({ type, max_depth: depth }: PinJson): Measurement | undefined {
  if (type === 'shard-pin' || type === 'clusterdag-pin') return { kind: 'part', size: null }
  return type === 'pin' && depth === 0 ? { kind: 'data', size: null } : undefined
}
