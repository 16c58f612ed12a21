/**
 * The `pinswarm/node` entry point: a ready-made server, and the building blocks for custom ones.
 *
 * @module pinswarm/node
 */
import { nodeVersionError } from './system/node-version.mjs'

const versionError = nodeVersionError()
if (versionError !== undefined) throw new Error(versionError)

export { createNodePeer } from './peer.ts'
export type { NodeAddOptions, NodePeer, NodePeerOptions } from './node-peer.ts'
export { RevokedError } from '../src/api/peer/peer-api.ts'
export type * from '../src/api/peer/public-types.ts'
export type {
  InvitationClient,
  InvitationOptions,
  InvitationSummary,
  NewInvitation
} from '../src/api/client/invitations.ts'
export { publishFolder, type PublishFolderOptions } from './folders/library/publish.ts'
export { syncFolder, type SyncFolderOptions, type SyncFolderResult } from './folders/library/sync.ts'
export { updateFolder, type UpdateFolderOptions } from './folders/library/update.ts'
export * from './folders/library/types.ts'
export { FolderLockedError } from './folder/lock.ts'
export { createLogger } from './observations/logger.ts'
export type { LoggerOptions, NodeLogger } from './observations/logger.ts'
export { setUpFolder } from './folder/setup.ts'
export type { SetupOptions, SetupResult } from './folder/setup.ts'
export { defaultFolder, folderAt, loadFolder, saveConfig } from './folder/folder.ts'
export type { Folder, Loaded as LoadedFolder, LoadOptions } from './folder/folder.ts'
export type { Identity } from './folder/identity.ts'
export { createHttpServer } from './http/server.ts'
export type { Certificate, HttpServer, HttpServerOptions, TlsOptions, UpgradeHandler } from './http/server.ts'
export type { TurnsOptions } from './http/response-scheduler.ts'
export { openLevelStore } from './store/level-store.ts'
export type { LevelStoreOptions } from './store/level-store.ts'
export { ApiError } from '../src/api/errors.ts'
export type { AllocationRequest, Allocator } from '../src/cluster/allocator/allocator.ts'
export type { InformerFactory } from '../src/cluster/informer/index.ts'
export type { Informer, MetricValue } from '../src/cluster/informer/informer.ts'
export type { Config } from '../src/config/config.ts'
export type { AddEntry } from '../src/content/adder/adder.ts'
export type { Cluster, ClusterEvents } from '../src/cluster/cluster.ts'
