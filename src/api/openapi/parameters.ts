/** OpenAPI parameters shared by several routes. `query.ts` parses them. */
import { pinTypes } from '../../pin/pin.ts'
import { trackerStatusBits } from '../../pin/status.ts'
import type { Parameter } from './operation.ts'
import { inQuery } from './operation.ts'
import { choice, integer, text } from './schema.ts'
import { ref } from './values.ts'

/** Also allows an empty string, which clients send to mean that the parameter is absent. */
const orEmpty = (schema: Parameter['schema']): Parameter['schema'] => ({
  anyOf: [schema, { type: 'string', maxLength: 0 }]
})
export const goBoolean = choice(['1', 't', 'T', 'TRUE', 'true', 'True', '0', 'f', 'F', 'FALSE', 'false', 'False', ''])
const factor = (which: string): Parameter['schema'] =>
  orEmpty(
    integer(`${which}; 0 = the cluster's default, -1 = everywhere`, { minimum: -(2 ** 31) + 1, maximum: 2 ** 31 - 1 })
  )

export const local: Parameter = inQuery('local', '`true`: only the peer that is asked', text())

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
  inQuery('name', 'a name for people', text()),
  inQuery('mode', '`direct`; anything else is `recursive`', text()),
  inQuery('replication', 'both of the next two', factor('peers')),
  inQuery('replication-min', 'fewest peers that must hold it', factor('peers')),
  inQuery('replication-max', 'most peers that may hold it', factor('peers')),
  inQuery(
    'shard-size',
    'bytes of a shard',
    orEmpty(integer(undefined, { minimum: 0, maximum: Number.MAX_SAFE_INTEGER }))
  ),
  inQuery('user-allocations', 'comma list of peers that should hold it; what is no peer ID is left out', text()),
  inQuery('expire-at', 'when it is unpinned; wins over expire-in', orEmpty(text('RFC 3339', { format: 'date-time' }))),
  inQuery(
    'expire-in',
    'after which time it is unpinned, at least one second',
    orEmpty(
      text('a duration of Go, as 72h or 1m30s', { pattern: '^\\+?([0-9]+(\\.[0-9]*)?|\\.[0-9]+)(ns|us|µs|ms|s|m|h)' })
    )
  ),
  metadata('each `meta-<key>=<value>` is one entry of the metadata'),
  inQuery('pin-update', 'the pin whose content this one replaces', orEmpty(ref('Cid'))),
  inQuery('origins', 'comma list of multiaddrs with /p2p/ where the content is', text())
]

/** Filter and paging parameters of the list routes. */
export const selectionParameters: readonly Parameter[] = [
  inQuery('name', 'the whole name of the pin', text()),
  inQuery('name-prefix', 'what its name begins with', text()),
  metadata('each `meta-<key>=<value>` is in its metadata'),
  inQuery('owner', 'whose scoped token it was made with; the same as `meta-owner`', text()),
  inQuery(
    'limit',
    'at most so many; fewer are the last',
    orEmpty(integer(undefined, { minimum: 1, maximum: Number.MAX_SAFE_INTEGER }))
  ),
  inQuery(
    'after',
    'only what comes behind this CID, be it pinned still or not. Listings have one order: the CID of the last line is where the next page begins',
    orEmpty(ref('Cid'))
  )
]

const uploadFlags = {
  'raw-leaves': 'leaves without a wrapping',
  'wrap-with-directory': 'one directory around all',
  hidden: 'without effect here',
  recursive: 'without effect here',
  progress: 'tells how far it is',
  local: 'blocks go to the peer that is asked alone',
  shard: 'splits it among peers',
  'no-pin': 'blocks are kept, nothing is pinned'
}

export const addParameters: readonly Parameter[] = [
  inQuery('format', '`car`: the upload is a CAR file with one root', choice(['', 'unixfs', 'car'])),
  inQuery('layout', 'of the DAG of a file', choice(['', 'balanced', 'trickle'])),
  inQuery('chunker', 'size-N, rabin, rabin-min-avg-max or buzhash', text()),
  inQuery('hash', 'name of a multihash', text()),
  inQuery('cid-version', 'of the CIDs', choice(['', '0', '1'])),
  ...Object.entries(uploadFlags).map(([name, description]) => inQuery(name, description, goBoolean)),
  inQuery('stream-channels', '`false`: one answer at the end', goBoolean),
  inQuery('nocopy', 'is refused when true', goBoolean)
]

export const pinTypesParameter: Parameter = inQuery(
  'filter',
  `comma list of ${
    pinTypes.slice(1).join(', ')
  }; \`all\` and empty are all; unknown names beside known ones are left out`,
  text()
)
export const statusParameter: Parameter = inQuery(
  'filter',
  `comma list of ${Object.keys(trackerStatusBits).join(', ')}, error, queued; empty is all`,
  text()
)
export const cidsParameter: Parameter = inQuery(
  'cids',
  'comma list of CIDs; then `filter` does not count, and nothing else selects',
  text()
)
