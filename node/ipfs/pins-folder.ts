/** Location of the embedded IPFS node's pin store. A separate module, so that CLI commands need not load Helia. */
import { join } from 'node:path'

/** Returns the path of the pin store inside `ipfs_connector.helia.folder`. */
export const pinsFolder = (folder: string): string => join(folder, 'pins')
