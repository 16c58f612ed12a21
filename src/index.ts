/**
 * The platform-independent core: a peer built from injected components, and the types that all entry points share. See
 * `pinswarm/node` for a ready-made Node.js peer, and `pinswarm/client` for the REST API client.
 *
 * @module pinswarm
 */
export { createPeer } from './cluster/create-peer.ts'
export type { Peer } from './cluster/peer.ts'
export type { PeerComponents, PeerOptions } from './cluster/components.ts'
export type { Cluster, ClusterEvents, RemoveOptions } from './cluster/cluster.ts'
export type { RepoGcOptions } from './cluster/types.ts'
export type { LocalOptions, StatusOptions } from './cluster/types.ts'
export type { ContentNode } from './ipfs/dag/content-reader.ts'
export type { IpfsId, RepoStat } from './ipfs/ipfs.ts'
export type { Bandwidth } from './transport/transport.ts'
export type { ConnectGraph } from './cluster/types.ts'
export type { RepoGc } from './rpc/methods.ts'
export type { PeerInfo } from './rpc/methods.ts'

export { createApi } from './api/api.ts'
export { loginWith } from './api/auth/auth.ts'
export type { Api, ApiOptions } from './api/api.ts'
export { createAdder } from './adder/unixfs.ts'
export type { Added, AddEntry, Adder, AddOptions } from './adder/adder.ts'
export { pinEditor } from './cluster/editing/pin-editor.ts'
export type { PinEditorOptions } from './cluster/editing/pin-editor.ts'
export type { RemovalLogOptions } from './cluster/editing/removal-log.ts'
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
} from './pin/editing.ts'
export type { PinEditor, PinEditorComponents, PinEditorFactory } from './cluster/components.ts'
export type { DagRoot } from './rpc/methods.ts'
export { balancedAllocator } from './allocator/balanced.ts'
export type { AllocationRequest, Allocator } from './allocator/allocator.ts'
export { createCrdtConsensus } from './consensus/crdt/crdt-consensus.ts'
export type { PinsetReader, PinsFilter } from './pinset/pinset.ts'
export type { Consensus, Peerset, PinLog, PinsetHooks, Trust } from './consensus/consensus.ts'
export { bitswapExchange } from './exchange/bitswap.ts'
export { ContentExchange } from './exchange/content.ts'
export type { BlockExchange, LocalBlocks } from './ipfs/block-exchange.ts'
export { informers } from './informer/index.ts'
export type { Informer, MetricValue } from './informer/informer.ts'
export { HeliaConnector } from './ipfs/embedded/helia.ts'
export type { IpfsConnector, IpfsPinStatus } from './ipfs/ipfs.ts'
export { KuboConnector } from './ipfs/kubo/kubo.ts'
export { MemoryStore } from './store/memory.ts'
export type { Store, StoreOperation, StoreRange } from './store/store.ts'
export { Bootstrap } from './transport/dial/bootstrap.ts'
export { createLibp2pTransport } from './transport/libp2p/libp2p.ts'
export type { Libp2pTransport } from './transport/libp2p/libp2p.ts'
export type { ByteStream, PubSub, Transport } from './transport/transport.ts'

export { applyEnvironment } from './config/environment.ts'
export { configText, encodeConfig } from './config/encode.ts'
export { decodeConfig } from './config/decode.ts'
export { defaultConfig } from './config/config.ts'
export type { Config, Environment } from './config/config.ts'
export type { GatewayConfig, gatewaySchema } from './config/sections/gateway.ts'
export type { Alert, Metric, PingValue } from './monitor/metric.ts'
export { defaultPinOptions, pinWith } from './pin/pin.ts'
export type { Pin, PinMode, PinOptions, PinType } from './pin/pin.ts'
export type { GlobalPinInfo, PinInfo, PinInfoShort } from './pin/pin-info.ts'
export type { StatusFilter, TrackerStatus } from './pin/status.ts'
export type { AbortOptions, Clock, ComponentLogger, Logger, Startable } from './component.ts'
export { silentLogger, systemClock } from './component.ts'
export { ApiError } from './api/errors.ts'
export { type ErrorCode, errorCodeOf } from './error-codes.ts'
export * from './errors.ts'
export { ownVersion, referenceVersion, version } from './version.ts'
export type * from './public-types.ts'
