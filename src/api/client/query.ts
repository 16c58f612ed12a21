/** Query strings of requests, from options. */
import type { AddOptions } from '../../adder/adder.ts'
import { formatGoTime } from '../../encoding/go/time.ts'
import type { JoinRole } from '../../join/join-link.ts'
import type { Identifier, PinRequest } from '../../pin/pin.ts'
import type { ApiEvent } from '../events.ts'

export type AddRequest =
  & PinRequest
  & Pick<
    AddOptions,
    | 'format'
    | 'layout'
    | 'chunker'
    | 'hash'
    | 'cidVersion'
    | 'rawLeaves'
    | 'wrapWithDirectory'
    | 'progress'
    | 'local'
    | 'noPin'
  >
  & {
    /** Keep the address of what was downloaded in place of a copy. @default false */
    readonly nocopy?: boolean | undefined,
    /** Answer line by line; else all at once when everything is added. @default true */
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

/** An empty value is one, too. */
const metadataEntries = ({ metadata = {} }: Pick<PinRequest, 'metadata'>): string[][] =>
  Object.entries(metadata).map(([key, value]) => [`meta-${key}`, value])

export const pinQuery = (pin: PinRequest): URLSearchParams =>
  new URLSearchParams([...defined(pinEntries(pin)), ...metadataEntries(pin)])

export const addQuery = (add: AddRequest): URLSearchParams => new URLSearchParams([
  ...pinQuery(add),
  ...defined([
    ['format', add.format],
    ['layout', add.layout],
    ['chunker', add.chunker],
    ['hash', add.hash],
    ['cid-version', add.cidVersion?.toString()],
    ['raw-leaves', add.rawLeaves?.toString()],
    ['wrap-with-directory', add.wrapWithDirectory?.toString()],
    ['progress', add.progress?.toString()],
    ['local', add.local?.toString()],
    ['no-pin', add.noPin?.toString()],
    ['nocopy', add.nocopy === true ? 'true' : undefined],
    ['shard', 'false'],
    ['stream-channels', String(add.streamChannels ?? true)]
  ])
])

/** Which pins a listing is about. The order of listings never changes, so a page can begin after any pin. */
export interface SelectionRequest {
  /** The whole name. */
  readonly name?: string | undefined
  /** What the name begins with. */
  readonly namePrefix?: string | undefined
  /** Entries that the metadata has. */
  readonly metadata?: Readonly<Record<string, string>> | undefined
  /** Whose token they were pinned with. */
  readonly owner?: string | undefined
  /** Only what comes behind this CID, whether it is pinned still or not: the last one of the page before. */
  readonly after?: Identifier | undefined
  /** Length of a page; a shorter one is the last. @default all */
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

/** What kind of join link. */
export interface InviteRequest {
  /** @default 'member' */
  readonly role?: JoinRole | undefined
  /** @default true */
  readonly secret?: boolean | undefined
}

/** Which events; what is left out, or empty, leaves nothing out. */
export interface EventsRequest {
  readonly types?: ReadonlyArray<ApiEvent['type']> | undefined
  /** Only what is about one of these. Events of peers, alerts and `sync:progressed` are about no CID. */
  readonly cids?: readonly Identifier[] | undefined
  /**
   * Only events about one of these peers. `pin:added` and `pin:removed` are about no peer. Statuses and progress are
   * about the peer that is asked.
   */
  readonly peers?: readonly Identifier[] | undefined
}

export const eventsQuery = ({ types, cids, peers }: EventsRequest): URLSearchParams =>
  defined([['types', types?.join(',')], ['cids', cids?.join(',')], ['peers', peers?.join(',')]])
