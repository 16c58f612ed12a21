/** The embedded IPFS node of a Node.js peer. Its blocks, pins and identity are stored in one folder. */
import type { Multiaddr } from '@multiformats/multiaddr'
import type { CID } from 'multiformats/cid'
import { mkdir } from 'node:fs/promises'
import { join } from 'node:path'
import type { ComponentLogger } from '../../src/component.ts'
import type { HeliaOptions } from '../../src/ipfs/embedded/helia.ts'
import { HeliaConnector } from '../../src/ipfs/embedded/helia.ts'
import type { MemberBlocks } from '../../src/ipfs/embedded/remote-blocks.ts'
import type { Measures } from '../../src/observations/measures.ts'
import { openLevelStore } from '../store/level-store.ts'
import { contentNode } from './content-node.ts'
import { FileBlocks } from './file-blocks.ts'
import { ipfsIdentity } from './ipfs-identity.ts'
import { pinsFolder } from './pins-folder.ts'

export interface HeliaNodeComponents {
  readonly logger: ComponentLogger
  readonly members?: MemberBlocks | undefined
  readonly measures?: Measures | undefined
  /** Receives the block storage, whose limit can be changed while it is in use. */
  readonly onOpen?: ((storage: Pick<FileBlocks, 'storageMax'>) => void) | undefined
}

export interface HeliaNodeOptions extends HeliaOptions {
  /** Storage limit in bytes. @default 10 GB */
  readonly storageMax?: bigint | undefined
  /** Whether acknowledged data must survive a power loss, and not only a killed process. @default true */
  readonly sync?: boolean | undefined
  /**
   * With `private`, content is exchanged between cluster peers and fetched from the kubo nodes that they announce. With
   * `public`, it is also exchanged on the public IPFS network.
   * @default 'private'
   */
  readonly network?: 'private' | 'public' | undefined
  /** With `public`, returns true if anyone may fetch a block. @default no block is public */
  readonly isPublic?: ((cid: CID) => Promise<boolean>) | undefined
  /** Returns the IPFS addresses that cluster peers announce. @default no addresses */
  readonly sources?: (() => readonly Multiaddr[]) | undefined
}

/** Opens the embedded IPFS node in `folder`, creating the folder if necessary. The connector's `stop` closes it. */
export async function openHelia (
  folder: string,
  { logger, members, measures, onOpen }: HeliaNodeComponents,
  options: HeliaNodeOptions = {}
): Promise<HeliaConnector> {
  await mkdir(folder, { recursive: true })
  const key = await ipfsIdentity(join(folder, 'identity.json'))
  const store = await openLevelStore(pinsFolder(folder))
  try {
    const storage = await FileBlocks.open(
      join(folder, 'blocks'),
      options.storageMax ?? 10_000_000_000n,
      logger.forComponent('helia'),
      { sync: options.sync, store }
    )
    onOpen?.(storage)
    const network = contentNode(
      { key, storage, logger },
      { network: options.network ?? 'private', sources: options.sources, isPublic: options.isPublic }
    )
    return new HeliaConnector({ storage, store, network, members, measures, logger }, options)
  } catch (error) {
    await store.close()
    throw error
  }
}
