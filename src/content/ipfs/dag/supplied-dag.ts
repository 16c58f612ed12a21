/**
 * Checks and measures a DAG whose blocks come from an untrusted source, in any order. It reads no store, so the DAG is
 * complete only if the source has supplied every block.
 */
import * as dagPb from '@ipld/dag-pb'
import type { CID } from 'multiformats/cid'
import { formatCount } from '../../../base/encoding/counts.ts'
import { CodedError } from '../../../base/error-codes.ts'
import { hasPbLinks, inlineBlock, isSupportedCodec, matchesCid, repeatedLinksOf } from '../../../model/blocks/block.ts'
import type { Block } from '../../../model/blocks/connector.ts'
import { nodeOf } from './dag-walk.ts'
import { pathBelow } from './path-below.ts'
import { unixFsNode } from './unixfs-node.ts'

/** The limits for the number of blocks, counting repeats, and for the number of links from the root to a block. */
export const [maxBlocks, maxDepth] = [1_000_000, 256]
/** The shortest digest in bytes. With SHA-1, a source could replace a checked block by a colliding one. */
const minDigest = 28

interface Link {
  readonly key: string
  /** The size of the linked DAG that a dag-pb block declares. */
  readonly size?: number | undefined
  /** The length of the linked part that a file declares. */
  readonly length?: number | undefined
  /** Set if the link is an entry of a folder. */
  readonly entry?: { readonly name: string, readonly cid: CID } | undefined
}

export interface Measure {
  /** The size of all blocks in bytes, counting repeats. */
  readonly size: number
  readonly blocks: number
  /** The number of files and folders below the root, counting repeats. */
  readonly entries: number
  readonly depth: number
}

interface Node {
  readonly size: number
  /** The length of the content, if the block is a file or a part of one. */
  readonly length: number | undefined
  readonly isFolder: boolean
  readonly links: readonly Link[]
  measure?: Measure
}

const refusal = (reason: string): Error =>
  new CodedError(`the content is refused, because ${reason}`, { errorCode: 'invalid_request' })
const tooManyBlocks = (): Error => refusal(`it has more than ${formatCount(maxBlocks)} blocks, counting repeats`)
const tooDeep = (): Error => refusal(`its blocks are nested more than ${maxDepth} levels deep`)

export class SuppliedDag {
  readonly #nodes = new Map<string, Node>()
  readonly #checkEntries: (count: number) => void
  #linkCount = 0
  #entryCount = 0

  /** `checkEntries` receives the number of files and folders that are known so far. It can throw. */
  constructor (checkEntries: (count: number) => void) {
    this.#checkEntries = checkEntries
  }

  /** Throws unless a block matches its CID, and can be decoded. */
  async add ({ cid, bytes }: Block): Promise<void> {
    if (inlineBlock(cid) === undefined && cid.multihash.size < minDigest) throw refusal(`${cid} has a weak hash`)
    if (!await matchesCid(cid, bytes)) throw refusal(`the block ${cid} does not match its hash`)
    this.#decode({ cid, bytes }, 0)
  }

  /** Returns true if a block that was added is a folder, or a shard of one. */
  isFolder (cid: CID): boolean {
    return this.#nodes.get(nodeOf(cid))?.isFolder === true
  }

  /** Throws unless the blocks are exactly those of `root`, and declare true sizes. */
  measure (root: CID): Measure {
    this.#decodeInline(root, 0)
    const measure = this.#measure(nodeOf(root), 0)
    if ([...this.#nodes.values()].some((node) => node.measure === undefined)) {
      throw refusal('it has blocks to which its root does not link')
    }
    return measure
  }

  /** Yields the files and folders below a root that was measured, parents first. */
  *paths (root: CID | string, parent = ''): Generator<{ readonly path: string, readonly cid: CID }> {
    const node = this.#nodes.get(typeof root === 'string' ? root : nodeOf(root))
    for (const { key, entry } of node?.isFolder === true ? node.links : []) {
      const path = entry === undefined ? parent : pathBelow(parent, entry.name)
      if (entry !== undefined) yield { path, cid: entry.cid }
      yield* this.paths(key, path)
    }
  }

  #decodeInline (cid: CID, depth: number): void {
    const bytes = inlineBlock(cid)
    if (bytes !== undefined) this.#decode({ cid, bytes }, depth)
  }

  #decode (block: Block, depth: number): void {
    const [{ cid, bytes }, key] = [block, nodeOf(block.cid)]
    if (this.#nodes.has(key)) return
    if (depth > maxDepth) throw tooDeep()
    if (!isSupportedCodec(cid)) throw refusal(`the codec of ${cid} is not supported`)
    const node = unixFsNode(cid, bytes)
    const declared = hasPbLinks(block) || node.kind !== 'file' && cid.code === dagPb.code
      ? dagPb.decode(bytes).Links
      : undefined
    const cids = declared?.map(({ Hash }) => Hash) ?? repeatedLinksOf(cid, bytes)
    if (Math.max(this.#linkCount += cids.length, this.#nodes.size) >= maxBlocks) throw tooManyBlocks()
    const isFolder = node.kind === 'directory' || node.kind === 'shard'
    const links = cids.map((link, at): Link => {
      const name = isFolder ? node.links[at]?.name.slice(node.kind === 'shard' ? node.prefixLength : 0) : undefined
      // A link of a shard that has no name leads to another shard.
      const isEntry = name !== undefined && (name !== '' || node.kind === 'directory')
      if (isEntry) this.#checkEntries(++this.#entryCount)
      this.#decodeInline(link, depth + 1)
      return {
        key: nodeOf(link),
        size: declared && (declared[at]?.Tsize ?? 0),
        length: node.kind === 'file' ? Number(node.parts[at]?.size) : undefined,
        entry: isEntry ? { name, cid: link } : undefined
      }
    })
    const length = node.kind === 'file' ? Number(node.size) : node.kind === 'raw' ? bytes.length : undefined
    this.#nodes.set(key, { size: bytes.length, length, isFolder, links })
  }

  #measure (key: string, depth: number): Measure {
    const node = this.#nodes.get(key)
    if (node === undefined) throw refusal('it is incomplete. Every block below its root must be included')
    if (depth + (node.measure?.depth ?? 0) > maxDepth) throw tooDeep()
    if (node.measure !== undefined) return node.measure
    const total = { size: node.size, blocks: 1, entries: 0, depth: 0 }
    for (const link of node.links) {
      const below = this.#measure(link.key, depth + 1)
      const isTrue = (link.size ?? below.size) === below.size
        && (link.length === undefined || link.length === this.#nodes.get(link.key)?.length)
      if (!isTrue) throw refusal('a block declares a false size for one of its links')
      total.size += below.size
      total.blocks += below.blocks
      total.entries += below.entries + Number(link.entry !== undefined)
      total.depth = Math.max(total.depth, below.depth + 1)
    }
    if (total.blocks > maxBlocks) throw tooManyBlocks()
    this.#checkEntries(total.entries)
    return node.measure = total
  }
}
