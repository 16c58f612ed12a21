/** The dependencies of a conversion. Tests replace them with simulated disks and databases. */
import { rmdir } from 'node:fs/promises'
import type { Store } from '../../../../src/base/store/store.ts'
import { makeFolder } from '../../../system/chown.ts'
import { rename } from '../../../system/rename.ts'
import { type FileSystem, nodeFileSystem } from '../../disks/file-system.ts'
import type { PackBlocks } from '../../packs/pack-blocks.ts'
import { statIfExists } from '../layout.ts'
import type { OpenPacks } from '../open-packs.ts'

export interface FolderSystem extends FileSystem {
  readonly kindOf: (path: string) => Promise<'file' | 'folder' | undefined>
  /** Creates a folder. Does nothing if it exists. */
  readonly makeFolder: (path: string) => Promise<void>
  /** Removes an empty folder. Rejects if it is not empty. */
  readonly removeFolder: (path: string) => Promise<void>
  readonly rename: (from: string, to: string) => Promise<void>
}

export const nodeFolderSystem: FolderSystem = {
  ...nodeFileSystem,
  kindOf: async (path) => await statIfExists(path).then((found) => found && (found.isDirectory() ? 'folder' : 'file')),
  makeFolder,
  removeFolder: rmdir,
  rename
}

export interface ConversionContext {
  readonly store: string
  readonly fs: FolderSystem
  readonly openRecords: (folder: string) => Promise<Store>
  readonly openPacks: (records: Store) => Promise<Omit<OpenPacks, 'index'>>
  /** Receives the number of blocks that are left to move. */
  readonly onTotal: (blocks: number) => void
  /** Receives the number of blocks and of bytes in each batch that was moved. */
  readonly onMoved: (blocks: number, bytes: number) => void
  /** Receives the location of data that is skipped because it is corrupt or unreadable, and the reason. */
  readonly onSkipped: (location: string, reason: string) => void
}

export interface MoveContext extends ConversionContext {
  readonly records: Store
  readonly packs: PackBlocks
}

/** The number of block files that are read, written or deleted at a time. */
export const fileConcurrency = 8
