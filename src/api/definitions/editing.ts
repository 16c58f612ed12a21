/** Routes that edit pins, and that list, restore and erase removed pins. Only servers have them. */
import { timeOf } from '../../base/encoding/go/json-time.ts'
import type { Codec } from '../../base/encoding/json-codec.ts'
import {
  anyObject,
  boolean,
  checked,
  choice,
  cid,
  integer,
  listOf,
  mapOf,
  maybe,
  nullable,
  object,
  optional,
  peerId,
  struct,
  text,
  time
} from '../../base/encoding/json-codec.ts'
import {
  contentStates,
  editOutcomes,
  eraseOutcomes,
  remainingReasons,
  restoreOutcomes
} from '../../model/pin/editing.ts'
import { selectionParameters } from '../openapi/parameters.ts'
import { pinProperties, ref } from '../openapi/values.ts'
import { define, flag, route } from './definition.ts'

/** A pin in Go's format, which `pinToJson` and `pinFromJson` convert. */
export const pinJson = anyObject.about({ type: undefined, ...ref('Pin') })

const factor = optional(maybe(
  checked(integer, (value) => value >= -1 && value === (value | 0), 'replication factor out of range')
)).about("0 = the cluster's default, -1 = everywhere").about({ minimum: -1, maximum: 2 ** 31 - 1 })

/** The codec of a pin's expiry time. Null means no expiry, and Go's zero time is decoded as null. */
const expiry: Codec<number | null> = { ...nullable(time), decode: (value, at) => timeOf(value, at) ?? null }

const set = struct({
  name: optional(maybe(text)).about('an empty string removes the name'),
  replicationFactorMin: factor,
  replicationFactorMax: factor,
  expireAt: optional(expiry).about('null removes the expiry'),
  metadata: optional(maybe(mapOf(nullable(text))))
    .about('the entries to set; null removes an entry, and other entries are kept')
}).about({ additionalProperties: false, minProperties: 1 })

const cids = optional(maybe(listOf(cid)))
const maxBody = 4 * 2 ** 20
const pin = optional(pinJson)
const error = optional(text)

/** The maximum number of pins in one request to repair their copies. */
export const maxRepaired = 10_000

const since = optional(text).about('only pins removed within this Go duration, or since this RFC 3339 time')
const write = {
  all: flag.about('`true`: select every pin. Required if there are neither `cids` nor a filter'),
  'dry-run': flag.about('`true`: report the results without changing the pinset')
}

const removedFilters = selectionParameters.filter(({ name }) => name !== 'after')
const unsupported = 'this peer has no pin editor'
const failures = {
  400: 'invalid body or parameter, or not exactly one of `cids` and a filter',
  404: unsupported,
  500: 'this peer is a follower, or the pinset is unavailable'
}

