/** Presents all versions of a published name as one file in the inventory. */
import { stateOfPins } from '../../../content/versions/reader.ts'
import type { PinJson } from '../../../model/pin/pin-json.ts'
import { type Assessment, assessShards, fileStates } from '../reconciler/assessment.ts'
import type { InventoryFile } from './report.ts'

export interface AssessedPin extends Pick<InventoryFile, 'named'> {
  readonly pin: PinJson
  readonly assessment: Assessment
  /** Replaces `assessment` in the inventory, if another version of the name is in a worse state. */
  readonly combined?: Assessment | undefined
  /** The size that the record of a version declares. */
  readonly recordedSize?: number | undefined
  /** True for a version that is not the current one. */
  readonly isPart?: boolean | undefined
}

const rank = ({ state }: Assessment): number => fileStates.indexOf(state)

/**
 * Combines the assessment of a published name's current version with `worse`, the assessments of the versions that are
 * in a worse state. The worst state wins, except that an unavailable version in `worse` only makes the name `at_risk`.
 * Returns undefined if `worse` is empty.
 */
function combine (current: Assessment, worse: readonly Assessment[]): Assessment | undefined {
  if (worse.length === 0) return undefined
  const worst = assessShards([current, ...worse])
  return worst.state === 'unavailable' ? { ...worst, state: 'at_risk' } : worst
}

/**
 * Takes pins that have the same pin name, and marks the current version as the file and the other versions as its
 * parts. Pins without a valid version record stay ordinary files.
 */
export function asOneFile (pins: readonly AssessedPin[]): readonly AssessedPin[] {
  const state = stateOfPins(pins.map(({ pin }) => pin))
  if (typeof state !== 'object') return pins
  const { name, current: { cid, content, size }, conflicts } = state
  const versions = new Set(state.versions.map((version) => version.cid))
  return pins.map((each) => {
    if (each.pin.cid !== cid) return { ...each, isPart: versions.has(each.pin.cid) }
    const worse = pins.filter(({ pin, assessment }) =>
      versions.has(pin.cid) && rank(assessment) < rank(each.assessment)
    )
    return {
      ...each,
      combined: combine(each.assessment, worse.map(({ assessment }) => assessment)),
      recordedSize: size,
      named: { name, content, versions: versions.size, conflicts: conflicts.length, degraded: worse.length }
    }
  })
}
