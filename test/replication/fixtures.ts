import type { PinJson } from '../../src/pin/pin-json.ts'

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
