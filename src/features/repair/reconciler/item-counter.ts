/**
 * Counts items as `pinswarm ls` lists them: all versions of a published name are one item, and so are all parts of
 * sharded content. It remembers one entry for each name, and nothing about other healthy pins.
 */
import { currentFirst } from '../../../content/versions/history.ts'
import type { NameVersion } from '../../../content/versions/names.ts'
import { versionOf } from '../../../content/versions/record.ts'
import type { PinJson } from '../../../model/pin/pin-json.ts'
import { belongsToName } from '../../../model/pin/versions.ts'
import { assess, type Assessment, assessName, assessShards, isSingleHost, isWaiting, isWorse } from './assessment.ts'
import type { AssessedPart } from './cluster-view.ts'
import type { ItemCounts } from './report.ts'

/** A condition that applies to an item if it applies to any of its pins. */
export type Mark = 'overdue' | 'blocked' | 'unverified'

interface Name {
  readonly version: NameVersion
  readonly current: Assessment
  readonly worst: Assessment
  readonly marks: readonly Mark[]
}

/** Stands for the assessment of a pin that is known to be safe, so that a scan need not compute it. */
export const healthy = assess(1, [''], () => undefined)

const union = (lists: ReadonlyArray<readonly Mark[] | undefined>): readonly Mark[] => [
  ...new Set(lists.flatMap((marks) => marks ?? []))
]

export class ItemCounter {
  readonly #states = { unavailable: 0, at_risk: 0, unknown: 0, pending: 0, safe: 0 }
  readonly #counts = { total: 0, withoutCopy: 0, singleHost: 0, overdue: 0, blocked: 0, unverified: 0 }
  #withoutSteadyHolder = 0
  #waiting = 0
  #unreached = 0
  readonly #names = new Map<string, Name>()
  /** The marks of the shards that have any, by CID. */
  readonly #shards = new Map<string | undefined, readonly Mark[]>()

  add (pin: PinJson, assessment: Assessment, marks: readonly Mark[]): void {
    if (pin.type !== 'pin') {
      if (marks.length > 0) this.#shards.set(pin.cid, marks)
      return
    }
    const version = belongsToName(pin) && pin.max_depth < 0 ? versionOf(pin) : undefined
    if (version === undefined) return this.#count(assessment, marks)
    const known = this.#names.get(pin.name)
    this.#names.set(pin.name, {
      ...known === undefined || currentFirst(version, known.version) < 0 ? { version, current: assessment } : known,
      worst: known === undefined || isWorse(assessment, known.worst) ? assessment : known.worst,
      marks: union([known?.marks, marks])
    })
  }

  /** Counts sharded content. `add` must have received its parts. Returns the assessment of the whole. */
  addSharded (parts: readonly AssessedPart[], marks: readonly Mark[]): Assessment {
    const assessment = assessShards(parts.map((part) => part.assessment))
    this.#count(assessment, union([marks, ...parts.map(({ cid }) => this.#shards.get(cid))]))
    return assessment
  }

  /** `knowsSteadiness` is false on a peer that keeps no availability record. */
  end (knowsSteadiness: boolean): ItemCounts {
    for (const { current, worst, marks } of this.#names.values()) {
      this.#count(assessName(current, [worst]), marks, current)
    }
    return {
      ...this.#counts,
      states: this.#states,
      ...this.#waiting > 0 && { waiting: this.#waiting },
      ...this.#unreached > 0 && { unreached: this.#unreached },
      ...knowsSteadiness && { withoutSteadyHolder: this.#withoutSteadyHolder }
    }
  }

  #count (assessment: Assessment, marks: readonly Mark[], current = assessment): void {
    this.#counts.total++
    this.#states[assessment.state]++
    if (current.copies === 0 && current.holders.length > 0) this.#counts.withoutCopy++
    if (current.copies === 0 && current.excuse === 'unreached') this.#unreached++
    if (isWaiting(assessment)) this.#waiting++
    if (isSingleHost(assessment)) this.#counts.singleHost++
    if (assessment.lacksSteadyHolder) this.#withoutSteadyHolder++
    for (const mark of marks) this.#counts[mark]++
  }
}
