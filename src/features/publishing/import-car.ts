/** Stores the content of a version from a CAR file, which must have all of it. */
import type { CID } from 'multiformats/cid'
import type { AbortOptions } from '../../base/component.ts'
import { readCar } from '../../content/adder/car.ts'
import type { PutBlock } from '../../content/adder/directory.ts'
import type { Linked } from '../../content/adder/linked.ts'
import { SuppliedDag } from '../../content/ipfs/dag/supplied-dag.ts'
import { blockKey, inlineBlock } from '../../model/blocks/block.ts'
import type { Limits } from './account-limits.ts'
import { checkEntries, checkPath } from './folder-limits.ts'
import type { SharedContentCheck } from './shared-content.ts'
import { invalidRequest } from './sources.ts'

export interface CarImport extends AbortOptions {
  readonly put: PutBlock
  /** The limits of an account, if they apply. */
  readonly limits: Limits | undefined
  /** Set if the content is to be shared. */
  readonly check: SharedContentCheck | undefined
}

/** The checks of shared content read a few small files, whose paths are known only at the end. These limits are in bytes. */
const [maxKeptBlock, maxKept] = [65_536, 32 * 2 ** 20]

/** Returns the root, with the number of files and folders below it. */
export async function importCar (
  content: AsyncIterable<Uint8Array>,
  { put, limits, check, signal }: CarImport
): Promise<Linked & { readonly entries: number }> {
  const { roots: [root, ...others], blocks } = await readCar(content)
  if (root === undefined || others.length > 0) throw invalidRequest('upload', 'must be a CAR file with one root')
  const dag = new SuppliedDag((count) => limits && checkEntries(count, limits))
  const kept = new Map<string, Uint8Array>()
  let keptBytes = 0
  for await (const block of blocks) {
    const { cid, bytes } = block
    await dag.add(block)
    check?.block(bytes)
    if (check && bytes.length <= maxKeptBlock && !dag.isFolder(cid) && (keptBytes += bytes.length) <= maxKept) {
      kept.set(blockKey(cid), bytes)
    }
    if (inlineBlock(cid) === undefined) await put(block)
  }
  const { size, entries } = dag.measure(root)
  for (const { path, cid } of dag.paths(root)) {
    if (limits !== undefined) checkPath(path)
    check?.path(path)
    if (check?.checkOf(path) === undefined || dag.isFolder(cid)) continue
    const read = async (part: CID): Promise<Uint8Array> =>
      inlineBlock(part) ?? kept.get(blockKey(part)) ?? await Promise.reject(
        invalidRequest('upload', `is too large to check ${JSON.stringify(path)} for secrets. Share it as a folder`)
      )
    await check.stored(path, cid, read, { signal })
  }
  return { cid: root, size, entries }
}
