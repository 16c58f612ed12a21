/** Builds request query strings from options. */
import { formatGoTime } from '../../../base/encoding/go/time.ts'
import type { AddOptions } from '../../../content/adder/adder.ts'
import type { Identifier, PinRequest } from '../../../model/pin/pin.ts'
import type { JoinRole } from '../../../network/join/join-link.ts'
import type { ApiEvent } from '../../events.ts'

export type AddRequest =
  & PinRequest
  & Pick<
    AddOptions,
    | 'format'
    | 'profile'
    | 'layout'
    | 'chunker'
    | 'hash'
    | 'cidVersion'
    | 'rawLeaves'
    | 'wrapWithDirectory'
    | 'progress'
    | 'local'
    | 'noPin'
    | 'size'
    | 'keepOptions'
    | 'keepName'
    | 'keepCopies'
    | 'preserveMode'
    | 'preserveMtime'
    | 'onExisting'
  >
  & {
    /** Store a reference to the source URL instead of a copy of the data. @default false */
    readonly nocopy?: boolean | undefined,
    /** Stream the response line by line. If false, respond once everything is added. @default true */
    readonly streamChannels?: boolean | undefined
  }

const isText = ([, value]: readonly [string, string | undefined]): boolean => value !== undefined && value !== ''
const defined = (entries: ReadonlyArray<readonly [string, string | undefined]>): URLSearchParams =>
  new URLSearchParams(entries.filter(isText).map(([name, value]) => [name, value ?? '']))

const pinEntries = (pin: PinRequest): ReadonlyArray<readonly [string, string | undefined]> => [
  ['name', pin.name],
  ['mode', pin.mode],
  ['replication-min', pin.replicationFactorMin?.toString()],
  ['replication-max', pin.replicationFactorMax?.toString()],
  ['shard-size', pin.shardSize?.toString()],
  ['user-allocations', pin.userAllocations?.map(String).join(',')],
  ['expire-at', pin.expireAt === undefined ? undefined : formatGoTime(pin.expireAt)],
  ['pin-update', pin.pinUpdate?.toString()],
  ['origins', pin.origins?.map(String).join(',')]
]

/** Encodes metadata as query parameters, keeping empty values. */
const metadataEntries = ({ metadata = {} }: Pick<PinRequest, 'metadata'>): string[][] =>
  Object.entries(metadata).map(([key, value]) => [`meta-${key}`, value])

export const pinQuery = (pin: PinRequest): URLSearchParams =>
  new URLSearchParams([...defined(pinEntries(pin)), ...metadataEntries(pin)])

export const addQuery = (add: AddRequest): URLSearchParams => new URLSearchParams([
  ...pinQuery(add),
  ...defined([
    ['format', add.format],
    ['profile', add.profile],
    ['layout', add.layout],
    ['chunker', add.chunker],
    ['hash', add.hash],
    ['cid-version', add.cidVersion?.toString()],
    ['raw-leaves', add.rawLeaves?.toString()],
    ['wrap-with-directory', add.wrapWithDirectory?.toString()],
    ['progress', add.progress?.toString()],
    ['local', add.local?.toString()],
    ['no-pin', add.noPin?.toString()],
    ['size', add.size?.toString()],
    ['keep-options', add.keepOptions?.toString()],
    ['keep-name', add.keepName?.toString()],
    ['keep-copies', add.keepCopies?.toString()],
    ['report-existing', add.onExisting && 'true'],
    ['preserve-mode', add.preserveMode?.toString()],
    ['preserve-mtime', add.preserveMtime?.toString()],
    ['nocopy', add.nocopy === true ? 'true' : undefined],
    ['shard', 'false'],
    ['stream-channels', String(add.streamChannels ?? true)]
  ])
])

/** Filters and pages a pin list. The list order is stable, so a page can start after any pin. */
export interface SelectionRequest {
  /** Match the exact pin name. */
  readonly name?: string | undefined
  /** Match pins whose name starts with this prefix. */
  readonly namePrefix?: string | undefined
  /** Match pins whose metadata contains these entries. */
  readonly metadata?: Readonly<Record<string, string>> | undefined
  /** Match pins that were created with a scoped token belonging to this owner. */
  readonly owner?: string | undefined
  /**
   * The page starts after this CID, which is usually the last CID of the previous page. This works even if the CID has
   * been unpinned since.
   */
  readonly after?: Identifier | undefined
  /** Maximum number of pins per page. A page with fewer pins is the last page. @default unlimited */
  readonly limit?: number | undefined
}

export const selectionQuery = (
  { name, namePrefix, metadata, owner, after, limit }: SelectionRequest
): URLSearchParams => new URLSearchParams([
  ...defined([
    ['name', name],
    ['name-prefix', namePrefix],
    ['owner', owner],
    ['after', after?.toString()],
    ['limit', limit?.toString()]
  ]),
  ...metadataEntries({ metadata })
])

/** Options for creating a join link. */
export interface InviteRequest {
  /** @default 'member', or 'reader' in a cluster with rewards */
  readonly role?: JoinRole | undefined
  /** Whether the link contains the cluster secret. @default true */
  readonly secret?: boolean | undefined
}

/** Event filters. An omitted or empty filter matches all events. */
export interface EventsRequest {
  readonly types?: ReadonlyArray<ApiEvent['type']> | undefined
  /** Match only events about these CIDs. This excludes peer events, alerts and `sync:progressed`, which have no CID. */
  readonly cids?: readonly Identifier[] | undefined
  /**
   * Matches only events about these peers. Status and progress events count as events about the peer that serves the
   * API. `pin:added` and `pin:removed` never match, because they refer to no peer.
   */
  readonly peers?: readonly Identifier[] | undefined
}

export const eventsQuery = ({ types, cids, peers }: EventsRequest): URLSearchParams =>
  defined([['types', types?.join(',')], ['cids', cids?.join(',')], ['peers', peers?.join(',')]])