export const editingApi = define({
  pinSet: route('POST', '/pinset/edit', ['read', 'pin'], {
    query: write,
    body: struct({ cids, set }),
    maxBody,
    lines: struct({
      cid,
      outcome: choice(editOutcomes).about('`unchanged`: the pin already had the values'),
      pin,
      error,
      unconfirmed: optional(listOf(text)).about('after an unshare, the servers that have not confirmed it')
    }).about({ title: 'EditResult' })
  }).about({
    summary: 'Change some options of pins, and keep the others',
    description:
      'Each pin succeeds or fails on its own. A pin that is changed or removed concurrently is left alone, and fails. If a lower replication factor removes holders, those that report `pinned` are kept; without one, the pin fails.',
    returns: 'the result for each pin',
    parameters: selectionParameters,
    body: 'the options to change, and the CIDs',
    failures
  }),
  removedPins: route('GET', '/pinset/removed', ['read'], {
    query: { since },
    lines: object({ removed_at: time }).about({
      title: 'RemovedPin',
      properties: { ...pinProperties, removed_at: time.doc },
      required: [...Object.keys(pinProperties), 'removed_at']
    })
  }).about({
    summary: 'List the pins that were removed in the last 30 days, latest first',
    returns: 'the pins, without the parts of sharded content',
    parameters: removedFilters,
    failures: { 400: 'invalid parameter', 404: unsupported, 500: 'failed to read the records' }
  }),
  pinRestore: route('POST', '/pinset/restore', ['read', 'pin'], {
    query: {
      since,
      ...write,
      'include-expired': flag.about('`true`: also restore selected pins whose expiry has passed, without it')
    },
    body: struct({ cids }),
    maxBody,
    lines: struct({
      cid,
      outcome: choice(restoreOutcomes).about('`exists` and `expired`: the pin was skipped'),
      pin,
      content: optional(choice(contentStates)).about('whether a former holder still stores all blocks'),
      expiryCleared: optional(boolean).about('the expiry had passed, and was removed'),
      error
    }).about({ title: 'RestoreResult' })
  }).about({
    summary: 'Add removed pins again, with their options',
    description: 'Each pin succeeds or fails on its own. An existing pin is never replaced.',
    returns: 'the result for each pin',
    parameters: removedFilters,
    body: 'the CIDs, or an empty object',
    failures
  }),
  pinErase: route('POST', '/pinset/erase', ['admin'], {
    body: struct({ cids: listOf(cid).about({ minItems: 1 }) }),
    maxBody,
    lines: object({
      cid,
      outcome: choice(eraseOutcomes)
        .about('`absent`: no peer had the content. `incomplete`: it may remain on some peers'),
      remaining: listOf(object({
        peer: peerId,
        name: text,
        reason: choice(remainingReasons),
        message: text.about('the cause and the remedy')
      })),
      error
    }).about({ title: 'EraseResult' })
  }).about({
    summary: 'Delete the content of removed pins on every peer',
    description: 'A CID that is in the pinset fails. The response starts at once, and has empty lines while it waits.',
    returns: 'the result for each pin',
    body: 'the CIDs',
    failures: { 400: 'invalid body, or a query parameter', 404: unsupported }
  }),
  orphans: route('POST', '/pinset/orphans', ['admin'], {
    query: { drop: flag.about('`true`: move them to the bin. Fails while the pinset is not synchronized') },
    lines: struct({ cid }).about({ title: 'Orphan' })
  }).about({
    summary: "List or drop the pins of this peer's embedded store that are not in the pinset",
    description: 'The response starts at once, and has empty lines while it waits.',
    returns: 'the pins',
    failures: { 400: 'invalid parameter', 404: unsupported }
  }),
  unclaimed: route('GET', '/store/unclaimed', ['admin'], {
    lines: struct({
      cid,
      size: integer.about('the bytes of its stored blocks'),
      complete: boolean.about('no block is missing')
    }).about({ title: 'UnclaimedRoot' })
  }).about({
    summary: "List the roots of the unclaimed content in this peer's embedded store",
    description: 'The response starts at once, and has empty lines while it waits.',
    returns: 'the roots',
    failures: { 404: unsupported }
  }),
  releaseUnclaimed: route('DELETE', '/store/unclaimed', ['admin'], {
    query: { force: flag.about('`true`: also if the pinset is not synchronized') }
  }).about({
    summary: 'Turn the unclaimed content of this peer into garbage, which the next collection deletes',
    returns: 'the content is no longer unclaimed',
    failures: {
      400: 'invalid parameter',
      404: unsupported,
      500: 'the pinset is not synchronized, or a disk is missing'
    }
  }),
  acceptLoss: route('POST', '/pinset/accept-loss', ['admin'], {
    query: { force: flag.about('`true`: also if a server that should store the pin is offline') },
    body: struct({ cid }),
    maxBody,
    lines: struct({
      peer: peerId,
      name: text,
      paths: listOf(text).about('up to 1000 files and folders that have lost blocks'),
      error
    }).about({ title: 'AcceptedLoss' })
  }).about({
    summary: 'Give up the blocks of a pin that no peer has, and keep the rest',
    description: 'The response starts at once, and has empty lines while it waits.',
    returns: 'the servers that had lost blocks, or that failed',
    body: 'the CID of the pin',
    failures: { 400: 'invalid body or parameter', 404: unsupported }
  }),
  repairCopies: route('POST', '/pinset/repair', ['pin'], {
    body: struct({
      cids: checked(listOf(cid), ({ length }) => length <= maxRepaired, `at most ${maxRepaired} CIDs are allowed`),
      hash: optional(boolean).about('instead of repairing known damage, read and hash each complete copy')
    }),
    maxBody,
    lines: struct({
      peer: peerId,
      name: text,
      state: choice(['scanning', 'repaired', 'failed', 'hashed', 'damaged']),
      cid: optional(cid).about('with `hash`, the pin whose copy was checked'),
      scanned: integer.about('the number of blocks that kubo has read'),
      error
    }).about({ title: 'RepairStep' })
  }).about({
    summary: 'Replace the known corrupt blocks of pins in kubo, after their content was uploaded again',
    description:
      'A holder deletes its corrupt blocks only if it has intact bytes for all that it knows. The response starts at once, and has empty lines while it waits. With `hash`, each copy on an online pinswarm server is reported as `hashed`, `damaged` or `failed`. A damaged copy no longer counts.',
    returns: 'the progress and the result of each holder that had corrupt blocks',
    body: 'the CIDs of the pins',
    failures: { 400: 'invalid body', 404: unsupported }
  })
})
