/** Filter and pagination flags for commands that list pins. */
import { selectionQuery, type SelectionRequest } from '../../../../src/api/client/requests/query.ts'
import { selectLines } from '../../../../src/api/client/requests/select.ts'
import { pinSelection } from '../../../../src/api/query.ts'
import type { JsonObject } from '../../../../src/base/encoding/go/json.ts'
import { asObject, asText } from '../../../../src/base/encoding/go/json.ts'
import { versionPrefix } from '../../../../src/content/versions/syntax.ts'
import type { Pin } from '../../../../src/model/pin/pin.ts'
import { meets } from '../../../../src/model/pin/selection.ts'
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

/** Returns the filters that together select the files with a prefix, and the versions of the published names with it. */
export function withVersions<Filter extends SelectionRequest> (filter: Filter): readonly Filter[] {
  const { namePrefix = '' } = filter
  const hasThem = versionPrefix.startsWith(namePrefix) || namePrefix.startsWith(versionPrefix)
  return hasThem ? [filter] : [filter, { ...filter, namePrefix: versionPrefix + namePrefix }]
}

/** Yields the results of `list` for each of those filters. */
export async function* listWithVersions<Filter extends SelectionRequest, T> (
  filter: Filter,
  list: (filter: Filter) => AsyncIterable<T>
): AsyncGenerator<T> {
  for (const each of withVersions(filter)) yield* list(each)
}

/** Returns a test for the pins that those filters select. */
export function matcherOf (filter: SelectionRequest): (pin: Pin) => boolean {
  const all = withVersions(filter).map((each) => pinSelection(selectionQuery(each)) ?? {})
  return (pin) => all.some((conditions) => meets(conditions, pin))
}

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
  const request = requestOf(flags)
  const pages = listWithVersions(request, list)
  for await (const line of withVersions(request).length > 1 ? selectLines(pages, { limit: request.limit }) : pages) {
    const value = asObject(line, 'pin')
    await out.value(value, format)
    last = value
    count++
  }
  if (flags.limit > 0 && count === flags.limit) err(`next page: --after ${asText(last['cid'], 'cid')}\n`)
}
