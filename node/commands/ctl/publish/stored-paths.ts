/** Looks up paths in a stored version. Each folder is read only once. */
import * as dagPb from '@ipld/dag-pb'
import type { CID } from 'multiformats/cid'
import { pathBelow } from '../../../../src/content/ipfs/dag/path-below.ts'
import type { BlockGet } from '../../../../src/content/ipfs/dag/resolve.ts'
import { unixFsNode } from '../../../../src/content/ipfs/dag/unixfs-node.ts'
import { followLinks } from '../../../../src/content/sites/symlinks.ts'
import type { Tree } from '../../../../src/content/versions/changes.ts'
import { copyFinder } from '../../../../src/content/versions/merge/copy-name.ts'
import type { NameVersion } from '../../../../src/content/versions/names.ts'
import { spellerOf, spellings } from '../../../../src/model/pin/name-matching.ts'
import type { CtlContext } from '../command.ts'
import { treeOf } from './versions.ts'

type Entries = ReturnType<Tree['entriesOf']>

/** Returns the folder and the name of a normalized path. */
export function splitPath (path: string): readonly [folder: string, name: string] {
  const slash = path.lastIndexOf('/')
  return [path.slice(0, Math.max(0, slash)), path.slice(slash + 1)]
}

export class StoredPaths {
  readonly blockGet: BlockGet
  readonly #tree: Tree
  readonly #folders = new Map<string, Entries>()
  readonly #spellers = new Map<string, (name: string) => string>()
  readonly #copies = new Map<string, (name: string) => readonly string[]>()

  constructor (context: CtlContext, version: NameVersion) {
    const tree = treeOf(context, version)
    this.blockGet = tree.blockGet
    this.#tree = tree
  }

  /** Returns the CID at a normalized path, or undefined if the path does not exist. */
  async cidAt (path: string): Promise<CID | undefined> {
    if (path === '') return this.#tree.root
    const [folder, name] = splitPath(path)
    return (await this.folderAt(folder))?.get(name)
  }

  /** Returns the entries of the folder at a normalized path, or undefined if there is no such folder. */
  async folderAt (path: string): Entries {
    return await this.#folders.getOrInsertComputed(path, async () => {
      const cid = await this.cidAt(path)
      return cid && await this.#tree.entriesOf(cid)
    })
  }

  /**
   * Returns the path of the entry `name` in a folder, in the Unicode form in which it is stored. A name that does not
   * exist stays as it is.
   */
  async pathIn (folder: string, name: string): Promise<string> {
    if (spellings(name).length === 1) return pathBelow(folder, name)
    const spell = this.#spellers.get(folder) ?? spellerOf(await this.folderAt(folder) ?? new Set())
    this.#spellers.set(folder, spell)
    return pathBelow(folder, spell(name))
  }

  /** Applies `pathIn` to each segment of a normalized path. */
  async spelled (path: string): Promise<string> {
    let result = ''
    for (const name of path.split('/')) result = await this.pathIn(result, name)
    return result
  }

  /** Returns the paths of the entries that are named as copies of `path`, by any author and on any day. */
  async copiesOf (path: string): Promise<readonly string[]> {
    const [folder, name] = splitPath(path)
    const find = this.#copies.get(folder) ?? copyFinder((await this.folderAt(folder))?.keys() ?? [])
    this.#copies.set(folder, find)
    return find(name).map((copy) => pathBelow(folder, copy))
  }

  /** Returns the target of a symbolic link, or undefined for anything else. */
  async linkOf (cid: CID): Promise<string | undefined> {
    const node = cid.code === dagPb.code ? unixFsNode(cid, await this.blockGet(cid, {})) : undefined
    return node?.kind === 'symlink' ? node.target : undefined
  }

  /** Returns true if a gateway finds something at `path` when it follows the symbolic links of a site. */
  async isServed (path: string): Promise<boolean> {
    return await followLinks('', path.split('/'), async (folder, name) => {
      const cid = await this.cidAt(folder + name)
      return cid && { node: `${folder}${name}/`, link: await this.linkOf(cid) }
    }) !== undefined
  }
}
