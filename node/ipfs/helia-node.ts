/** The embedded IPFS node of a Node.js peer. Its blocks, pins and identity are stored in one folder. */
import { generateKeyPair } from '@libp2p/crypto/keys'
import { readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import type { AbortOptions, ComponentLogger } from '../../src/base/component.ts'
import type { Measures } from '../../src/base/observations/measures.ts'
import type { HeliaConfig } from '../../src/config/sections/helia.ts'
import type { BlockStorage } from '../../src/content/ipfs/embedded/block-storage.ts'
import type { Sources } from '../../src/content/ipfs/embedded/fetch/source-network.ts'
import type { HeliaComponents } from '../../src/content/ipfs/embedded/helia.ts'
import type { HeliaConnector } from '../../src/content/ipfs/embedded/helia.ts'
import { ServerConnector, type ServerStoreOptions } from '../../src/content/ipfs/space/server-connector.ts'
import type { LocalBlocks } from '../../src/model/blocks/block-exchange.ts'
import type { MemberBlocks } from '../../src/model/blocks/block-sources.ts'
import type { BandwidthLimits } from '../../src/network/bandwidth/limits.ts'
import { contentNode, type ContentNodeComponents } from './content-node.ts'
import { ipfsIdentity } from './ipfs-identity.ts'
import type { PublicNetwork } from './public/public-network.ts'
import type { PublicNode, PublicNodeComponents } from './public/public-node.ts'
import { StoreDisk, type StoreDiskOptions } from './store/store-disk.ts'

export interface HeliaNodeComponents {
  readonly logger: ComponentLogger
  readonly members?: MemberBlocks | undefined
  readonly limits?: BandwidthLimits | undefined
  readonly measures?: Measures | undefined
  /** Called with the opened store, so that the caller can change the storage limit while the store is in use. */
  readonly onOpen?: ((disk: StoreDisk) => void) | undefined
  /** Receives the started node on the public IPFS network. */
  readonly onPublicNode?: ((node: PublicNode, network: PublicNetwork) => void) | undefined
}

export interface HeliaNodeOptions extends ServerStoreOptions, StoreDiskOptions {
  /** The folder in which the peer records the ID of its store. @default the store's own folder */
  readonly peerFolder?: string | undefined
  /** The settings of the node on the public IPFS network. @default content is exchanged only within the cluster */
  readonly publicNetwork?: HeliaConfig | undefined
  /** With `publicNetwork`, the blocks that anyone may fetch. @default no block is public */
  readonly publicBlocks?: LocalBlocks | undefined
  /** Returns the IPFS addresses that cluster peers announce. @default no addresses */
  readonly sources?: Sources | undefined
}

/**
 * A connector that can start while the store's disk is missing. It loads the pins each time that the disk is opened.
 */
class DiskConnector extends ServerConnector {
  readonly #disk: StoreDisk

  constructor (disk: StoreDisk, components: HeliaComponents, options: ServerStoreOptions) {
    super(components, options)
    this.#disk = disk
    // Errors are ignored, because the periodic recovery tries again.
    disk.onGrowth = () => void this.tasks.track(this.noticeGrowth()).catch(() => {})
  }

  override async start (options?: AbortOptions): Promise<void> {
    await this.#disk.watch(async (abort) => await super.start(abort), options)
  }

  override async stop (): Promise<void> {
    await this.#disk.unwatch()
    await super.stop()
  }
}

async function startPublicNode (
  folder: string,
  storage: BlockStorage,
  components: Omit<PublicNodeComponents, 'saved'>,
  settings: HeliaConfig
): Promise<PublicNode> {
  const { openPublicNode } = await import('./public/public-node.ts')
  const path = join(folder, 'dht-servers')
  const saved = {
    read: async () => await readFile(path, 'utf8'),
    write: async (text: string) => {
      await storage.check?.()
      await writeFile(path, text)
    }
  }
  return await openPublicNode({ ...components, saved }, settings)
}

async function openPublicNetwork (
  node: PublicNode,
  { storage, ...shared }: Omit<ContentNodeComponents, 'key'>,
  { sources, publicBlocks = { get: async () => undefined } }: HeliaNodeOptions
): Promise<PublicNetwork> {
  const { publicNetwork } = await import('./public/public-network.ts')
  // Kubo sends its wants only to a node without a public address, so the content node needs an identity of its own.
  const cluster = contentNode({ key: await generateKeyPair('Ed25519'), storage, ...shared }, { sources })
  return await publicNetwork({ node, cluster, blocks: publicBlocks, ...shared })
}

/**
 * Opens the embedded IPFS node in `folder`, and creates the store if the peer never had one. If the store's disk is
 * missing, the node reports failed storage until the disk appears. The connector's `stop` closes it.
 */
export async function openHelia (
  folder: string,
  { logger, members, limits, measures, onOpen, onPublicNode }: HeliaNodeComponents,
  options: HeliaNodeOptions = {}
): Promise<HeliaConnector> {
  const disk = new StoreDisk(
    { store: folder, peer: options.peerFolder ?? folder },
    logger.forComponent('helia'),
    options
  )
  await disk.open()
  const { storage, store } = disk
  try {
    // Without its disk, the node uses a temporary identity until the peer restarts.
    const key = disk.hasDisk ? await ipfsIdentity(join(folder, 'identity.json')) : await generateKeyPair('Ed25519')
    onOpen?.(disk)
    const publicNode = options.publicNetwork
      && await startPublicNode(
        folder,
        storage,
        { key, logger, sources: options.sources ?? (() => []) },
        options.publicNetwork
      )
    const shared = { storage, logger, wrapStream: limits?.wrapStream }
    const outside = publicNode && await openPublicNetwork(publicNode, shared, options)
    if (publicNode && outside) onPublicNode?.(publicNode, outside)
    const unlimited = outside ?? contentNode({ key, ...shared }, options)
    const network = limits?.network(unlimited) ?? unlimited
    const resolveName = async (path: string, abort: AbortOptions): Promise<string> => {
      const [names, { DhtClient }] = await Promise.all([import('./ipns/resolve.ts'), import('./dht/dht-client.ts')])
      return await names.resolveName(path, { dht: publicNode && new DhtClient(publicNode.libp2p) }, abort)
    }
    return new DiskConnector(disk, { storage, store, network, members, resolveName, measures, logger }, options)
  } catch (error) {
    await disk.close()
    throw error
  }
}
