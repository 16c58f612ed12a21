/**
 * Tells the versions that an import wrote from those of the user. An import marks its versions in their request IDs,
 * which are part of the immutable record, and which no later version inherits.
 */
import { toArray } from '../../../../src/base/async/to-array.ts'
import { timeOf } from '../../../../src/base/encoding/go/json-time.ts'
import { asText } from '../../../../src/base/encoding/go/json.ts'
import { newestFirst } from '../../../../src/content/versions/history.ts'
import type { NameState, NameVersion } from '../../../../src/content/versions/names.ts'
import { namedPins } from '../../../client/named-pins.ts'
import type { CtlContext } from '../command.ts'

/** Whether an imported version had all of kubo's MFS. */
export type Extent = 'complete' | 'partial'

/** A pin that an import used to hold the MFS, and has removed. */
export interface RemovedImport {
  readonly cid: string
  readonly removedAt: number
}

/** Returns the name of the pin that keeps the MFS until it is published. */
export const temporaryName = (name: string): string => `${name} (being imported)`

/** Returns a new request ID for a version from the kubo whose ID ends in `tag`. */
export const importRequest = (tag: string, extent: Extent): string =>
  `import-kubo-${tag}-${extent}-${crypto.randomUUID().slice(-12)}`

/** Returns the tag and the extent in the request ID of a version, or undefined if no import has marked it. */
function markOf ({ request }: NameVersion): { readonly tag: string, readonly extent: Extent } | undefined {
  const [, tag, extent] = /^import-kubo-(\w+)-(complete|partial)-/.exec(request) ?? []
  return tag === undefined ? undefined : { tag, extent: extent === 'partial' ? 'partial' : 'complete' }
}

/** Lists the names that have a version from the kubo with one of these tags. */
export async function importedNames (context: CtlContext, tags: readonly string[]): Promise<readonly NameState[]> {
  const isImported = (version: NameVersion): boolean => tags.some((tag) => tag === markOf(version)?.tag)
  const names: NameState[] = []
  for await (const { published } of namedPins(context)) {
    if (published?.versions.some(isImported) === true) names.push(published)
  }
  return names
}

/** Lists the temporary pins of a name that were removed in the last 30 days. */
export async function removedImports ({ client, signal }: CtlContext, name: string): Promise<readonly RemovedImport[]> {
  const pins = await toArray(client.removedPins({ name: temporaryName(name), signal }))
  return pins.map((pin) => ({
    cid: asText(pin['cid'], 'cid'),
    removedAt: timeOf(pin['removed_at'], 'removed_at') ?? 0
  }))
}

/**
 * Returns the extent of a version that an import from the kubo with one of these tags wrote. Returns undefined if there
 * is no evidence of that. A later version that changed only the settings counts too, but a rollback does not.
 */
export function importedExtent (
  { versions }: NameState,
  version: NameVersion,
  tags: readonly string[],
  removed: readonly RemovedImport[]
): Extent | undefined {
  const history = [version, ...versions.filter((each) => newestFirst(version, each) < 0)]
  const previous = history.find(({ content }) => content !== version.content)
  for (const each of previous === undefined ? history : history.slice(0, history.indexOf(previous))) {
    const mark = markOf(each)
    if (mark !== undefined) return tags.includes(mark.tag) ? mark.extent : undefined
  }
  // Release 0.5.0 set no mark. It removed its temporary pin of the content right after it had published the version.
  const since = previous === undefined ? 0 : previous.time ?? previous.number
  return removed.some(({ cid, removedAt }) => cid === version.content && removedAt > since) ? 'complete' : undefined
}
