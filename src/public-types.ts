/**
 * The types that public signatures refer to, directly or through other types. `pinswarm` exports them, and
 * `npm run api` fails if one is missing. Constants are exported only as types, for use with `typeof`.
 */
export type {
  AddedPinOptions,
  AddEntries,
  Delivery,
  EntryAttributes,
  ExistingPin,
  KeepOptions,
  PinCallOptions
} from './content/adder/adder.ts'
export type { AdderComponents, ChoosePeers } from './content/adder/components.ts'
export type { fit, FitOf } from './model/pin/fit.ts'
export type { eraseOutcomes, remainingReasons } from './model/pin/editing.ts'
export type { BalancedOptions } from './cluster/allocator/balanced.ts'
export type { Auth, Caller as ApiCaller, Credentials, Login } from './api/auth/auth.ts'
export type { Rights as ApiRights } from './api/auth/rights.ts'
export type { Right as ApiRight, Scope, scopes } from './api/auth/scopes.ts'
export type { TokenGate } from './api/auth/token-gate.ts'
export type { PrivateLink, PrivateLinkClient, PrivateLinkRequest } from './api/client/sharing/links.ts'
export type { ShareOptions, ShareTarget } from './api/client/sharing/public-sharing.ts'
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
export type { PeerConnector } from './content/ipfs/peer-connector.ts'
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
} from './pinset/consensus/consensus.ts'
export type {
  CrdtConsensus,
  CrdtConsensusComponents,
  CrdtConsensusOptions
} from './pinset/consensus/crdt/crdt-consensus.ts'
export type { Head } from './pinset/crdt/heads.ts'
export type { Json, JsonObject } from './base/encoding/go/json.ts'
export type { BitswapComponents, BitswapExchange, BitswapOptions } from './network/exchange/bitswap.ts'
export type { ContentComponents, ContentOptions as ContentExchangeOptions } from './network/exchange/content.ts'
export type { DiskInformerOptions } from './cluster/informer/disk.ts'
export type { InformerComponents, InformerFactory } from './cluster/informer/index.ts'
export type { PinQueueInformerOptions } from './cluster/informer/pin-queue.ts'
export type { TagsInformerOptions } from './cluster/informer/tags.ts'
export type { FetchOptions } from './model/blocks/block-exchange.ts'
export type { FileMetadata } from './content/ipfs/dag/unixfs-node.ts'
export type { BlockInfo, BlockStorage, DamageHandler } from './content/ipfs/embedded/block-storage.ts'
export type { HeliaComponents, HeliaOptions } from './content/ipfs/embedded/helia.ts'
export type { IncompletePinListener, IncompletePinSource } from './content/ipfs/embedded/pins/pin-check.ts'
export type { ContentNetwork, MemberBlocks, NetworkFetchOptions } from './model/blocks/block-sources.ts'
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
} from './model/blocks/connector.ts'
export type { FreeAt } from './content/ipfs/kubo/disk.ts'
export type { KuboPost, KuboPostAll, KuboReply, KuboRequest, KuboResponse } from './content/ipfs/kubo/http.ts'
export type { KuboComponents, KuboOptions } from './content/ipfs/kubo/kubo.ts'
export type { MetricLimits } from './network/monitor/metric-store.ts'
export type { Monitor } from './network/monitor/monitor.ts'
export type { PeerClock } from './network/monitor/peer-clocks.ts'
export type { PubsubMonitorOptions } from './network/monitor/pubsub-monitor.ts'
export type { Measures } from './base/observations/measures.ts'
export type { Span, SpanAttributes, SpanOptions, TracePlace, Tracer } from './base/observations/tracer.ts'
export type { PinSummary } from './model/pin/pin-info.ts'
export type { PinJson } from './model/pin/pin-json.ts'
export type { PinSearch } from './model/pin/search.ts'
export type { PinConditions, PinRange, PinSelection } from './model/pin/selection.ts'
export type { StatusText } from './model/pin/status-text.ts'
export type { trackerStatusBits } from './model/pin/status.ts'
export type { LogPosition } from './network/monitor/metric.ts'
export type { Lag, LagCause, lagCauses, LagState, lagStates, LogProgress } from './model/log-progress.ts'
export type { BulkSyncOptions, SyncStreams } from './pinset/crdt-map/bulk/bulk-sync.ts'
export type { AnnouncementRelay, RelayHost } from './pinset/crdt-map/relay/relay.ts'
export type { ReplicaStats } from './pinset/crdt-map/crdt-map.ts'
export type { DagSyncOptions } from './pinset/crdt-map/sync/dag-sync.ts'
export type { BatchingOptions } from './pinset/crdt-map/writer.ts'
export type { PinElement } from './pinset/consensus/consensus.ts'
export type { fileKinds, fileStates, missingReasons } from './features/repair/inventory/report.ts'
export type {
  BehindPeer,
  BlockedReason,
  blockedReasons,
  ItemCounts,
  NamedPeer,
  OfflineHolder,
  PeerPins,
  ReplicationCaveat,
  replicationCaveats,
  replicationStates
} from './features/repair/reconciler/report.ts'
export type {
  Call as RpcSignature,
  CopyReply,
  CopyRequest,
  DrainRecord,
  Empty as RpcEmpty,
  JobRecord,
  NodeWithMeta,
  OfKind as RpcNamesOfKind,
  PinChange,
  PinEvent,
  PinQuery,
  PinScope,
  PublishPart,
  PublishReply,
  RepoGcRequest,
  RpcCallName,
  RpcMethodName,
  RpcMethods,
  RpcStreamName,
  RpcUnaryName,
  SharingMessage,
  Stream as RpcStream,
  Unary as RpcUnary,
  WithdrawalBatch,
  WithdrawalPage,
  WithdrawalQuery
} from './network/rpc/methods.ts'
export type { RpcClient } from './network/rpc/rpc.ts'
export type { Entry as MemoryStoreEntry } from './base/store/memory.ts'
export type { BatchOptions } from './base/store/store.ts'
export type { Keeper, KeeperComponents, Task as TrackerTask } from './cluster/tracker/keeper.ts'
export type { LightOptions } from './cluster/tracker/light/light-keeper.ts'
export type { SpaceReclaimer, SpaceReclaimerComponents } from './cluster/tracker/space-reclaimer.ts'
export type { StatelessTrackerOptions } from './cluster/tracker/stateless.ts'
export type { PinProgress, PinTracker, RecoverOptions, RetainedCopy } from './cluster/tracker/tracker.ts'
export type { BootstrapComponents, BootstrapOptions } from './network/transport/dial/bootstrap.ts'
export type { NameResolver } from './network/transport/dial/dns-addresses.ts'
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
} from './network/transport/libp2p-options.ts'
export type { Libp2pTransportComponents } from './network/transport/libp2p/libp2p.ts'
export type { AddressBook, KnownPeer, PubSubMessage, StreamHandlerOptions } from './network/transport/transport.ts'
export type { DirectCertificate, IceServer, WebRtcOptions } from './network/transport/webrtc/webrtc.ts'
export type { CodedError, CodedErrorOptions } from './base/error-codes.ts'
export type { WithdrawalRecord } from './model/pin/withdrawal.ts'
