/**
 * The platform-independent core: a peer built from injected components, and the types that all entry points share. See
 * `pinswarm/node` for a ready-made Node.js peer, and `pinswarm/client` for the REST API client.
 *
 * @module pinswarm
 */
export { createPeer } from './create-peer.ts'
export type { Peer } from './cluster/peer.ts'
export type { PeerComponents, PeerOptions } from './cluster/components.ts'
export type { Cluster, ClusterEvents } from './cluster/cluster.ts'
export type { RemoveOptions } from './cluster/types.ts'
export type { RepoGcOptions } from './cluster/types.ts'
export type { LocalOptions, StatusOptions } from './cluster/types.ts'
export type { ContentNode } from './content/ipfs/dag/content-reader.ts'
export type { IpfsId, RepoStat } from './model/blocks/connector.ts'
export type { Bandwidth } from './network/transport/transport.ts'
export type { ConnectGraph } from './cluster/types.ts'
export type { RepoGc } from './network/rpc/methods.ts'
export type { PeerInfo } from './network/rpc/methods.ts'

export { createApi } from './api/api.ts'
export { loginWith } from './api/auth/auth.ts'
export type { Api, ApiOptions } from './api/api.ts'
export { createAdder } from './content/adder/unixfs.ts'
export type { Added, AddEntry, Adder, AddOptions } from './content/adder/adder.ts'
export { pinEditor } from './features/editing/pin-editor.ts'
export type { PinEditorOptions } from './features/editing/pin-editor.ts'
export type { RemovalLogOptions } from './features/editing/removal-log.ts'
export type {
  BackupAccess,
  ContentState,
  contentStates,
  EditOptions,
  editOutcomes,
  EditResult,
  EraseResult,
  ImportResult,
  OrphanOptions,
  PinEdit,
  PinEditing,
  PinImport,
  RemainingCopy,
  RemovedPin,
  RemovedSelection,
  RestoreOptions,
  restoreOutcomes,
  RestoreResult
} from './model/pin/editing.ts'
export type { PinEditor, PinEditorComponents, PinEditorFactory } from './cluster/components.ts'
export type { DagRoot } from './network/rpc/methods.ts'
export { balancedAllocator } from './cluster/allocator/balanced.ts'
export type { AllocationRequest, Allocator } from './cluster/allocator/allocator.ts'
export { createCrdtConsensus } from './pinset/consensus/crdt/crdt-consensus.ts'
export type { PinsetReader, PinsFilter } from './pinset/reader/pinset.ts'
export type { Consensus, Peerset, PinLog, PinsetHooks, Trust } from './pinset/consensus/consensus.ts'
export { bitswapExchange } from './network/exchange/bitswap.ts'
export { ContentExchange } from './network/exchange/content.ts'
export type { BlockExchange, LocalBlocks } from './model/blocks/block-exchange.ts'
export { informers } from './cluster/informer/index.ts'
export type { Informer, MetricValue } from './cluster/informer/informer.ts'
export { HeliaConnector } from './content/ipfs/embedded/helia.ts'
export type { IpfsConnector, IpfsPinStatus } from './model/blocks/connector.ts'
export { KuboConnector } from './content/ipfs/kubo/kubo.ts'
export { MemoryStore } from './base/store/memory.ts'
export type { Store, StoreOperation, StoreRange } from './base/store/store.ts'
export { Bootstrap } from './network/transport/dial/bootstrap.ts'
export { createLibp2pTransport } from './network/transport/libp2p/libp2p.ts'
export type { Libp2pTransport } from './network/transport/libp2p/libp2p.ts'
export type { ByteStream, PubSub, Transport } from './network/transport/transport.ts'

export { applyEnvironment } from './config/environment.ts'
export { configText, encodeConfig } from './config/encode.ts'
export { decodeConfig } from './config/decode.ts'
export { defaultConfig } from './config/config.ts'
export type { Config, Environment } from './config/config.ts'
export type { GatewayConfig, gatewaySchema } from './config/sections/gateway.ts'
export type { Alert, Metric, PingValue } from './network/monitor/metric.ts'
export { defaultPinOptions, pinWith } from './model/pin/pin.ts'
export type { Pin, PinMode, PinOptions, PinType } from './model/pin/pin.ts'
export type { GlobalPinInfo, PinInfo, PinInfoShort } from './model/pin/pin-info.ts'
export type { StatusFilter, TrackerStatus } from './model/pin/status.ts'
export type { AbortOptions, Clock, ComponentLogger, Logger, Startable } from './base/component.ts'
export { silentLogger, systemClock } from './base/component.ts'
export { ApiError } from './api/errors.ts'
export { type ErrorCode, errorCodeOf } from './base/error-codes.ts'
export * from './base/errors.ts'
export { ownVersion, referenceVersion, version } from './base/version.ts'
export type * from './public-types.ts'
