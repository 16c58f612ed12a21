/** Opens the IPFS connector that the configuration selects. */
import type { ComponentLogger, Startable } from '../../src/base/component.ts'
import { plural } from '../../src/base/encoding/counts.ts'
import type { Measures } from '../../src/base/observations/measures.ts'
import type { Store } from '../../src/base/store/store.ts'
import { onStop } from '../../src/cluster/assembly/stop-stack.ts'
import type { Config } from '../../src/config/config.ts'
import type { Sources } from '../../src/content/ipfs/embedded/fetch/source-network.ts'
import { KuboConnector } from '../../src/content/ipfs/kubo/kubo.ts'
import { withMembers } from '../../src/content/ipfs/kubo/member-fetch.ts'
import type { LocalBlocks } from '../../src/model/blocks/block-exchange.ts'
import type { MemberBlocks } from '../../src/model/blocks/block-sources.ts'
import type { IpfsConnector } from '../../src/model/blocks/connector.ts'
import type { BandwidthLimits } from '../../src/network/bandwidth/limits.ts'
import type { Folder } from '../folder/folder.ts'
import { diskFree } from '../system/disk-free.ts'
import { openHelia } from './helia-node.ts'
import { nodeKuboPost } from './kubo-post.ts'
import type { PublicNetwork } from './public/public-network.ts'
import type { PublicNode } from './public/public-node.ts'
import type { Reserves } from './store/reserves.ts'
import type { StoreDisk } from './store/store-disk.ts'

interface ConnectorComponents {
  readonly folder: Folder
  readonly logger: ComponentLogger
  readonly measures: Measures
  readonly store: Store
  /** Fetches content from other cluster peers. */
  readonly members: MemberBlocks
  readonly limits: BandwidthLimits
  readonly reserves?: Reserves | undefined
  /** Returns the IPFS addresses that other peers announce. */
  readonly sources: Sources
  /** The blocks that the embedded store serves on the public IPFS network. */
  readonly publicBlocks: LocalBlocks
}

export interface OpenedConnector {
  readonly connector: IpfsConnector
  readonly services: readonly Startable[]
  /** The started node of an embedded store with `network: "public"`. */
  readonly publicNode?: PublicNode | undefined
  readonly publicNetwork?: PublicNetwork | undefined
  /** Changes the storage limit. Undefined with kubo, which has its own. */
  readonly setStorageMax?: ((bytes: bigint) => void) | undefined
  /** Returns messages about disk problems that the operator should fix, although the store still works. */
  readonly diskProblems?: (() => readonly string[]) | undefined
}

const kuboDamageProblems = (pins: number): readonly string[] =>
  pins === 0 ? [] : [
    `kubo has corrupt or missing blocks in ${plural(pins, 'file')}. Run "pinswarm ipfs verify --full --repair" on `
    + 'that machine. If no other machine has a file, add it again, or restore it from a backup'
  ]

/** Opens the embedded store or the connection to kubo. The peer must run the returned `services`. */
export async function openConnector (
  { folder, logger, measures, store, members, limits, reserves, sources, publicBlocks }: ConnectorComponents,
  ipfs: Config['ipfsConnector']
): Promise<OpenedConnector> {
  if (ipfs.kind === 'helia') {
    const { storageMax, network, pinTimeout, gcInterval, sync, format, letDisksSleep } = ipfs.helia
    const publicNetwork = network === 'public' ? ipfs.helia : undefined
    const options = {
      storageMax: BigInt(storageMax),
      publicNetwork,
      pinTimeout,
      gcInterval,
      sync,
      format,
      letDisksSleep,
      reserves,
      sources,
      publicBlocks
    }
    let disk: StoreDisk | undefined
    const onOpen = (opened: StoreDisk): void => void (disk = opened)
    let started: Pick<OpenedConnector, 'publicNode' | 'publicNetwork'> = {}
    const onPublicNode = (node: PublicNode, onIt: PublicNetwork): void =>
      void (started = { publicNode: node, publicNetwork: onIt })
    const components = { logger, measures, members, limits, onOpen, onPublicNode }
    const connector = await openHelia(folder.at(ipfs.helia.folder), components, { ...options, peerFolder: folder.path })
    return {
      connector,
      services: [],
      ...started,
      setStorageMax: (bytes) => {
        if (disk !== undefined) disk.storage.storageMax = bytes
      },
      diskProblems: () => disk?.problems() ?? []
    }
  }
  const { ipfshttp } = ipfs
  const poster = nodeKuboPost()
  const connector = new KuboConnector(
    ipfshttp.nodeMultiaddress,
    { logger, measures, store },
    {
      requestTimeout: ipfshttp.ipfsRequestTimeout,
      pinTimeout: ipfshttp.pinTimeout,
      unpinTimeout: ipfshttp.unpinTimeout,
      repoGcTimeout: ipfshttp.repogcTimeout,
      unpinDisable: ipfshttp.unpinDisable,
      authorization: ipfshttp.nodeAuthorization,
      post: poster.post,
      ask: poster.ask,
      freeAt: diskFree
    }
  )
  return {
    connector: withMembers({ connector, members, logger }),
    services: [onStop(() => poster.close())],
    diskProblems: () => kuboDamageProblems(connector.damagedPins())
  }
}
