/** Presents all versions of a published name as one file in the inventory. */
import { stateOfPins } from '../../../content/versions/reader.ts'
import { type Assessment, assessName, isWorse } from '../reconciler/assessment.ts'
import type { AssessedPin } from '../reconciler/scanner.ts'
import type { InventoryFile } from './report.ts'

export interface ListedPin extends AssessedPin, Pick<InventoryFile, 'named'> {
  /** The assessment of the whole name, which replaces that of its current version in the inventory. */
  readonly combined?: Assessment | undefined
  /** The size that the record of a version declares. */
  readonly recordedSize?: number | undefined
  /** True for a version that is not the current one. */
  readonly isPart?: boolean | undefined
}

/**
 * Takes pins that have the same pin name, and marks the current version as the file and the other versions as its
 * parts. Pins without a valid version record stay ordinary files.
 */
export function asOneFile (pins: readonly AssessedPin[]): readonly ListedPin[] {
  const state = stateOfPins(pins.map(({ pin }) => pin))
  if (typeof state !== 'object') return pins
  const { name, current: { cid, content, size }, conflicts } = state
  const versions = new Set(state.versions.map((version) => version.cid))
  return pins.map((each) => {
    if (each.pin.cid !== cid) return { ...each, isPart: versions.has(each.pin.cid) }
    const worse = pins.filter(({ pin, assessment }) => versions.has(pin.cid) && isWorse(assessment, each.assessment))
    const degraded = worse.filter(({ assessment }) => assessment.state !== each.assessment.state).length
    return {
      ...each,
      combined: assessName(each.assessment, worse.map(({ assessment }) => assessment)),
      recordedSize: size,
      named: { name, content, versions: versions.size, conflicts: conflicts.length, degraded }
    }
  })
}
