/** Finds the local paths of a folder in the name, and in its earlier versions. */
import { parentsOf, pathBelow, splitPath } from '../../content/ipfs/dag/path-below.ts'
import { foldedName } from '../../content/ipfs/dag/portable-names.ts'
import { haveSameStoredBytes, nodeAt, StoredNode, type TreeNode } from '../../content/versions/merge/nodes.ts'
import { type BaseEntry, replacementsIn } from './record.ts'
import type { Comparison } from './types.ts'

/** The number of versions that are searched for a file that the name has had. */
const searchedVersions = 100

/** Returns the result of `compute` for a key, and calls it only once for each. */
function memoized<T> (compute: (key: string) => T): (key: string) => T {
  const known = new Map<string, { readonly value: T }>()
  return (key) => {
    const found = known.get(key) ?? { value: compute(key) }
    known.set(key, found)
    return found.value
  }
}

/** Returns the old path of each moved file, and of each folder that was renamed with it. */
function formerPathsOf ({ moves, carried, missing }: Comparison): ReadonlyMap<string, string> {
  const paths = new Map([...carried, ...moves])
  for (const [path, from] of carried) {
    const old = [...parentsOf(from)]
    for (const [depth, folder] of [...parentsOf(path)].entries()) {
      const former = old[depth]
      if (former !== undefined && missing.has(former) && !paths.has(folder)) paths.set(folder, former)
    }
  }
  return paths
}

export class StoredView {
  readonly #input: Comparison
  readonly #root: TreeNode
  readonly #wasReplaced: ReturnType<typeof replacementsIn>
  #formerPaths: ReadonlyMap<string, string> | undefined

  /** `root` is the current version, or the merge of all heads. */
  constructor (input: Comparison, root: TreeNode) {
    this.#input = input
    this.#root = root
    this.#wasReplaced = replacementsIn(input.state)
  }

  readonly #namesIn = memoized(async (folder) => {
    const entries = await (await nodeAt(this.#root, folder))?.entries()
    let byFolded: Partial<Record<string, readonly string[]>> | undefined
    const similar = (name: string) =>
      (byFolded ??= Object.groupBy(entries?.keys() ?? [], foldedName))[foldedName(name)] ?? []
    return { entries, similar }
  })

  readonly #folderPath = memoized(async (folder) => await this.pathOf(folder))

  /** Returns the path in the name. It differs if the name has another spelling that the local disk treats as equal. */
  async pathOf (path: string): Promise<string> {
    if (path === '') return ''
    const [{ local, missing }, [parent, name]] = [this.#input, splitPath(path)]
    const folder = await this.#folderPath(parent)
    const { entries, similar } = await this.#namesIn(folder)
    // If the base has the other spelling, the user has renamed the entry.
    const isAlias = (other: string): boolean =>
      !missing.has(pathBelow(parent, other)) && local.spellingOf(pathBelow(parent, other)) === path
    return pathBelow(folder, entries?.has(name) === true ? name : similar(name).find(isAlias) ?? name)
  }

  async nodeOf (path: string): Promise<TreeNode | undefined> {
    if (path === '') return this.#root
    const [folder, name] = splitPath(await this.pathOf(path))
    return (await this.#namesIn(folder)).entries?.get(name)
  }

  /** Returns the entry at a local path, or else at the path from which the user has moved the file or folder. */
  async replacedBy (path: string): Promise<TreeNode | undefined> {
    const from = (this.#formerPaths ??= formerPathsOf(this.#input)).get(path)
    return await this.nodeOf(path) ?? (from === undefined ? undefined : await this.nodeOf(from))
  }

  /** Returns true if a stored file has the bytes that the base has recorded for a local path. */
  async hasBytesOf (node: StoredNode, path: string, entry: BaseEntry): Promise<boolean> {
    const { local, signal } = this.#input
    if (await local.isSameFile(node, entry)) return true
    if (!local.isEncrypted || entry.mode === undefined) return false
    // A change of the mode gives the same ciphertext another CID.
    const recorded = (await this.earlierAt(path)).find(({ cid }) => cid.toString() === entry.cid)
    return recorded !== undefined
      && await haveSameStoredBytes(node, recorded).catch(() => signal.throwIfAborted()) === true
  }

  /** Returns true if the name has, at this path, the file or folder that the base has recorded. */
  async hasRecorded (path: string, entry: BaseEntry): Promise<boolean> {
    const node = await this.nodeOf(path)
    if (entry.isFolder) return await node?.entries() !== undefined
    return node instanceof StoredNode && await this.hasBytesOf(node, path, entry)
  }

  /** Returns the distinct entries that the kept versions have at a path. A version that cannot be read has none. */
  readonly earlierAt: (path: string) => Promise<readonly StoredNode[]> = memoized(async (path) => {
    const [{ state, open, hashed, signal }, [parent, name]] = [this.#input, splitPath(path)]
    const found: Array<TreeNode | undefined> = path === ''
      ? state.versions.slice(0, searchedVersions).map((version) => open(version, hashed.folderBlocks))
      : await Promise.all(
        (await this.earlierAt(parent)).map(async (folder) =>
          (await folder.entries().catch(() => void signal.throwIfAborted()))?.get(name)
        )
      )
    const stored = found.filter((node) => node instanceof StoredNode)
    return [...new Map(stored.map((node) => [node.cid.toString(), node])).values()]
  })

  /** Returns true if a kept version has the bytes of a local file at its path. */
  async hasHad (path: string): Promise<boolean> {
    const { local, hashed, signal } = this.#input
    for (const node of await this.earlierAt(path)) {
      if (node.cid.equals(hashed.entries.get(path))) return true
      if (await local.isSameFile(path, node).catch(() => signal.throwIfAborted()) === true) return true
    }
    return false
  }

  /** Like `replacementsIn`, but also searches the kept versions. An entry from the cache of 0.6.0 needs that proof. */
  async wasReplaced (path: string, entry: BaseEntry): Promise<boolean | undefined> {
    const known = this.#wasReplaced(entry)
    if (known !== undefined) return known
    if ((await this.earlierAt(path)).some((node) => entry.isFolder || node.cid.toString() === entry.cid)) return true
    return entry.version === undefined ? false : undefined
  }
}
