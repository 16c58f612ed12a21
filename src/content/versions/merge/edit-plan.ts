/** Converts the result of a merge into an edit of the current version. */
import { pathBelow } from '../../ipfs/dag/path-below.ts'
import type { PathMove } from '../names.ts'
import { type Entries, isIdentical, modeIn, namesIn, type TreeNode } from './nodes.ts'

export interface Addition {
  readonly path: string
  readonly node: TreeNode
  readonly isFolder: boolean
}

export interface EditPlan {
  readonly remove: readonly string[]
  readonly move: readonly PathMove[]
  /** The files to upload and the folders to create, each folder before its entries. */
  readonly additions: readonly Addition[]
}

export interface PlanOptions {
  /**
   * Also moves a renamed folder whose CID differs or is unknown, if one of its files is unchanged. That reads all removed
   * folders.
   * @default false
   */
  readonly movesChangedFolders?: boolean
  /** Returns the CID with which a moved file is stored, if that may not be its own. `path` is its new one. */
  readonly storedCidOf?: (node: TreeNode, path: string) => string | undefined
}

/** Yields a key for each file below a folder, which consists of its CID and its relative path. */
async function* fileKeys (
  entries: Entries | undefined,
  cidOf = (node: TreeNode, _path: string): string => String(node.cid),
  parent = ''
): AsyncGenerator<string> {
  for (const [name, node] of entries ?? []) {
    const [path, below] = [pathBelow(parent, name), await node.entries()]
    if (below === undefined) yield `${cidOf(node, path)} ${path}`
    else yield* fileKeys(below, cidOf, path)
  }
}

/** An entry that nothing replaces. Its paths differ if one of its parents is moved. */
interface Movable {
  readonly node: TreeNode
  /** Its path for a removal, which is made before the moves. */
  readonly oldPath: string
  readonly from: string
}

/** Returns the edit that turns one folder into another. An entry that has only moved is not uploaded again. */
export async function planEdit (current: Entries, wanted: Entries, options: PlanOptions = {}): Promise<EditPlan> {
  const [remove, move, additions] = [new Set<string>(), [] as PathMove[], [] as Addition[]]
  const added = new Map<string, TreeNode>()
  /** By the CID of the entry, and for a folder also by its `fileKeys`. */
  const movable = new Map<string, Movable>()

  const cidOf = (node: TreeNode, path: string): string =>
    options.storedCidOf?.(node, path) ?? node.cid?.toString() ?? ''

  async function compare (oldParent: string, parent: string, before: Entries, after: Entries): Promise<void> {
    for (const name of namesIn(before, after)) {
      const [oldPath, path] = [pathBelow(oldParent, name), pathBelow(parent, name)]
      const [from, to] = [before.get(name), after.get(name)]
      if (isIdentical(from, to)) continue
      // In a moved folder, a file stays as it is stored.
      if (to !== undefined && oldPath !== path && from?.cid?.toString() === cidOf(to, path)) continue
      const now = from && await to?.entries()
      const old = now && await from?.entries()
      if (old !== undefined && now !== undefined && to !== undefined) {
        // An entry for a folder that exists replaces its attributes.
        const mode = await modeIn(to)
        if (mode !== undefined && mode !== await modeIn(from)) {
          additions.push({ path, node: to.origin ?? to, isFolder: true })
        }
        await compare(oldPath, path, old, now)
        continue
      }
      if (from !== undefined) remove.add(oldPath)
      if (to !== undefined) added.set(path, to)
      else if (from?.cid !== undefined) {
        movable.set(from.cid.toString(), { node: from, oldPath, from: path })
      }
    }
  }

  /** Moves the entry with this key, unless it has been moved already. */
  function take (key: string, to: string): Movable | undefined {
    const source = movable.get(key)
    if (source === undefined || !remove.delete(source.oldPath)) return undefined
    move.push({ from: source.from, to })
    return source
  }

  async function add (path: string, node: TreeNode): Promise<void> {
    if (take(cidOf(node, path), path) !== undefined) return
    const entries = await node.entries()
    for await (
      const key of fileKeys(hasFolders ? entries : undefined, (file, inside) => cidOf(file, pathBelow(path, inside)))
    ) {
      const source = take(key, path)
      if (source === undefined) continue
      return await compare(source.oldPath, path, await source.node.entries() ?? new Map(), entries ?? new Map())
    }
    additions.push({ path, node: node.origin ?? node, isFolder: entries !== undefined })
    for (const [name, entry] of entries ?? []) await add(pathBelow(path, name), entry)
  }

  await compare('', '', current, wanted)
  const removed = [...movable.values()]
  for (const source of options.movesChangedFolders === true && added.size > 0 ? removed : []) {
    for await (const key of fileKeys(await source.node.entries())) movable.set(key, source)
  }
  const hasFolders = movable.size > removed.length
  for (const [path, node] of added) await add(path, node)
  return { remove: [...remove], move, additions }
}
