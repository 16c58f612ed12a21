/**
 * Reads the content of a pin with plain file names, also if they are stored encrypted. A path into such content is never
 * sent, and never encrypted: each folder on the way is listed, and only its stored segments are requested.
 */
import type { ContentOptions } from '../../src/api/client/content.ts'
import { plainEntries, plainNode } from '../../src/api/client/name-client/plain-names.ts'
import { ApiError } from '../../src/api/errors.ts'
import { LruMap } from '../../src/base/collections/bounded-map.ts'
import { type NameCipher, namesHidden, withPlainNames } from '../../src/content/encryption/hidden-names.ts'
import { tagLength } from '../../src/content/versions/version-ids.ts'
import { quoted } from '../system/shell.ts'
import { UsageError } from '../system/usage-error.ts'
import { type ContentSource, sourceOf, whileReading } from './content-source.ts'
import type { ClientContext } from './context.ts'
import { acceptedKeyOf, findNameCipher } from './name-keys.ts'
import { enclosingPin, type NamedPin, type Target } from './named-pins.ts'

export interface TargetSource extends ContentSource {
  /** Returns a content path with its segments as they are stored. */
  readonly storedPath: (path: string, options: ContentOptions) => Promise<string>
}

/** The stored segments of a folder by their plain names. With `error`, some are missing. */
interface Segments {
  readonly stored: ReadonlyMap<string, string>
  readonly error?: Error
}

/** The folders that a command has listed last, by their stored paths. */
const listings = new WeakMap<ClientContext, LruMap<string, Promise<Segments>>>()
const rememberedFolders = 256

/** Returns the cipher for the file names of a pin, or undefined if they are visible. Throws if the user lacks the key. */
export async function nameCipherOfPin (
  context: ClientContext,
  { name, cid, mark, published }: NamedPin
): Promise<NameCipher | undefined> {
  if (mark?.nameKey === undefined) return undefined
  const cipher = await findNameCipher(context, { name, nameKey: mark.nameKey })
  if (cipher !== undefined) return cipher
  const argument = quoted(published === undefined ? `${name}@${cid.slice(-tagLength)}` : name)
  const from = context.backup === undefined ? '' : ' --backup FOLDER'
  throw namesHidden(name, `Give the key once, as in: ${context.program} ls ${argument}${from} --identity KEYFILE`)
}

/**
 * Splits a CID or a content path into the top of the pin's content or one of its folders, and the segments below it.
 * Returns undefined for the root of a version and for its record, whose names are not encrypted.
 */
export function splitInside (
  { cid, version }: NamedPin,
  path: string
): readonly [top: string, segments: readonly string[]] | undefined {
  const [root = '', ...segments] = path.replace(/^\/ip(?:fs|ld)\//, '').split('/').filter((segment) => segment !== '')
  if (version === undefined || root !== cid) return [`/ipfs/${root}`, segments]
  if (['', 'record.json'].includes(segments.join('/'))) return undefined
  return [`/ipfs/${root}/content`, segments[0] === 'content' ? segments.slice(1) : segments]
}

/** Returns a source for the paths and CIDs in the content of a target. It takes and yields plain file names. */
export function targetSource (context: ClientContext, target: Omit<Target, 'path'>): TargetSource {
  const [source, pin] = [sourceOf(context, target.reader), enclosingPin(target)]
  if (pin === undefined) return { ...source, storedPath: async (path) => await Promise.resolve(path) }

  const rethrow = async (error: unknown): Promise<never> => {
    const cipher = await nameCipherOfPin(context, pin).catch(() => undefined)
    throw cipher === undefined ? error : withPlainNames(cipher, error)
  }

  const segmentsIn = async (folder: string, timeout: number | undefined): Promise<Segments> =>
    await whileReading(context.signal, async (signal) => {
      const stored = new Map<string, string>()
      try {
        const cipher = await nameCipherOfPin(context, pin)
        const node = await source.node(folder, { signal, timeout })
        if (node.kind !== 'directory') return { stored }
        const decrypt = cipher?.decrypt ?? ((name: string) => name)
        for await (
          const _ of plainEntries(node.entries, decrypt, (name, segment) => stored.getOrInsert(name, segment))
        );
        return { stored }
      } catch (error) {
        if (error instanceof Error) return { stored, error }
        throw error
      }
    })

  async function storedSegment (folder: string, name: string, { timeout }: ContentOptions) {
    const known = listings.getOrInsertComputed(context, () => new LruMap(rememberedFolders))
    const listing = known.get(folder) ?? segmentsIn(folder, timeout)
    known.set(folder, listing)
    const { stored, error } = await listing
    if (error === undefined) return stored.get(name)
    // The next attempt may read the whole folder.
    known.delete(folder)
    if (stored.has(name)) return stored.get(name)
    return await rethrow(error)
  }

  const storedPath: TargetSource['storedPath'] = async (path, options) => {
    const [top = path, segments = []] = splitInside(pin, path) ?? []
    // A writer of the name can replace its versions by one with visible names, which must not change what is sent.
    const isSecret = segments.length > 0
      && (pin.hasSecretPaths === true || await acceptedKeyOf(context, pin.name) !== undefined)
    if (!isSecret) return path
    let result = top
    for (const name of segments) {
      const stored = await storedSegment(result, name, options)
      if (stored === undefined) throw notFound(context, path)
      result += `/${stored}`
    }
    return result
  }

  return {
    storedPath,
    car: async (path, options) => await source.car(await storedPath(path, options), options).catch(rethrow),
    node: async (path, options) => {
      const node = await source.node(await storedPath(path, options), options).catch(rethrow)
      if (splitInside(pin, path) === undefined) return node
      return await plainNode(node, async () => await nameCipherOfPin(context, pin))
    }
  }
}

/** Returns the error that the cluster or a backup reports for a missing path. */
function notFound ({ backup }: ClientContext, path: string): Error {
  const [message, code] = [`${path} was not found`, { errorCode: 'path_not_found' } as const]
  return backup === undefined ? new ApiError(404, message, code) : Object.assign(new UsageError(message), code)
}
