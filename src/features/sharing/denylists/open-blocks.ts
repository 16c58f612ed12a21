/** Finds the blocks of a public pin that can be reached without passing through denied content. */
import type { CID } from 'multiformats/cid'
import { LruMap } from '../../../base/collections/bounded-map.ts'
import { FingerprintSet } from '../../../base/collections/fingerprint-set.ts'
import type { AbortOptions } from '../../../base/component.ts'
import { nodeOf, walkDag } from '../../../content/ipfs/dag/dag-walk.ts'
import { smallPartsOf } from '../../../content/ipfs/dag/find-content.ts'
import { plainCidOf } from '../../../content/ipfs/dag/plain-file.ts'
import type { BlockGet } from '../../../content/ipfs/dag/resolve.ts'
import { blockKey, mayHaveLinks } from '../../../model/blocks/block.ts'
import type { Denied } from '../../../model/blocks/denial.ts'
import type { Pin } from '../../../model/pin/pin.ts'

/** The number of pins whose result is kept. Only a pin with denied content takes more than its key. */
const maxPins = 10_000

/** Returns the reachable blocks, or undefined if nothing in the DAG is denied. */
async function reachableIn (
  root: CID,
  denied: Denied,
  read: BlockGet,
  { signal }: AbortOptions
): Promise<FingerprintSet | undefined> {
  const [reachable, leaves] = [new FingerprintSet(), new Set<string>()]
  let hasDenied = false
  await walkDag(root, async (cid, options) => {
    const isLeaf = leaves.delete(nodeOf(cid)) || !mayHaveLinks(cid)
    const isDenied = await denied.has(cid)
    const bytes = isDenied || isLeaf ? undefined : await read(cid, options)
    const plain = bytes && plainCidOf({ cid, bytes })
    if (isDenied || (plain !== undefined && await denied.has(plain))) return void (hasDenied = true)
    reachable.add(blockKey(cid))
    for (const part of bytes === undefined ? [] : smallPartsOf({ cid, bytes })) leaves.add(nodeOf(part))
    return bytes
  }, { maxDepth: -1, concurrency: 4, ignoreBroken: true, signal })
  return hasDenied ? reachable : undefined
}

/** Walks each pin once per state of the rules, when one of its inner blocks is first requested by CID. */
export class OpenBlocks {
  readonly #readerOf: (pin: Pin) => BlockGet
  readonly #lifetime: AbortOptions
  readonly #results = new WeakMap<Denied, LruMap<string, { walk?: Promise<FingerprintSet | undefined> }>>()

  /** A walk outlasts the request that has started it, so that a visitor cannot make it start again and again. */
  constructor (readerOf: (pin: Pin) => BlockGet, lifetime: AbortOptions) {
    this.#readerOf = readerOf
    this.#lifetime = lifetime
  }

  /** Rejects if the pin cannot be read. */
  async has (pin: Pin, cid: CID, denied: Denied): Promise<boolean> {
    const results = this.#results.get(denied) ?? new LruMap(maxPins)
    this.#results.set(denied, results)
    const result = results.get(pin.cid.toString()) ?? {}
    results.set(pin.cid.toString(), result)
    result.walk ??= reachableIn(pin.cid, denied, this.#readerOf(pin), this.#lifetime).catch((error: unknown) => {
      delete result.walk
      throw error
    })
    return (await result.walk)?.has(blockKey(cid)) !== false
  }
}
