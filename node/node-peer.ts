/** The public interface of a server in Node.js, exported from `pinswarm/node`. */
import type { Multiaddr } from '@multiformats/multiaddr'
import type { AddInput } from '../src/api/client/add-input.ts'
import type { InvitationClient } from '../src/api/client/invitations.ts'
import type { JsonClient } from '../src/api/client/json-client.ts'
import type { PeerAddOptions, PeerApi } from '../src/api/peer/peer-api.ts'
import type { AbortOptions, ComponentLogger } from '../src/base/component.ts'
import type { Allocator } from '../src/cluster/allocator/allocator.ts'
import type { Cluster, ClusterEvents } from '../src/cluster/cluster.ts'
import type { InformerFactory } from '../src/cluster/informer/index.ts'
import type { Config, Environment } from '../src/config/config.ts'
import type { TakenOver } from '../src/config/take-over.ts'
import type { Added, AddEntry, AddOptions } from '../src/content/adder/adder.ts'
import type { Identity } from './folder/identity.ts'

export interface NodePeerOptions {
  /** Folder for the configuration, identity and data. Defaults to `IPFS_CLUSTER_PATH`, or else `~/.ipfs-cluster`. */
  readonly folder?: string | undefined
  /**
   * The configuration. Defaults to the folder's service.json. In a new folder, a configuration that uses the
   * embedded store is written.
   */
  readonly config?: Config | undefined
  /** Defaults to the folder's identity.json. */
  readonly identity?: Identity | undefined
  /** `CLUSTER_*` environment variables that override the folder's configuration. @default {} */
  readonly environment?: Environment | undefined
  /** Modifies the configuration after the file and environment variables are applied. The change is not saved. */
  readonly configure?: ((config: Config) => Config) | undefined
  /**
   * Whether `POST /settings` may edit the folder's service.json and apply it. Set this only if `config` equals that file
   * with `environment` applied.
   * @default true, unless `config` is given
   */
  readonly editableConfig?: boolean | undefined
  /** Serve the REST API and the other configured HTTP APIs. @default true */
  readonly restApi?: boolean | undefined
  /** Addresses of peers to join through, each ending in /p2p/<peer ID>. @default [] */
  readonly bootstrap?: readonly Multiaddr[] | undefined
  /** Trust the `bootstrap` peers until this peer stops. The payer of rewards never trusts them. @default true */
  readonly trustBootstrap?: boolean | undefined
  /**
   * If the folder contains a Go peer's state, start with an empty pinset and sync from the other peers. If this option
   * is false, `start` rejects for such a folder.
   * @default false
   */
  readonly resync?: boolean | undefined
  /**
   * Selects the peers that hold a pin. Give every peer that pins the same allocator.
   * @default the balanced allocator, as configured in `allocator.balanced`
   */
  readonly allocator?: Allocator | undefined
  /** Informers to run in addition to the configured ones. Their metrics are available to allocators. @default [] */
  readonly informers?: readonly InformerFactory[] | undefined
  /** @default silent */
  readonly logger?: ComponentLogger | undefined
}

/** Options for `add`. Omitted options use the cluster's defaults. */
export type NodeAddOptions = PeerAddOptions & Pick<AddOptions, 'restrict'>

/** A server running in Node.js. */
export interface NodePeer extends PeerApi<ClusterEvents> {
  readonly name: string
  readonly config: Config
  /**
   * Applies the settings that need no restart: trusted peers, API credentials and those of `POST /settings`. Returns
   * the changed keys in two lists: `taken` (applied now) and `waiting` (require a restart).
   */
  readonly reconfigure: (config: Config) => Pick<TakenOver, 'taken' | 'waiting'>
  /** The complete cluster API. The other methods of this interface are shortcuts to its most common operations. */
  readonly cluster: Cluster
  /** Calls the REST API in this process. @internal */
  readonly json: JsonClient
  /** Creates, lists and cancels invitations. This works without the REST API. */
  readonly invitations: InvitationClient
  /** Returns the addresses at which other peers reach this one, each ending in /p2p/<peer ID>. */
  readonly addresses: () => readonly Multiaddr[]
  /** Returns the multiaddrs of the REST API, or an empty list if it is disabled. */
  readonly restAddresses: () => readonly string[]
  /** Returns the multiaddrs of the Pinning Service API, or an empty list if it is disabled. */
  readonly pinsvcAddresses: () => readonly string[]
  /** Returns the multiaddrs of the IPFS proxy, or an empty list if it is disabled. */
  readonly proxyAddresses: () => readonly string[]
  /**
   * Resolves once the peer's IPFS node has responded and the peer participates in the cluster. The HTTP APIs already
   * accept requests before then.
   */
  readonly ready: (options?: AbortOptions) => Promise<void>
  /**
   * With Raft, resolves with the reason when the peer is removed or cannot be a member. The peer then stops
   * automatically.
   */
  readonly ended: Promise<Error>
  /** Adds and pins files while the caller iterates over the result. The last entry yielded is the root. */
  readonly add: (
    entries: AddInput | Iterable<AddEntry> | AsyncIterable<AddEntry>,
    options?: NodeAddOptions
  ) => AsyncIterable<Added>
  readonly [Symbol.asyncDispose]: () => Promise<void>
}
