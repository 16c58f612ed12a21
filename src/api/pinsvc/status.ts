/** Builds the PinStatus objects of the Pinning Service API. */
import type { Json, JsonObject } from '../../base/encoding/go/json.ts'
import { asList, asObject, asText } from '../../base/encoding/go/json.ts'
import type { StatusFilter } from '../../model/pin/status.ts'
import { parseStatusFilter } from '../../model/pin/status.ts'
import { entriesOf } from '../json/ids.ts'
import { metadataOf, metadataToJson } from '../json/status.ts'
import { createdOf } from './created.ts'

/**
 * Maps each Pinning Service API status to the pin tracker statuses that it covers. Earlier entries take precedence if
 * peers report different statuses, so a failure on one peer makes the whole pin `failed`. `unexpectedly_unpinned`
 * counts as `queued`, because the content will be pinned again.
 */
const trackerStatuses = {
  failed: 'error',
  queued: 'pin_queued,unexpectedly_unpinned',
  pinning: 'pinning',
  pinned: 'pinned'
} as const
export type Status = keyof typeof trackerStatuses
export const statuses: readonly Status[] = Object.keys(trackerStatuses) as Status[]
const bits: ReadonlyMap<Status, StatusFilter> = new Map(
  statuses.map((status) => [status, parseStatusFilter(trackerStatuses[status])])
)

/**
 * Returns the tracker status filter for finding pins that have one of the `wanted` Pinning Service API statuses. The
 * filter also matches statuses that take precedence over the wanted ones, such as `failed`. They are needed because a
 * single peer with such a status determines the status of the whole pin.
 */
export function trackerFilter (wanted: ReadonlySet<Status>): StatusFilter {
  const last = statuses.findLastIndex((status) => wanted.has(status))
  return statuses.slice(0, last + 1).reduce((filter, status) => filter | (bits.get(status) ?? 0), 0)
}

/** A pin as the Pinning Service API reports it. If `status` is undefined, the API treats the pin as nonexistent. */
export interface PinView {
  readonly cid: string
  readonly name: string
  readonly created: string
  readonly status: Status | undefined
  readonly origins: readonly string[]
  readonly meta: Readonly<Record<string, string>>
  readonly delegates: readonly string[]
}

const textsOf = (value: Json | undefined, at: string): readonly string[] =>
  asList(value, at).map((item) => asText(item, at))

function statusOf (mask: number): Status | undefined {
  if (mask === 0) return 'failed'
  return statuses.find((status) => (mask & (bits.get(status) ?? 0)) !== 0)
}

/** Converts a GlobalPinInfo in JSON form to a PinView. */
export function viewOf (value: Json): PinView {
  const info = asObject(value, 'status')
  const cid = asText(info['cid'], 'cid')
  const allocations = textsOf(info['allocations'], 'allocations')
  let mask = 0
  const delegates: string[] = []
  for (const [peer, entry] of entriesOf(info['peer_map'], 'peer_map')) {
    const short = asObject(entry, 'peer_map')
    const word = asText(short['status'], 'status')
    // Ignore an unreachable peer if the pin is not allocated to it.
    if (word === 'cluster_error' && allocations.length > 0 && !allocations.includes(peer)) continue
    mask |= parseStatusFilter(word)
    delegates.push(...textsOf(short['ipfs_peer_addresses'], 'ipfs_peer_addresses'))
  }
  return {
    cid,
    delegates,
    status: statusOf(mask),
    name: asText(info['name'], 'name'),
    created: createdOf(asText(info['created'], 'created'), cid),
    origins: textsOf(info['origins'], 'origins'),
    meta: metadataOf(info['metadata'])
  }
}

const info = {
  source: 'IPFS cluster API',
  warning1: 'CID used for requestID. Conflicts possible',
  warning2: 'experimental'
}

export const statusToJson = ({ cid, name, created, status, origins, meta, delegates }: PinView): JsonObject => ({
  requestid: cid,
  status: status ?? 'undefined',
  created,
  pin: {
    cid,
    name: name === '' ? undefined : name,
    origins: origins.length === 0 ? undefined : origins,
    meta: metadataToJson(meta) ?? undefined
  },
  delegates,
  info
})
