/**
 * The types that public signatures refer to, directly or through other types. `pinswarm` exports them, and
 * `npm run api` fails if one is missing. Constants are exported only as types, for use with `typeof`.
 */
export type { AddedPinOptions, AddEntries, Delivery, EntryAttributes, ExistingPin, KeepOptions } from './adder/adder.ts'
export type { AdderComponents, ChoosePeers } from './adder/components.ts'
export type { fit, FitOf } from './pin/fit.ts'
export type { eraseOutcomes, remainingReasons } from './pin/editing.ts'
export type { BalancedOptions } from './allocator/balanced.ts'
export type { Auth, Caller as ApiCaller, Credentials, Login } from './api/auth/auth.ts'
export type { Rights as ApiRights } from './api/auth/rights.ts'
export type { Right as ApiRight, Scope, scopes } from './api/auth/scopes.ts'
export type { TokenGate } from './api/auth/token-gate.ts'
export type { PrivateLink, PrivateLinkClient, PrivateLinkRequest } from './api/client/links.ts'
export type { TokenClient, TokenInfo, TokenRequest } from './api/client/tokens.ts'
export type * from './api/client/name-client/public-types.ts'
export type { Grant } from './api/auth/tokens.ts'
export type { CorsOptions } from './api/http/cors.ts'
export type { Problem } from './api/http/problem.ts'
export type { ApiRequest, ApiResponse, Body as ResponseBody, HeaderList, ResponseParts } from './api/http/response.ts'
export type { SentEvent } from './api/http/sse.ts'
export type { RaftJson, RaftVoterJson } from './api/json/raft.ts'
export type {
  Answer as OpenApiResponse,
  Failure as OpenApiFailure,
  Headers as OpenApiHeaders,
  Media as OpenApiMedia,
  Operation as OpenApiOperation,
  Parameter as OpenApiParameter,
  RequestBody as OpenApiRequestBody
} from './api/openapi/operation.ts'
export type { all as restOperations, Endpoint, OperationName } from './api/definitions/operations.ts'
export type { Schema as OpenApiSchema } from './api/openapi/schema.ts'
export type { Invitation, RequestParts, RestRoute, Route, RouteContext } from './api/routes/route.ts'
export type { Pages, ServiceOptions } from './api/service.ts'
export type {
  Bootstrapping,
  ConsensusComponents,
  PeerAdderComponents,
  PeerContext,
  ResolvedPeerOptions
} from './cluster/components.ts'
export type { PinCheck, VerifyOptions, VerifyProgress, VerifyStep } from './cluster/ipfs/verify.ts'
export type { Admission } from './cluster/admission.ts'
export type { AnnounceOptions } from './cluster/tasks/background.ts'
export type { PeerTracing } from './cluster/traced-components.ts'
export type { Lacking, Member, StorageState, SyncState } from './cluster/types.ts'
export type { IpfsConnectorConfig } from './config/config.ts'
export type { PeerConnector } from './ipfs/peer-connector.ts'
export type { DecodeOptions } from './config/decode.ts'
export type { Json as ConfigJson, JsonObject as ConfigJsonObject } from './config/json.ts'
export type {
  EmptyVariable,
  Field as ConfigField,
  FieldOptions as ConfigFieldOptions,
  Fields as ConfigFields,
  Kind as ConfigValueKind,
  Schema as ConfigSchema,
  SchemaValues,
  Values as ConfigValues
} from './config/schema/schema.ts'
export type { TrustedPeers as ConfiguredTrustedPeers } from './config/schema/value-types.ts'
export type {
  GroupName,
  groups as configGroups,
  GroupValues,
  Merged as MergedSections,
  Off as OptionalSection,
  SectionValues
} from './config/sections.ts'
export type { ClusterConfig, clusterSchema } from './config/sections/cluster.ts'
export type { ReplacedEngine } from './config/sections/datastore.ts'
export type { HeliaConfig, heliaSchema } from './config/sections/helia.ts'
export type { IpfsHttpConfig, ipfsHttpSchema } from './config/sections/ipfs-http.ts'
export type { RewardsConfig, rewardsSchema } from './config/sections/rewards.ts'
export type { TakenOver } from './config/take-over.ts'
export type {
  ChangeOptions,
  ConsensusPeer,
  RaftStatus,
  RaftVoter,
  Reconciliation,
  TrustedPeers,
  TrustPolicy
} from './consensus/consensus.ts'
export type { CrdtConsensus, CrdtConsensusComponents, CrdtConsensusOptions } from './consensus/crdt/crdt-consensus.ts'
export type { Head } from './crdt/heads.ts'
export type { Json, JsonObject } from './encoding/go/json.ts'
export type { BitswapComponents, BitswapExchange, BitswapOptions } from './exchange/bitswap.ts'
export type { ContentComponents, ContentOptions as ContentExchangeOptions } from './exchange/content.ts'
export type { DiskInformerOptions } from './informer/disk.ts'
export type { InformerComponents, InformerFactory } from './informer/index.ts'
export type { PinQueueInformerOptions } from './informer/pin-queue.ts'
export type { TagsInformerOptions } from './informer/tags.ts'
export type { FetchOptions } from './ipfs/block-exchange.ts'
export type { FileMetadata } from './ipfs/dag/unixfs-node.ts'
export type { BlockInfo, BlockStorage, DamageHandler } from './ipfs/embedded/block-storage.ts'
export type { HeliaComponents, HeliaOptions } from './ipfs/embedded/helia.ts'
export type { IncompletePinListener, IncompletePinSource } from './ipfs/embedded/pins/pin-check.ts'
export type { ContentNetwork, MemberBlocks, NetworkFetchOptions } from './ipfs/block-sources.ts'
export type {
  Block,
  BlockPutOptions,
  ClusterPins,
  ErasedContent,
  GcOptions,
  PinProgressOptions,
  RepoGcKey,
  ResolveOptions,
  UnpinOptions
} from './ipfs/ipfs.ts'
export type { FreeAt } from './ipfs/kubo/disk.ts'
export type { KuboPost, KuboPostAll, KuboReply, KuboRequest, KuboResponse } from './ipfs/kubo/http.ts'
export type { KuboComponents, KuboOptions } from './ipfs/kubo/kubo.ts'
export type { MetricLimits } from './monitor/metric-store.ts'
export type { Monitor } from './monitor/monitor.ts'
export type { PeerClock } from './monitor/peer-clocks.ts'
export type { PubsubMonitorOptions } from './monitor/pubsub-monitor.ts'
export type { Measures } from './observations/measures.ts'
export type { Span, SpanAttributes, SpanOptions, TracePlace, Tracer } from './observations/tracer.ts'
export type { PinSummary } from './pin/pin-info.ts'
export type { PinJson } from './pin/pin-json.ts'
export type { PinConditions, PinRange, PinSelection } from './pin/selection.ts'
export type { StatusText } from './pin/status-text.ts'
export type { trackerStatusBits } from './pin/status.ts'
export type { LogPosition } from './monitor/metric.ts'
export type { Lag, LagCause, lagCauses, LagState, lagStates, LogProgress } from './records/progress.ts'
export type { BulkSyncOptions, SyncStreams } from './crdt-map/bulk/bulk-sync.ts'
export type { AnnouncementRelay, RelayHost } from './crdt-map/relay/relay.ts'
export type { ReplicaStats } from './crdt-map/crdt-map.ts'
export type { DagSyncOptions } from './crdt-map/sync/dag-sync.ts'
export type { BatchingOptions } from './crdt-map/writer.ts'
export type { PinElement } from './consensus/consensus.ts'
export type { fileKinds, fileStates, missingReasons } from './replication/inventory/report.ts'
export type {
  BehindPeer,
  BlockedReason,
  blockedReasons,
  NamedPeer,
  OfflineHolder,
  PeerPins,
  ReplicationCaveat,
  replicationCaveats,
  replicationStates
} from './replication/report.ts'
export type {
  Call as RpcSignature,
  CopyReply,
  CopyRequest,
  DrainRecord,
  Empty as RpcEmpty,
  NodeWithMeta,
  OfKind as RpcNamesOfKind,
  PublishPart,
  PublishReply,
  RepoGcRequest,
  RpcCallName,
  RpcMethodName,
  RpcMethods,
  RpcStreamName,
  RpcUnaryName,
  Stream as RpcStream,
  Unary as RpcUnary
} from './rpc/methods.ts'
export type { RpcClient } from './rpc/rpc.ts'
export type { Entry as MemoryStoreEntry } from './store/memory.ts'
export type { BatchOptions } from './store/store.ts'
export type { Keeper, KeeperComponents, Task as TrackerTask } from './tracker/keeper.ts'
export type { LightOptions } from './tracker/light/light-keeper.ts'
export type { SpaceReclaimer, SpaceReclaimerComponents } from './tracker/space-reclaimer.ts'
export type { StatelessTrackerOptions } from './tracker/stateless.ts'
export type { PinProgress, PinTracker, RecoverOptions, RetainedCopy } from './tracker/tracker.ts'
export type { BootstrapComponents, BootstrapOptions } from './transport/dial/bootstrap.ts'
export type { NameResolver } from './transport/dial/dns-addresses.ts'
export type {
  Bytes as NoiseBytes,
  Factory as Libp2pFactory,
  InvitationListener,
  KeyPair as NoiseKeyPair,
  Libp2pComponents,
  Libp2pTransportOptions,
  NoiseCrypto,
  PubSubOptions,
  StreamLimits
} from './transport/libp2p-options.ts'
export type { Libp2pTransportComponents } from './transport/libp2p/libp2p.ts'
export type { AddressBook, KnownPeer, PubSubMessage, StreamHandlerOptions } from './transport/transport.ts'
export type { DirectCertificate, IceServer, WebRtcOptions } from './transport/webrtc/webrtc.ts'
export type { CodedError, CodedErrorOptions } from './error-codes.ts'
