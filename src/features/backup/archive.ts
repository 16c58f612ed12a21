/** The data model of a backup: a list of files, and an archive of their blocks. */
import type { CID } from 'multiformats/cid'
import type { AbortOptions } from '../../base/component.ts'
import { asList, asObject, encodeJson, parseJson } from '../../base/encoding/go/json.ts'
import { DecodeError } from '../../base/errors.ts'
import { walkDag } from '../../content/ipfs/dag/dag-walk.ts'
import type { BlockGet } from '../../content/ipfs/dag/resolve.ts'
import { inlineBlock, isSupportedCodec, linksOf } from '../../model/blocks/block.ts'
import type { Block } from '../../model/blocks/connector.ts'
import { UnsupportedCodecError } from '../../model/blocks/errors.ts'
import { pinFromJson, pinToJson } from '../../model/pin/pin-json.ts'
import type { Pin } from '../../model/pin/pin.ts'

export interface BackupFile {
  readonly pin: Pin
  /** The shards and the cluster DAG of sharded content. Empty if the pin is not sharded, or if listing them failed. */
  readonly parts: readonly Pin[]
}

export interface BlockArchive {
  /** Describes a block without reading it. Returns undefined if it is missing or known to be damaged. */
  readonly stat: (cid: CID) => { readonly size: number, readonly hasLinks: boolean } | undefined
  /** Returns the verified bytes, or undefined if the block is missing or damaged. */
  readonly get: (cid: CID) => Promise<Uint8Array | undefined>
  /** Stores a block that the caller has verified. Does nothing if `stat` already finds the block. */
  readonly put: (block: Block) => Promise<void>
}

/** Thrown when a single file cannot be backed up or restored. Any other error ends the whole run. */
export class IncompleteFileError extends Error {
  override name = 'IncompleteFileError'
}

const missingFromBackup = (cid: CID): IncompleteFileError =>
  new IncompleteFileError(`block ${cid.toString()} is missing or damaged in the backup`)

/** Returns a reader that rejects with IncompleteFileError if a block is missing or damaged. */
export const blocksIn = (archive: BlockArchive): BlockGet => async (cid, { signal }) => {
  signal?.throwIfAborted()
  return inlineBlock(cid) ?? await archive.get(cid) ?? await Promise.reject(missingFromBackup(cid))
}

/**
 * Converts a pin to JSON without its allocations. They mean nothing to another cluster, and can change while the file
 * stays the same.
 */
const portable = (pin: Pin) => ({ ...pinToJson({ ...pin, allocations: [] }) })

/** Encodes a file as one line of JSON, without the newline. */
export const encodeFile = ({ pin, parts }: BackupFile): string =>
  encodeJson({ ...portable(pin), ...parts.length > 0 && { parts: parts.map(portable) } })

export function decodeFile (line: string): BackupFile {
  const { parts, ...pin } = asObject(parseJson(line), 'pin')
  return { pin: pinFromJson(pin), parts: asList(parts, 'parts').map((part) => pinFromJson(part)) }
}

/** Returns the pins that cover the blocks of a file: its parts if it is sharded, and otherwise its own pin. */
export function contentPins ({ pin, parts }: BackupFile): readonly Pin[] {
  if (pin.type !== 'meta-pin') return [pin]
  if (parts.length === 0) throw new IncompleteFileError('its list of shards could not be read from the cluster')
  return parts
}

/**
 * Visits the blocks of a pin, the root first. `get` returns each block, or undefined for one whose links are not needed.
 * Throws IncompleteFileError if the links of a block cannot be followed.
 */
export async function walkPin (
  { cid: root, maxDepth }: Pin,
  get: (cid: CID, options: AbortOptions, followsLinks: boolean) => Promise<Uint8Array | undefined>,
  { signal }: AbortOptions
): Promise<void> {
  await walkDag(root, async (cid, options, followsLinks) => {
    if (followsLinks && !isSupportedCodec(cid)) throw new IncompleteFileError(new UnsupportedCodecError(cid).message)
    return await get(cid, options, followsLinks)
  }, { maxDepth, concurrency: 8, signal }).catch((cause: unknown) => {
    throw cause instanceof DecodeError ? new IncompleteFileError(cause.message, { cause }) : cause
  })
}

/** Returns the reason why the cluster's pin of the same CID cannot keep all blocks of `pin`, if there is one. */
export const depthConflict = (pin: Pin, existing: Pin): string | undefined =>
  existing.type === 'pin' && existing.maxDepth === 0 && (pin.type !== 'pin' || pin.maxDepth !== 0)
    ? 'the cluster has a direct pin of it, which keeps only one block. Remove that pin'
    : undefined

export interface ArchiveWalkOptions extends AbortOptions {
  /** Receives the links of each block before they are followed. */
  readonly onLinks?: ((cids: readonly CID[]) => Promise<void>) | undefined
}

/**
 * Walks the DAG of a pin in the archive, and returns the total size of the archived blocks. Only blocks with links are
 * read. `onMissing` is called for each block that the archive lacks, and returns its bytes, or undefined to skip it.
 */
export async function walkArchived (
  pin: Pin,
  archive: BlockArchive,
  { signal, onLinks }: ArchiveWalkOptions,
  onMissing = async (cid: CID): Promise<Uint8Array | undefined> => await Promise.reject(missingFromBackup(cid))
): Promise<number> {
  let size = 0
  await walkPin(pin, async (cid, _, followsLinks) => {
    const known = archive.stat(cid)
    size += known?.size ?? 0
    if (known !== undefined && !(known.hasLinks && followsLinks)) return undefined
    const bytes = inlineBlock(cid) ?? await archive.get(cid) ?? await onMissing(cid)
    if (bytes !== undefined && followsLinks) await onLinks?.(linksOf(cid, bytes))
    return bytes
  }, { signal })
  return size
}
