/** What a plan can read of a local file or folder. All paths are relative to it, and the empty path is the top. */
import type { CID } from 'multiformats/cid'
import { parentOf, splitPath } from '../../content/ipfs/dag/path-below.ts'
import type { Entries, StoredNode, TreeNode } from '../../content/versions/merge/nodes.ts'
import type { BaseEntry } from './record.ts'

export interface DiskState extends Pick<BaseEntry, 'changedAt' | 'isMount'> {
  readonly mtime: number
}

export interface HashedTree {
  /** The content, with the CIDs that a server would give it. */
  readonly root: StoredNode
  /** The CID of each file and link by its path. A folder has no CID. */
  readonly entries: ReadonlyMap<string, CID | undefined>
  /** The blocks of the folders, by CID. Most of them are the same in the stored version, and need not be downloaded. */
  readonly folderBlocks: ReadonlyMap<string, Uint8Array>
}

/** The stored modes that uploads get in place of the local ones. */
export interface ModeSources {
  /** Returns the stored entry that a local one replaces. On a system without modes, the upload keeps its mode. */
  readonly replacedBy: (path: string) => Promise<TreeNode | undefined>
  /** The modes that someone else has given to files whose content the user has changed. */
  readonly inherited?: ReadonlyMap<string, number>
}

export interface LocalTree {
  /** The absolute path, for messages. */
  readonly path: string
  /** True if the files are encrypted for the upload. Their CIDs are then those of stored ciphertexts, or random. */
  readonly isEncrypted: boolean
  /** The entries that are not left out, each folder before its entries. The value is true for a folder. */
  readonly listing: ReadonlyMap<string, boolean>
  /** The paths of the entries that the exclusions leave out, without those inside them. */
  readonly excluded: readonly string[]
  /** Computes the CIDs. It reads only the files that may have changed, and only once. */
  readonly hash: () => Promise<HashedTree>
  /** Returns the content, in which each entry has its CID from `stored` if its bytes and attributes are the same there. */
  readonly withCidsOf: (stored: StoredNode) => Promise<TreeNode>
  /** Returns false if a path is left out. It need not exist. */
  readonly admits: (path: string, isFolder: boolean) => boolean
  /**
   * Returns the path under which the disk lists the entry that it finds at `path`, even if that is left out. The two can
   * differ in case and Unicode form. Returns undefined if there is no such entry.
   */
  readonly spellingOf: (path: string) => string | undefined
  readonly statOf: (path: string) => DiskState | undefined
  /** Returns the mode of a file or folder, if the name stores modes and the disk has them. Each call returns the same. */
  readonly modeOf: (path: string) => number | undefined
  /** Applies to the next upload. */
  readonly takeModesFrom: (sources: ModeSources) => void
  /** Returns values that identify an entry even after it has been renamed. */
  readonly fingerprintsOf: (path: string) => readonly string[]
  /** Returns the digest of a file or link. Returns undefined without reading it if its size is not in `sizes`. */
  readonly digestOf: (path: string, sizes?: ReadonlySet<number>) => Promise<string | undefined>
  /** Compares the bytes of two files or links. A string is the path of a local one. */
  readonly isSameFile: (one: string | StoredNode, other: StoredNode | BaseEntry) => Promise<boolean>
}

/** An entry of a tree that has only some of the paths of the local folder, or of its base. */
export class PathNode implements TreeNode {
  /** The local path. The entry can be at another path in the tree. */
  readonly path: string
  readonly cid: CID | undefined
  /** Set for a file of the base. */
  readonly recorded: BaseEntry | undefined
  readonly children: Map<string, PathNode> | undefined

  /** Creates a file if `file` is given, and otherwise a folder. */
  constructor (path: string, file?: { readonly cid?: CID, readonly recorded?: BaseEntry }) {
    this.path = path
    this.cid = file?.cid
    this.recorded = file?.recorded
    this.children = file === undefined ? new Map() : undefined
  }

  async entries (): Promise<Entries | undefined> {
    return await Promise.resolve(this.children)
  }

  /** Adds a node below this one, with its missing parents, unless its place is taken. Returns the node at that place. */
  add (node: PathNode, at = node.path): PathNode | undefined {
    if (at === '') return this
    const [parent, name] = splitPath(at)
    const siblings = this.add(new PathNode(parentOf(node.path)), parent)?.children
    if (siblings?.has(name) === false) siblings.set(name, node)
    return siblings?.get(name)
  }
}
