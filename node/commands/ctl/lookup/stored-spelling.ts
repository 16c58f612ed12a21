/** Finds a path in stored content whose names are in another Unicode form than the user typed. */
import { errorCodeOf } from '../../../../src/base/error-codes.ts'
import { spellerOf, spellings } from '../../../../src/model/pin/name-matching.ts'
import { type ContentSource, peek, whileReading } from '../../../client/content-source.ts'

interface Options {
  readonly signal: AbortSignal
  readonly timeout?: number | undefined
}

const namesIn = async (source: ContentSource, path: string, { signal, timeout }: Options): Promise<Set<string>> =>
  await whileReading(signal, async (reading) => {
    const [node, names] = [await source.node(path, { signal: reading, timeout }), new Set<string>()]
    for await (const { name } of node.kind === 'directory' ? node.entries : []) names.add(name)
    return names
  })

/**
 * Returns a content path as it is stored. A folder is listed only if the path does not exist as it is. After an error,
 * `path` is returned, so that the caller's own request reports the problem.
 */
export async function storedSpelling (source: ContentSource, path: string, options: Options): Promise<string> {
  if (spellings(path).length === 1) return path
  const isMissing = await peek(source, path, options).then(
    () => false,
    (error: unknown) => errorCodeOf(error) === 'path_not_found'
  )
  const segments = path.split('/')
  for (const [at, name] of isMissing ? segments.entries() : []) {
    if (spellings(name).length === 1) continue
    const names = await namesIn(source, segments.slice(0, at).join('/'), options).catch(() => undefined)
    if (names === undefined) return path
    segments[at] = spellerOf(names)(name)
  }
  return segments.join('/')
}
