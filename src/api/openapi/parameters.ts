/** OpenAPI parameters shared by several routes. `query.ts` parses them. */
import { profileNames } from '../../content/adder/profiles.ts'
import { pinTypes } from '../../model/pin/pin.ts'
import { trackerStatusBits } from '../../model/pin/status.ts'
import type { Parameter } from './operation.ts'
import { inQuery } from './operation.ts'
import { choice, integer, text } from './schema.ts'
import { ref } from './values.ts'

/** Extends a schema to accept an empty string, which clients send in place of an absent parameter. */
const orEmpty = (schema: Parameter['schema']): Parameter['schema'] => ({
  anyOf: [schema, { type: 'string', maxLength: 0 }]
})
export const goBoolean = choice(['1', 't', 'T', 'TRUE', 'true', 'True', '0', 'f', 'F', 'FALSE', 'false', 'False', ''])
const factor = (which: string): Parameter['schema'] =>
  orEmpty(
    integer(`${which}; 0 = the cluster's default, -1 = everywhere`, { minimum: -(2 ** 31) + 1, maximum: 2 ** 31 - 1 })
  )

export const local: Parameter = inQuery('local', '`true`: apply only to the peer that receives the request', text())

const metadata = (description: string): Parameter => ({
  ...inQuery('metadata', description, {
    type: 'object',
    additionalProperties: false,
    patternProperties: { '^meta-.+$': { type: 'string' } }
  }),
  style: 'form',
  explode: true
})

export const pinOptionParameters: readonly Parameter[] = [
  inQuery('name', 'a human-readable pin name', text()),
  inQuery('mode', 'the pin mode: `direct` or `recursive`. Any other value is treated as `recursive`', text()),
  inQuery('replication', 'sets both replication-min and replication-max', factor('peers')),
  inQuery('replication-min', 'minimum number of peers that must store the pin', factor('peers')),
  inQuery('replication-max', 'maximum number of peers that may store the pin', factor('peers')),
  inQuery(
    'shard-size',
    'shard size in bytes',
    orEmpty(integer(undefined, { minimum: 0, maximum: Number.MAX_SAFE_INTEGER }))
  ),
  inQuery(
    'user-allocations',
    'comma-separated IDs of the peers that should store the pin; invalid IDs are ignored',
    text()
  ),
  inQuery(
    'expire-at',
    'the time at which the pin expires; takes precedence over expire-in',
    orEmpty(text('RFC 3339', { format: 'date-time' }))
  ),
  inQuery(
    'expire-in',
    'the duration after which the pin expires; at least one second',
    orEmpty(
      text('a Go duration, such as 72h or 1m30s', { pattern: '^\\+?([0-9]+(\\.[0-9]*)?|\\.[0-9]+)(ns|us|µs|ms|s|m|h)' })
    )
  ),
  metadata('each `meta-<key>=<value>` sets one metadata entry'),
  inQuery('pin-update', 'the CID of an existing pin to update from', orEmpty(ref('Cid'))),
  inQuery('origins', 'comma-separated multiaddrs (with /p2p/) of nodes that have the content', text())
]

/** Filter and paging parameters of the list routes. */
export const selectionParameters: readonly Parameter[] = [
  inQuery('name', 'filter by exact pin name', text()),
  inQuery('name-prefix', 'filter by pin name prefix', text()),
  metadata('filter by metadata: each `meta-<key>=<value>` must match'),
  inQuery('owner', 'filter by the owner of the scoped token that created the pin; same as `meta-owner`', text()),
  inQuery(
    'limit',
    'maximum number of pins to return; a shorter page is the last page',
    orEmpty(integer(undefined, { minimum: 1, maximum: Number.MAX_SAFE_INTEGER }))
  ),
  inQuery(
    'after',
    'list only the pins after this CID. To get the next page, pass the last CID of the previous page, even if it has since been unpinned. The list order is stable',
    orEmpty(ref('Cid'))
  )
]

const uploadFlags = {
  'raw-leaves': 'store leaves as raw blocks',
  'wrap-with-directory': 'wrap all entries in a directory',
  hidden: 'accepted for compatibility and ignored',
  recursive: 'accepted for compatibility and ignored',
  progress: 'stream progress updates',
  local: 'send blocks only to the peer that receives the request',
  shard: 'split the content into shards across peers',
  'keep-options':
    'an existing pin keeps its holders and the options that are not given, except for the mode. The later expiry applies',
  'keep-name': 'with `keep-options`, use `name` only for a new pin',
  'keep-copies': 'with `keep-options`, never lower the replication factors of an existing pin',
  'report-existing': 'after the entries, send an `existing` object for each root that was already pinned',
  'preserve-mode': 'store the mode in the field name of each part, as in `file?mode=0644`',
  'preserve-mtime': 'store the time in the field name of each part, as in `file?mtime=1700000000&mtime-nsecs=5`',
  'no-pin': 'store the blocks without pinning them'
}

export const addParameters: readonly Parameter[] = [
  inQuery('format', '`car`: the upload is a CAR file with one root', choice(['', 'unixfs', 'car'])),
  inQuery('profile', "kubo's import profile, which sets the other defaults", choice(['', ...profileNames])),
  inQuery('layout', 'the DAG layout of files', choice(['', 'balanced', 'trickle'])),
  inQuery('chunker', 'the chunking algorithm: size-N, rabin, rabin-min-avg-max or buzhash', text()),
  inQuery('hash', 'the multihash function name', text()),
  inQuery('cid-version', 'the CID version', choice(['', '0', '1'])),
  inQuery(
    'size',
    'the expected size in bytes; peers that have this much free space are preferred',
    orEmpty(integer(undefined, { minimum: 0, maximum: Number.MAX_SAFE_INTEGER }))
  ),
  ...Object.entries(uploadFlags).map(([name, description]) => inQuery(name, description, goBoolean)),
  inQuery('stream-channels', '`false`: send a single response when the operation is complete', goBoolean),
  inQuery('nocopy', 'not supported; `true` is rejected', goBoolean)
]

export const pinTypesParameter: Parameter = inQuery(
  'filter',
  `comma-separated pin types to list: ${
    pinTypes.slice(1).join(', ')
  }. Use \`all\` or an empty value for every type. Unknown types are ignored if at least one type is valid`,
  text()
)
export const statusParameter: Parameter = inQuery(
  'filter',
  `comma-separated statuses: ${Object.keys(trackerStatusBits).join(', ')}, error, queued; empty selects all`,
  text()
)
export const cidsParameter: Parameter = inQuery(
  'cids',
  'comma-separated CIDs to get the status of. If set, `filter` is ignored, and the name, metadata, owner and paging parameters are rejected',
  text()
)
