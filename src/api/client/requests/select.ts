/**
 * Filters and pages pin lists on the client. This is needed for Go peers, which cannot filter or page and which list
 * pins in arbitrary order.
 */
import type { Json, JsonObject } from '../../../base/encoding/go/json.ts'
import { asObject, asText } from '../../../base/encoding/go/json.ts'
import { textKey } from '../../../model/pin/keys.ts'
import { hasWords, type Searchable } from '../../../model/pin/search.ts'
import { meets } from '../../../model/pin/selection.ts'
import { ownerKey } from '../../auth/tokens.ts'
import { ApiError } from '../../errors.ts'
import type { SelectionRequest } from './query.ts'

interface Line {
  readonly key: string
  readonly line: JsonObject
}

const describedBy = (line: JsonObject): Searchable => ({
  cid: asText(line['cid'], 'cid'),
  name: asText(line['name'], 'name'),
  metadata: asObject(line['metadata'] ?? {}, 'metadata') as Readonly<Record<string, string>>
})

/**
 * Yields the pins that match the filter and belong to the requested page. Paging reads the entire list, but buffers at
 * most twice the page size.
 */
export async function* selectLines (
  lines: AsyncIterable<Json>,
  { name = '', namePrefix, metadata, owner = '', after, limit = Infinity }: SelectionRequest
): AsyncGenerator<Json> {
  const conditions = {
    name: name === '' ? undefined : name,
    namePrefix,
    metadata: owner === '' ? metadata : { ...metadata, [ownerKey]: owner }
  }
  const afterCid = after?.toString() ?? ''
  const from = afterCid === '' ? '' : textKey(afterCid)
  let page: Line[] = []
  const first = (): Line[] => page.toSorted((a, b) => a.key < b.key ? -1 : 1).slice(0, limit)
  for await (const value of lines) {
    const line = asObject(value, 'pin')
    const pin = describedBy(line)
    const key = textKey(pin.cid.toString())
    if (key <= from || !meets(conditions, pin)) continue
    if (limit === Infinity) yield line
    else if (page.push({ key, line }) >= 2 * limit) page = first()
  }
  for (const { line } of first()) yield line
}

/** Passes on the results of a search. Throws if one does not match, because the peer has then ignored the search. */
export async function* searchResults (
  lines: AsyncIterable<JsonObject>,
  words: readonly string[]
): AsyncGenerator<JsonObject> {
  for await (const line of lines) {
    if (!hasWords(words, describedBy(line))) {
      throw new ApiError(501, 'searching needs a server with pinswarm 0.7.0 or later')
    }
    yield line
  }
}
