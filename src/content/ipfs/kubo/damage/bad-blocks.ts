/**
 * The blocks that a read found corrupt or missing in kubo, and the intact bytes that uploads have supplied for them.
 *
 * /bad-block/<block key>    the CID of the block
 * /replacement/<block key>  its intact bytes, until kubo has them
 */
import type { CID } from 'multiformats/cid'
import { prefixRange } from '../../../../base/store/store.ts'
import { blockKey, matchesCid } from '../../../../model/blocks/block.ts'
import type { Block } from '../../../../model/blocks/connector.ts'
import { SavedCids, type SavedCidsComponents } from './saved-cids.ts'

/** Limits the memory. Beyond this number, `isFull` is true, and further blocks are not recorded. */
const maxBlocks = 100_000
/** The maximum total size of the replacements, in bytes. They share a disk with the pinset, and are written at once. */
export const maxReplacedBytes = 256 * 1024 * 1024
const replacementPrefix = '/replacement'

const keyOf = (cid: CID): string => `/${blockKey(cid)}`

export class BadBlocks {
  readonly #components: SavedCidsComponents
  readonly #blocks: SavedCids
  /** The sizes of the stored replacements, by key. */
  readonly #sizes = new Map<string, number>()
  #bytes = 0

  constructor (components: SavedCidsComponents) {
    this.#components = components
    this.#blocks = new SavedCids(components, '/bad-block')
  }

  get size (): number {
    return this.#blocks.cids.size
  }

  get isFull (): boolean {
    return this.size >= maxBlocks
  }

  async load (): Promise<void> {
    await this.#blocks.load()
    for await (const entries of this.#components.store.entries(prefixRange(`${replacementPrefix}/`))) {
      for (const [name, { length }] of entries) this.#count(name.slice(replacementPrefix.length), length)
    }
    for (const key of this.#sizes.keys()) if (!this.#blocks.cids.has(key)) await this.#dropReplacement(key)
  }

  async save (): Promise<void> {
    await this.#blocks.save()
  }

  all (): readonly CID[] {
    return [...this.#blocks.cids.values()]
  }

  has (cid: CID): boolean {
    return this.size > 0 && this.#blocks.cids.has(keyOf(cid))
  }

  /** Returns true if the block is new in the list. */
  add (cid: CID): boolean {
    if (this.isFull || this.has(cid)) return false
    this.#blocks.set(keyOf(cid), cid)
    return true
  }

  async delete (cid: CID): Promise<void> {
    if (!this.has(cid)) return
    this.#blocks.set(keyOf(cid), undefined)
    await this.dropReplacement(cid)
  }

  /** Keeps the bytes of a recorded block, if they match its CID and the limit allows it. */
  async keepReplacement ({ cid, bytes }: Block): Promise<void> {
    const key = keyOf(cid)
    if (!await matchesCid(cid, bytes) || !this.has(cid) || this.#bytes + bytes.length > maxReplacedBytes) return
    this.#count(key, bytes.length)
    await this.#components.store.batch([{ type: 'put', key: replacementPrefix + key, value: bytes }], { sync: true })
  }

  async replacementOf (cid: CID): Promise<Uint8Array | undefined> {
    const bytes = await this.#components.store.get(replacementPrefix + keyOf(cid))
    return bytes !== undefined && await matchesCid(cid, bytes) ? bytes : undefined
  }

  /** Returns the blocks for which a replacement is kept. */
  withReplacement (): readonly CID[] {
    return [...this.#sizes.keys()].flatMap((key) => this.#blocks.cids.get(key) ?? [])
  }

  async dropReplacement (cid: CID): Promise<void> {
    await this.#dropReplacement(keyOf(cid))
  }

  async #dropReplacement (key: string): Promise<void> {
    if (!this.#sizes.has(key)) return
    this.#count(key, 0)
    this.#sizes.delete(key)
    // If this fails, the next start deletes the record.
    await this.#components.store.batch([{ type: 'del', key: replacementPrefix + key }]).catch(() => {})
  }

  #count (key: string, size: number): void {
    this.#bytes += size - (this.#sizes.get(key) ?? 0)
    this.#sizes.set(key, size)
  }
}
