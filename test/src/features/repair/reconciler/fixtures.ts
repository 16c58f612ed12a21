import { defaultSettings } from '../../../../../src/content/versions/history.ts'
import type { VersionRecord } from '../../../../../src/content/versions/names.ts'
import { encodeRecord, versionBlocks } from '../../../../../src/content/versions/record.ts'
import { recordKey, versionPrefix } from '../../../../../src/content/versions/syntax.ts'
import type { PinJson } from '../../../../../src/model/pin/pin-json.ts'

export const pinJson = (cid: string, min: number, max: number, allocations: readonly string[]): PinJson => ({
  replication_factor_min: min,
  replication_factor_max: max,
  name: '',
  mode: 'recursive',
  shard_size: 0,
  user_allocations: null,
  expire_at: '0001-01-01T00:00:00Z',
  metadata: null,
  pin_update: null,
  origins: [],
  cid,
  type: 'pin',
  allocations,
  max_depth: -1,
  reference: null,
  timestamp: '2030-01-01T00:00:00Z'
})

/** Returns the pin of a version of the name `docs`. */
export function versionJson (fields: Partial<VersionRecord>, allocations: readonly string[]): PinJson {
  const defaults = { name: 'docs', content: 'bafkqaaa', size: 0, author: 'a', number: 1, seen: {}, request: '' }
  const record = { ...defaultSettings, ...defaults, ...fields }
  const text = encodeRecord(record)
  const cid = versionBlocks(text, record).root.cid.toString()
  return {
    ...pinJson(cid, allocations.length, allocations.length, allocations),
    name: versionPrefix + record.name,
    metadata: { [recordKey]: text }
  }
}
