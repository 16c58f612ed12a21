/** The types of the client's arguments and results, which `pinswarm/client` exports. */
export type { Added, EntryAttributes, ExistingPin } from '../../content/adder/adder.ts'
export type { RemoveOptions } from '../../cluster/types.ts'
export type { VerifyOptions, VerifyStep } from '../../cluster/ipfs/verify.ts'
export type {
  ConnectGraph,
  ConnectionState,
  Lacking,
  Member,
  RepoGcOptions,
  StorageState,
  SyncState
} from '../../cluster/types.ts'
export type { AbortOptions } from '../../base/component.ts'
export type { Json, JsonObject } from '../../base/encoding/go/json.ts'
export type { Alert, Metric } from '../../network/monitor/metric.ts'
export type { EraseResult, OrphanOptions, RemainingCopy } from '../../model/pin/editing.ts'
export type { GlobalPinInfo } from '../../model/pin/pin-info.ts'
export type { Pin, PinType } from '../../model/pin/pin.ts'
export type { StatusFilter } from '../../model/pin/status.ts'
export type { PeerInfo, RepoGc } from '../../network/rpc/methods.ts'
export type { RetainedCopy } from '../../cluster/tracker/tracker.ts'
export type { Bandwidth } from '../../network/transport/transport.ts'
export type { Method as HttpMethod } from './requests/request-sender.ts'
export type * from './name-client/public-types.ts'
export type { Account, AccountClient, AccountFile, AccountWaitOptions } from './account.ts'
export type { Scope, scopes } from '../auth/scopes.ts'
export type { PrivateLink, PrivateLinkClient, PrivateLinkRequest } from './sharing/links.ts'
export type { TokenClient, TokenInfo, TokenRequest } from './tokens.ts'
export type { AddInput, AddItem, ContentStream, FileContent } from './add-input.ts'
export type { StreamChunk } from './streams/upload-streams.ts'
export type { DroppedFiles } from './browser/dropped-files.ts'
export type { OnUpload } from './requests/counted-body.ts'
