/** Decides whether kubo may delete its corrupt blocks: every one that a pin needs must have a replacement. */
import type { CID } from 'multiformats/cid'
import type { AbortOptions } from '../../../../base/component.ts'
import { plural } from '../../../../base/encoding/counts.ts'
import { blockKey, mayHaveLinks } from '../../../../model/blocks/block.ts'
import type { Block } from '../../../../model/blocks/connector.ts'
import { type BlockReader, type BlockResult, checkDag, isCorrupt } from '../../dag/check-dag.ts'
import { FinishedNodes } from '../../dag/finished-nodes.ts'
import { type BadBlocks, maxReplacedBytes } from './bad-blocks.ts'
import type { Dag } from './damaged-pins.ts'
import { linksReader } from './links-reader.ts'

export interface ReplacementsComponents {
  readonly blocks: BadBlocks
  readonly read: (cid: CID, options: AbortOptions) => Promise<BlockResult>
  /** Yields the pins that kubo has, including those that the cluster does not know. */
  readonly heldDags: (options: AbortOptions) => AsyncIterable<Dag>
  /** Yields the DAGs that may be incomplete: the pins that kubo should have, and its MFS. */
  readonly wantedDags: (options: AbortOptions) => AsyncIterable<Dag>
}

export interface ReplacementOptions extends AbortOptions {
  /** Returns a block from another peer, if one has it. */
  readonly fetch?: ((cid: CID, options: AbortOptions) => Promise<Uint8Array | undefined>) | undefined
}

const refusal = (reason: string): Error =>
  new Error(
    `kubo replaces all corrupt blocks together, and ${reason}. Add or restore the other files that "pinswarm status --filter error" lists. To delete those blocks instead, run pinswarm ipfs verify --full --repair`
  )

/** The replacements for one repair. */
export class Replacements {
  readonly #components: ReplacementsComponents
  readonly #dags: readonly Dag[]
  readonly #options: ReplacementOptions
  readonly #found: Map<string, Block>
  #bytes = 0

  /** `dags` are being repaired, and may not be pinned yet. `given` are replacements that the caller has. */
  constructor (
    components: ReplacementsComponents,
    dags: readonly Dag[],
    given: readonly Block[],
    options: ReplacementOptions
  ) {
    this.#components = components
    this.#dags = dags
    this.#options = options
    this.#found = new Map(given.map((block) => [blockKey(block.cid), block]))
  }

  get blocks (): readonly Block[] {
    return [...this.#found.values()]
  }

  /** Collects the intact bytes of all known corrupt blocks that a pin needs, or rejects. */
  async require (): Promise<void> {
    const { blocks, read } = this.#components
    const { signal } = this.#options
    if (blocks.isFull) throw refusal('there are too many to keep track of')
    const lacking = new Set<string>()
    for (const cid of blocks.all()) {
      if (this.#found.has(blockKey(cid)) || !isCorrupt(await read(cid, { signal }))) continue
      if (this.#add(cid, await blocks.replacementOf(cid)) === undefined) lacking.add(blockKey(cid))
    }
    const count = lacking.size === 0 ? 0 : await this.#countIrreplaceable(lacking)
    if (count > 0) throw refusal(`${plural(count, 'block has', 'blocks have')} no intact copy`)
  }

  /** Fetches those of the `lacking` blocks that a pin needs. Returns how many of them no peer has. */
  async #countIrreplaceable (lacking: Set<string>): Promise<number> {
    const { read, heldDags, wantedDags } = this.#components
    const { signal } = this.#options
    const needed = new Set<string>()
    const finished = new FinishedNodes()
    let hasUnknownLinks = false
    const walk = async (dag: Dag, isHeld: boolean): Promise<void> => {
      // The links of a bad block are read from its replacement, because more corrupt blocks may be below it.
      const reader: BlockReader = {
        get: async (cid, options, depth) => {
          const found = await read(cid, options)
          if (found instanceof Uint8Array) return found
          const key = blockKey(cid)
          const isLacking = lacking.has(key)
          // Missing blocks are normal until kubo has the pin.
          const bytes = this.#found.get(key)?.bytes
            ?? (isLacking || isHeld ? await this.#fetch(cid, options) : undefined)
          if (bytes !== undefined) lacking.delete(key)
          else if (isLacking) needed.add(key)
          else hasUnknownLinks ||= isHeld && mayHaveLinks(cid) && depth !== dag.maxDepth
          return bytes ?? found
        }
      }
      await checkDag(dag, linksReader(reader, dag.maxDepth, (cid) => lacking.has(blockKey(cid))), {
        signal,
        skips: (_, node) => finished.has(node),
        onIntact: (nodes) => finished.add(nodes),
        onDamage: () => true
      })
    }
    for await (const dag of heldDags({ signal })) await walk(dag, true)
    for (const dag of this.#dags) await walk(dag, false)
    for await (const dag of wantedDags({ signal })) await walk(dag, false)
    // Below a block whose links are unknown, any block may be needed.
    return [...lacking].filter((key) => hasUnknownLinks || needed.has(key)).length
  }

  async #fetch (cid: CID, options: AbortOptions): Promise<Uint8Array | undefined> {
    return this.#bytes < maxReplacedBytes ? this.#add(cid, await this.#options.fetch?.(cid, options)) : undefined
  }

  /** Keeps and returns the bytes, unless they exceed the limit. */
  #add (cid: CID, bytes: Uint8Array | undefined): Uint8Array | undefined {
    if (bytes === undefined || (this.#bytes += bytes.length) > maxReplacedBytes) return undefined
    this.#found.set(blockKey(cid), { cid, bytes })
    return bytes
  }
}
