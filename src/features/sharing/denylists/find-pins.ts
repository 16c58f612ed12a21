/** Finds the pins that contain a file or folder. */
import type { CID } from 'multiformats/cid'
import { mapInOrder } from '../../../base/async/concurrently.ts'
import { type AbortOptions, errorText } from '../../../base/component.ts'
import { errorCodeOf } from '../../../base/error-codes.ts'
import { UnixFsImport } from '../../../content/adder/unixfs-import.ts'
import { readContent } from '../../../content/ipfs/dag/content-reader.ts'
import { ContentSearch } from '../../../content/ipfs/dag/find-content.ts'
import { aliasesOf } from '../../../content/ipfs/dag/plain-file.ts'
import { blockKey, mayHaveLinks } from '../../../model/blocks/block.ts'
import type { PinEditing } from '../../../model/pin/editing.ts'
import { defaultPinOptions, type Pin } from '../../../model/pin/pin.ts'
import type { PinsetReader } from '../../../pinset/reader/pinset.ts'
import { clusterReader, type ClusterReaderComponents } from '../cluster-reader.ts'

export interface FindComponents extends ClusterReaderComponents {
  readonly removedPins: PinEditing['removedPins'] | undefined
  readonly pinset: Pick<PinsetReader, 'pins'>
}

export interface Searched {
  readonly pin: Pin
  readonly isRemoved: boolean
  readonly paths: readonly string[]
  /** Set if the pin could not be searched. */
  readonly error?: string
}

/** Returns a CID, and that of the same file without its attributes if a reachable machine has its root block. */
export async function storedAliases (
  components: ClusterReaderComponents,
  cid: CID,
  { signal }: AbortOptions
): Promise<readonly CID[]> {
  const read = clusterReader(components, { allocations: [] })
  const bytes = mayHaveLinks(cid) ? await read(cid, { signal }).catch(() => signal?.throwIfAborted()) : undefined
  return bytes ? aliasesOf({ cid, bytes }) : [cid]
}

/**
 * Returns the CIDs that a stored file gets from `add` and from `publish` with each of its chunkers. It reads the file
 * for each. Returns none for a folder, or if no reachable machine has the root block.
 */
export async function defaultCids (
  components: ClusterReaderComponents,
  cid: CID,
  { signal }: AbortOptions
): Promise<readonly CID[]> {
  const file = await readContent(cid.toString(), clusterReader(components, { allocations: [] }), { signal })
    .catch(() => signal?.throwIfAborted())
  const cids: CID[] = []
  for (const params of [{ cidVersion: 0 }, { cidVersion: 1 }, { cidVersion: 1, chunker: 'buzhash' }] as const) {
    if (file?.kind !== 'file') break
    const hashing = new UnixFsImport({ pin: defaultPinOptions, ...params }, () => undefined, () => undefined)
    cids.push((await hashing.file({ kind: 'file', path: '', content: file.content() })).cid)
  }
  return cids
}

/** Yields the result for each pin, and then for each removed pin. */
export async function* searchPins (
  components: FindComponents,
  wanted: readonly CID[],
  { signal }: AbortOptions
): AsyncGenerator<Searched> {
  const [search, keys] = [new ContentSearch(wanted), new Set(wanted.map(blockKey))]
  async function* all (): AsyncGenerator<Pick<Searched, 'pin' | 'isRemoved'>> {
    for await (const pin of components.pinset.pins({ signal })) {
      if (pin.type === 'pin' || pin.type === 'meta-pin') yield { pin, isRemoved: false }
    }
    for await (const { pin } of components.removedPins?.({ signal }) ?? []) yield { pin, isRemoved: true }
  }
  yield* mapInOrder(all(), async ({ pin, isRemoved }): Promise<Searched> => {
    if (pin.maxDepth === 0 && pin.type === 'pin') {
      return { pin, isRemoved, paths: keys.has(blockKey(pin.cid)) ? [''] : [] }
    }
    try {
      return { pin, isRemoved, paths: await search.pathsIn(pin.cid, clusterReader(components, pin), { signal }) }
    } catch (error) {
      signal?.throwIfAborted()
      // The content of a removed pin is deleted sooner or later. An erasure reports a machine that still has the blocks.
      const isGone = isRemoved && errorCodeOf(error) === 'content_unavailable'
      return { pin, isRemoved, paths: [], ...!isGone && { error: errorText(error) } }
    }
  })
}
