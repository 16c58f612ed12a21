/** OpenAPI operations that edit pins, and that list, restore and erase removed pins. */
import type { Operation } from '../operation.ts'
import { inQuery, jsonOf, listing } from '../operation.ts'
import { goBoolean, selectionParameters } from '../parameters.ts'
import { integer, listOf, mapOf, object, orNull, text } from '../schema.ts'
import { ref } from '../values.ts'

const factor = integer("0 = the cluster's default, -1 = everywhere", { minimum: -1, maximum: 2 ** 31 - 1 })
const options = {
  name: text('an empty string removes the name'),
  replication_factor_min: factor,
  replication_factor_max: factor,
  expire_at: { ...orNull(ref('Time')), description: 'null removes the expiry' },
  metadata: mapOf(orNull(text()), 'the entries to set; null removes an entry, and other entries are kept')
}
const set = { ...object(options, Object.keys(options)), additionalProperties: false, minProperties: 1 }
const cids = listOf(ref('Cid'))

const removedParameters = [
  inQuery('since', 'only pins removed within this Go duration, or since this RFC 3339 time', text()),
  ...selectionParameters.filter(({ name }) => name !== 'after')
]
const writeParameters = [
  inQuery('all', '`true`: select every pin. Required if there are neither `cids` nor a filter', goBoolean),
  inQuery('dry-run', '`true`: report the results without changing the pinset', goBoolean)
]
const unsupported = 'this peer has no pin editor'
const failures = {
  400: 'invalid body or parameter, or not exactly one of `cids` and a filter',
  404: unsupported,
  500: 'this peer is a follower, or the pinset is unavailable'
}

export const editingOperations = {
  pinSet: {
    summary: 'Change some options of pins, and keep the others',
    description:
      'Each pin succeeds or fails on its own. A pin that is changed or removed concurrently is left alone, and fails. If a lower replication factor removes holders, those that report `pinned` are kept; without one, the pin fails.',
    parameters: [...selectionParameters, ...writeParameters],
    body: { description: 'the options to change, and the CIDs', content: jsonOf(object({ set, cids }, ['cids'])) },
    answers: listing('EditResult', 'the result for each pin'),
    failures
  },
  removedPins: {
    summary: 'List the pins that were removed in the last 30 days, latest first',
    parameters: removedParameters,
    answers: listing('RemovedPin', 'the pins, without the parts of sharded content'),
    failures: { 400: 'invalid parameter', 404: unsupported, 500: 'failed to read the records' }
  },
  pinRestore: {
    summary: 'Add removed pins again, with their options',
    description: 'Each pin succeeds or fails on its own. An existing pin is never replaced.',
    parameters: [
      ...removedParameters,
      ...writeParameters,
      inQuery('include-expired', '`true`: also restore selected pins whose expiry has passed, without it', goBoolean)
    ],
    body: { description: 'the CIDs, or an empty object', content: jsonOf(object({ cids }, ['cids'])) },
    answers: listing('RestoreResult', 'the result for each pin'),
    failures
  },
  pinErase: {
    summary: 'Delete the content of removed pins on every peer',
    description: 'A CID that is in the pinset fails. The response starts at once, and has empty lines while it waits.',
    body: { description: 'the CIDs', content: jsonOf(object({ cids: { ...cids, minItems: 1 } })) },
    answers: listing('EraseResult', 'the result for each pin'),
    failures: { 400: 'invalid body, or a query parameter', 404: unsupported }
  },
  orphans: {
    summary: "List or drop the pins of this peer's embedded store that are not in the pinset",
    description: 'The response starts at once, and has empty lines while it waits.',
    parameters: [
      inQuery('drop', '`true`: move them to the bin. Fails while the pinset is not synchronized', goBoolean)
    ],
    answers: listing('Orphan', 'the pins'),
    failures: { 400: 'invalid parameter', 404: unsupported }
  }
} satisfies Record<string, Operation>
