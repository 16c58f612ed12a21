/** Filter and pagination flags for commands that list pins. */
import type { SelectionRequest } from '../../../../src/api/client/requests/query.ts'
import type { JsonObject } from '../../../../src/base/encoding/go/json.ts'
import { asText } from '../../../../src/base/encoding/go/json.ts'
import type { CommandContext, Values } from '../command.ts'
import { dashed, integer, repeated, text, UsageError } from '../command.ts'
import { parseCid } from '../ids.ts'
import { metadataOf } from './pin-options.ts'

export const filterFlags = {
  name: text('name', 'only files with this name', 'n'),
  namePrefix: text('text', 'only files whose name has this prefix'),
  metadata: repeated('key=value', 'only files with this metadata; can be repeated'),
  owner: text('owner', "only files added with one of this owner's tokens")
} as const

export const selectionFlags = {
  ...filterFlags,
  limit: integer('maximum number of files; the cursor for the next page is printed to stderr'),
  after: text('CID', 'start after this CID, even if it is no longer pinned')
} as const

/** Returns the key of the first filter or pagination flag that is set, or undefined if none is. */
export const givenSelection = (flags: Values<typeof selectionFlags>): string | undefined =>
  Object.keys(selectionFlags).find((key) => !['', '0'].includes(String(flags[key as keyof typeof selectionFlags])))

/** Throws UsageError if a filter or pagination flag is set. Used when a command is given explicit CIDs. */
export function rejectSelection (flags: Values<typeof selectionFlags>): void {
  const given = givenSelection(flags)
  if (given !== undefined) throw new UsageError(`--${dashed(given)} cannot be used with a CID`)
}

/** Returns the filter that the flags describe, or undefined if none is set. */
export const filterOf = (
  { name, namePrefix, owner, metadata }: Values<typeof filterFlags>
): SelectionRequest | undefined =>
  name + namePrefix + owner === '' && metadata.length === 0
    ? undefined
    : { name, namePrefix, owner, metadata: metadataOf(metadata) }

function requestOf ({ after, limit, ...filter }: Values<typeof selectionFlags>): SelectionRequest {
  if (limit < 0) throw new UsageError('--limit must be at least 1')
  return {
    ...filterOf(filter),
    after: after === '' ? undefined : parseCid(after, 'after'),
    limit: limit === 0 ? undefined : limit
  }
}

/** Prints the selected pins. If the page is full, prints the cursor for the next page to stderr. */
export async function printSelected (
  { out, err }: Pick<CommandContext<{}>, 'out' | 'err'>,
  flags: Values<typeof selectionFlags>,
  list: (selection: SelectionRequest) => AsyncIterable<JsonObject>,
  format: (value: JsonObject) => string
): Promise<void> {
  let last: JsonObject = {}
  let count = 0
  for await (const value of list(requestOf(flags))) {
    await out.value(value, format)
    last = value
    count++
  }
  if (flags.limit > 0 && count === flags.limit) err(`next page: --after ${asText(last['cid'], 'cid')}\n`)
}
