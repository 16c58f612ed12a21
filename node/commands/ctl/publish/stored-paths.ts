/** Looks up paths in a stored version. Each folder is read only once. */
import * as dagPb from '@ipld/dag-pb'
import type { CID } from 'multiformats/cid'
import type { BlockGet } from '../../../../src/content/ipfs/dag/resolve.ts'
import { unixFsNode } from '../../../../src/content/ipfs/dag/unixfs-node.ts'
import { followLinks } from '../../../../src/content/sites/symlinks.ts'
import type { Tree } from '../../../../src/content/versions/changes.ts'
import type { NameVersion } from '../../../../src/content/versions/names.ts'
import type { CtlContext } from '../command.ts'
import { treeOf } from './versions.ts'

type Entries = ReturnType<Tree['entriesOf']>

export class StoredPaths {
  readonly blockGet: BlockGet
  readonly #tree: Tree
  readonly #folders = new Map<string, Entries>()

  constructor (context: CtlContext, version: NameVersion) {
    const tree = treeOf(context, version)
    this.blockGet = tree.blockGet
    this.#tree = tree
  }

  /** Returns the CID at a normalized path, or undefined if the path does not exist. */
  async cidAt (path: string): Promise<CID | undefined> {
    if (path === '') return this.#tree.root
    const slash = path.lastIndexOf('/')
    return (await this.folderAt(path.slice(0, Math.max(0, slash))))?.get(path.slice(slash + 1))
  }

  /** Returns the entries of the folder at a normalized path, or undefined if there is no such folder. */
  async folderAt (path: string): Entries {
    const entries = this.#folders.get(path)
      ?? this.cidAt(path).then(async (cid) => cid && await this.#tree.entriesOf(cid))
    this.#folders.set(path, entries)
    return await entries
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
