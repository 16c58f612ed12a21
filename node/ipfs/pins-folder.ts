/** Locations of the embedded IPFS node's pins and blocks. A separate module, so that CLI commands need not load Helia. */
import { join } from 'node:path'

/** Returns the path of the pin store inside `ipfs_connector.helia.folder`. */
export const pinsFolder = (folder: string): string => join(folder, 'pins')

export const blocksFolder = (folder: string): string => join(folder, 'blocks')
