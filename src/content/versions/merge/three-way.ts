/**
 * Merges two folders that derive from a common base. A path that only one side has changed takes that change, and a
 * change wins over a removal. If both sides have changed a path, both files stay, and ours keeps the path.
 */
import { mapInOrder } from '../../../base/async/concurrently.ts'
import { pathBelow } from '../../ipfs/dag/path-below.ts'
import { copyFinder, type CopyLabel, placeCopy } from './copy-name.ts'
import { type Entries, folderOf, isIdentical, modeIn, namesIn, StoredNode, type TreeNode } from './nodes.ts'

export interface Sides<T> {
  readonly base: T | undefined
  readonly ours: T | undefined
  readonly theirs: T | undefined
}

export interface MergeOptions {
  /** Names the copies of their files. */
  readonly label: CopyLabel
  /** Compares two files or links, but not their attributes. If one of them is ours, it is the first argument. */
  readonly haveSameBytes: (one: TreeNode, other: TreeNode) => Promise<boolean>
}

/** A path that both sides have changed, and the path that their file or folder has instead. */
export interface Copy {
  readonly path: string
  readonly copy: string
}

export interface Merged {
  readonly entries: Entries
  readonly copies: readonly Copy[]
}

/** Returns the side whose mode a merged entry takes. That is ours, unless only they have changed the stored mode. */
async function modeSide ({ base, ours, theirs }: Sides<TreeNode>): Promise<TreeNode | undefined> {
  const former = await modeIn(base)
  if (former === undefined || (await modeIn(theirs) ?? former) === former) return ours
  return await modeIn(ours) === former ? theirs : ours
}

class Merge {
  readonly copies: Copy[] = []
  readonly #options: MergeOptions

  constructor (options: MergeOptions) {
    this.#options = options
  }

  async folders (path: string, { base, ours, theirs }: Sides<Entries>): Promise<Entries> {
    const entries = new Map(ours)
    const changed = namesIn(base, theirs)
      .map((name) => ({ name, base: base?.get(name), ours: ours?.get(name), theirs: theirs?.get(name) }))
      .filter((each) => !isIdentical(each.theirs, each.base) && !isIdentical(each.theirs, each.ours))
    // The root blocks are read ahead, but the entries are merged one at a time, which bounds the number of requests.
    const opened = mapInOrder(changed, async (each) => {
      if (isIdentical(each.ours, each.base)) return { ...each, folders: undefined }
      const folders = {
        base: await each.base?.entries(),
        ours: await each.ours?.entries(),
        theirs: await each.theirs?.entries()
      }
      return { ...each, folders }
    })
    const seconds = new Map<string, TreeNode>()
    for await (const { name, folders, ...nodes } of opened) {
      const [first, second] = folders === undefined
        ? [nodes.theirs]
        : await this.#entry(pathBelow(path, name), nodes, folders)
      if (first === undefined) entries.delete(name)
      else entries.set(name, first)
      if (second !== undefined) seconds.set(name, second)
    }
    // The copies are named last, so that none takes the name of another entry.
    const copiesOf = copyFinder(seconds.size === 0 ? [] : entries.keys())
    for (const [name, node] of seconds) {
      const copy = await this.#addCopy(entries, name, node, copiesOf(name))
      this.copies.push({ path: pathBelow(path, name), copy: pathBelow(path, copy) })
    }
    return entries
  }

  /**
   * Returns what remains at a path that both sides have changed, ours first. The path can be a file on one side and a
   * folder on another, so the files and the folders are merged separately.
   */
  async #entry (path: string, nodes: Sides<TreeNode>, folders: Sides<Entries>): Promise<readonly TreeNode[]> {
    const fileOf = (side: keyof Sides<never>) => folders[side] === undefined ? nodes[side] : undefined
    const files = await this.#files({ base: fileOf('base'), ours: fileOf('ours'), theirs: fileOf('theirs') })
    if ((folders.ours ?? folders.theirs) === undefined) return files
    const entries = await this.folders(path, folders)
    const isRemoved = folders.base !== undefined && (folders.ours === undefined || folders.theirs === undefined)
    if (isRemoved && entries.size === 0) return files
    return folders.ours === undefined
      ? [...files, folderOf(entries, nodes.theirs)]
      : [folderOf(entries, await modeSide(nodes)), ...files]
  }

  async #files ({ base, ours, theirs }: Sides<TreeNode>): Promise<readonly TreeNode[]> {
    const files = await this.#isSame(base, theirs) || await this.#isSame(ours, theirs)
      ? [ours]
      : await this.#isSame(ours, base)
      ? [theirs]
      : [ours, theirs]
    const [kept, second] = files
    if (!(kept instanceof StoredNode) || second !== undefined) return files.filter((file) => file !== undefined)
    const side = await modeSide({ base, ours, theirs })
    const mode = side === kept || !(theirs instanceof StoredNode) ? undefined : await modeIn(side)
    const own = mode === undefined ? undefined : await kept.mode()
    return [own === undefined || own === mode ? kept : new StoredNode(kept, kept.blockGet, mode)]
  }

  async #isSame (one: TreeNode | undefined, other: TreeNode | undefined): Promise<boolean> {
    return isIdentical(one, other)
      || (one !== undefined && other !== undefined && await this.#options.haveSameBytes(one, other))
  }

  /** Adds `node` under a free name, unless one of the `earlier` copies has its bytes. Returns the name. */
  async #addCopy (
    entries: Map<string, TreeNode>,
    name: string,
    node: TreeNode,
    earlier: readonly string[]
  ): Promise<string> {
    const isFile = await node.entries() === undefined
    const { copy, isPresent } = await placeCopy(name, this.#options.label, earlier, async (each) => {
      if (!entries.has(each)) return 'none'
      return isFile && await this.#isSame(entries.get(each), node) ? 'same' : 'other'
    })
    if (!isPresent) entries.set(copy, node)
    return copy
  }
}

/** Merges the entries of three folders. Without a base, the result has the files of both sides. */
export async function mergeFolders (sides: Sides<Entries>, options: MergeOptions): Promise<Merged> {
  const merge = new Merge(options)
  return { entries: await merge.folders('', sides), copies: merge.copies }
}
