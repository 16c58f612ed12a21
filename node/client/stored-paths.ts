/** Looks up paths in a stored version. Each folder is read only once. */
import * as dagPb from '@ipld/dag-pb'
import type { CID } from 'multiformats/cid'
import { pathBelow, splitPath } from '../../src/content/ipfs/dag/path-below.ts'
import { unixFsNode } from '../../src/content/ipfs/dag/unixfs-node.ts'
import { followLinks } from '../../src/content/sites/symlinks.ts'
import { copyFinder } from '../../src/content/versions/merge/copy-name.ts'
import { type Entries, StoredNode, validEntriesOf } from '../../src/content/versions/merge/nodes.ts'
import type { NameVersion } from '../../src/content/versions/names.ts'
import { spellerOf, spellings } from '../../src/model/pin/name-matching.ts'
import type { ClientContext } from './context.ts'
import { rootOf } from './versions.ts'

export class StoredPaths {
  readonly #root: StoredNode
  readonly #spellers = new Map<string, (name: string) => string>()
  readonly #copies = new Map<string, (name: string) => readonly string[]>()

  constructor (context: ClientContext, version: NameVersion) {
    this.#root = rootOf(context, version)
  }

  /** Returns the entry at a normalized path, or undefined if the path does not exist. */
  async nodeAt (path: string): Promise<StoredNode | undefined> {
    const [folder, name] = splitPath(path)
    const node = path === '' ? this.#root : (await this.folderAt(folder))?.get(name)
    return node instanceof StoredNode ? node : undefined
  }

  async cidAt (path: string): Promise<CID | undefined> {
    return (await this.nodeAt(path))?.cid
  }

  /** Returns the entries of the folder at a normalized path, or undefined if there is no such folder. */
  async folderAt (path: string): Promise<Entries | undefined> {
    return await validEntriesOf(await this.nodeAt(path))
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

  /** Returns the names of the entries that are named as copies of `path`, by any author and on any day. */
  async copiesOf (path: string): Promise<readonly string[]> {
    const [folder, name] = splitPath(path)
    const find = this.#copies.get(folder) ?? copyFinder((await this.folderAt(folder))?.keys() ?? [])
    this.#copies.set(folder, find)
    return find(name)
  }

  /** Returns the target of a symbolic link, or undefined for anything else. */
  async linkOf (cid: CID): Promise<string | undefined> {
    const node = cid.code === dagPb.code ? unixFsNode(cid, await this.#root.blockGet(cid, {})) : undefined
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
