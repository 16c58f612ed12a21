/**
 * The typed client of the REST API, for Node and browsers: the entry point `pinswarm/client`.
 *
 * @module pinswarm/client
 */
import { mapped } from '../base/async/mapped.ts'
import type { AbortOptions } from '../base/component.ts'
import type { Json, JsonObject } from '../base/encoding/go/json.ts'
import { asText } from '../base/encoding/go/json.ts'
import type { VerifyOptions, VerifyStep } from '../cluster/ipfs/verify.ts'
import type { RetainedCopy } from '../cluster/tracker/tracker.ts'
import type { RemoveOptions } from '../cluster/types.ts'
import type {
  ConnectGraph,
  ConnectionState,
  Lacking,
  Member,
  RepoGcOptions,
  StatusOptions,
  StorageState,
  SyncState
} from '../cluster/types.ts'
import type { Added } from '../content/adder/adder.ts'
import type { DrainStatus } from '../features/repair/drains/status.ts'
import type { Inventory, InventoryFile } from '../features/repair/inventory/report.ts'
import type { PinReplication, ReplicationReport, ReplicationState } from '../features/repair/reconciler/report.ts'
import type { RepoStat } from '../model/blocks/connector.ts'
import type { EditResult, EraseResult, PinEdit, RemovedPin, RestoreResult } from '../model/pin/editing.ts'
import type { GlobalPinInfo } from '../model/pin/pin-info.ts'
import { pinFromJson } from '../model/pin/pin-json.ts'
import type { Identifier, Pin, PinRequest, PinType } from '../model/pin/pin.ts'
import type { PinSearch } from '../model/pin/search.ts'
import type { StatusFilter } from '../model/pin/status.ts'
import { formatStatusFilter } from '../model/pin/status.ts'
import type { Alert, Metric } from '../network/monitor/metric.ts'
import type { PeerInfo, RepoGc } from '../network/rpc/methods.ts'
import type { Bandwidth } from '../network/transport/transport.ts'
import { type AccountClient, accountClient } from './client/account.ts'
import { type AddInput, warnIfOnlyAwaited } from './client/add-input.ts'
import type { ContentOptions, RangeOptions, RemoteNode } from './client/content.ts'
import { fileOf, nodeOf } from './client/content.ts'
import type { EditCallOptions, RemovedRequest, RestoreCallOptions } from './client/editing.ts'
import type { Invite } from './client/invite.ts'
import type { AddCallOptions, ScopeOptions } from './client/json-client.ts'
import { JsonClient } from './client/json-client.ts'
import { type NameClient, nameClient } from './client/name-client/name-client.ts'
import { named } from './client/named.ts'
import type { EventsRequest, InviteRequest, SelectionRequest } from './client/requests/query.ts'
import type { ClientOptions } from './client/requests/request-sender.ts'
import { decoded, decodedLines, requestOf } from './client/requests/route-call.ts'
import { sharedEventsOf } from './client/shared-events.ts'
import { linkClient, type PrivateLinkClient } from './client/sharing/links.ts'
import { share, type ShareOptions, type ShareTarget, unshare } from './client/sharing/public-sharing.ts'
import { type TokenClient, tokenClient } from './client/tokens.ts'
import { untilSafe } from './client/verdict.ts'
import type { KindOf, WaitOptions } from './client/wait.ts'
import { waitForStatus } from './client/wait.ts'
import { editingApi } from './definitions/editing.ts'
import { healthApi, readinessConditions } from './definitions/health.ts'
import { peersApi } from './definitions/peers.ts'
import { replicationApi } from './definitions/replication.ts'
import { hasStatus } from './errors.ts'
import type { ApiEvent } from './events.ts'
import { addedFromJson, bandwidthFromJson, graphFromJson, repoGcFromJson } from './json/cluster.ts'
import { addressesOf, cidOf, withCid, withPeerId } from './json/ids.ts'
import { alertFromJson, metricFromJson } from './json/metric.ts'
import { peerInfoFromJson } from './json/peer.ts'
import { globalPinInfoFromJson, statusOf } from './json/status.ts'

export { readEntries } from './client/add-input.ts'
export { JsonClient } from './client/json-client.ts'
export { localTransport, webTransport } from './client/requests/transport.ts'
export { WaitFailedError } from './client/wait.ts'
export { ApiError } from './errors.ts'
export { HeadsChangedError } from '../content/versions/names.ts'
export type { ApiEvent } from './events.ts'
export type { AddCallOptions, ScopeOptions } from './client/json-client.ts'
export type { ClientOptions } from './client/requests/request-sender.ts'
export type { ContentOptions, DirectoryEntry, RangeOptions, RemoteNode } from './client/content.ts'
export type { AddRequest, EventsRequest, InviteRequest, SelectionRequest } from './client/requests/query.ts'
export type { Identifier, PinRequest } from '../model/pin/pin.ts'
export type { BlockedPin, BlockedPinCode, DrainStatus, Verification } from '../features/repair/drains/status.ts'
export type {
  AbsentPeer,
  FileKind,
  FileState,
  FileTotal,
  Inventory,
  InventoryFile,
  InventoryPeer,
  MissingReason
} from '../features/repair/inventory/report.ts'
export type { PinReplication, ReplicationReport, ReplicationState } from '../features/repair/reconciler/report.ts'
export type { EditCallOptions, RemovedRequest, RestoreCallOptions } from './client/editing.ts'
export type { ContentState, EditResult, PinEdit, RemovedPin, RestoreResult } from '../model/pin/editing.ts'
export type { StatusOptions } from '../cluster/types.ts'
export type { ShareTarget } from './client/sharing/public-sharing.ts'
export type { Invite } from './client/invite.ts'
export type { ClientRequest, ClientResponse, Transport } from './client/requests/transport.ts'
export type * from './client/public-types.ts'
export { NotSafeError } from './client/verdict.ts'
export type { WaitOptions } from './client/wait.ts'
export type { Content, UploadEntry } from './multipart/writer.ts'

/** Returns true in a page or a worker. A service worker has no XMLHttpRequest. */
const isBrowser = (): boolean => 'XMLHttpRequest' in globalThis || 'ServiceWorkerGlobalScope' in globalThis

const withPin = <T extends { readonly cid: string, readonly pin?: Json | undefined }>({ cid, pin, ...rest }: T) => ({
  ...rest,
  cid: cidOf(cid, 'cid'),
  pin: pin == null ? undefined : pinFromJson(pin)
})

async function kindsOf (client: Pick<ClusterClient, 'members'>, options: AbortOptions): Promise<KindOf> {
  try {
    // Skip the members that have never sent a ping. They are listed as servers, but may be browser tabs.
    const seen = (await client.members(options)).filter(({ state, lastSeen }) =>
      state === 'present' || lastSeen !== undefined
    )
    const kinds = new Map(seen.map(({ id, kind }) => [id.toString(), kind]))
    return (peer) => kinds.get(peer)
  } catch (error) {
    // A 404 comes from a Go peer, which has no `/members` route, and does not distinguish browser tabs from servers.
    if (hasStatus(error, 404)) return () => 'server'
    throw error
  }
}

/**
 * Client for the REST API of a peer. Failures throw `ApiError`, a truncated stream throws when it ends, and an aborted
 * call rejects with the signal's reason.
 *
 * @example
 * ```ts
 * import { ClusterClient } from 'pinswarm/client'
 *
 * const client = new ClusterClient({ url: 'http://127.0.0.1:9094' })
 * for await (const { name, cid } of client.add([{ kind: 'file', path: 'hello.txt', content: new Blob(['hello']) }])) {
 *   console.log(name, String(cid))
 * }
 * ```
 */
export class ClusterClient {
  static {
    named(this)
  }
  /** The underlying client, which has the same calls but returns the responses as plain JSON. */
  readonly json: JsonClient
  /** Reads, publishes and watches names. Go peers and pinswarm 0.3.0 respond with 404. */
  readonly names: NameClient
  /** Manages API tokens. Go peers and browser tabs respond with 404. */
  readonly tokens: TokenClient
  /** Shows the usage of an upload token, and whether its files are safe. pinswarm 0.6.0 responds with 404. */
  readonly account: AccountClient
  /** Manages private links. A browser tab forwards the calls to a server. Go peers respond with 404. */
  readonly links: PrivateLinkClient

  constructor (options: ClientOptions = {}) {
    this.json = new JsonClient(options)
    this.names = nameClient(this, {
      readsByName: options.credentials !== undefined,
      needsBlobs: isBrowser()
    })
    this.tokens = tokenClient(this.json)
    this.account = accountClient(this.json)
    this.links = linkClient(this.json)
  }

  async id (options?: AbortOptions): Promise<PeerInfo> {
    return peerInfoFromJson(await this.json.id(options))
  }
  async version (options?: AbortOptions): Promise<string> {
    return asText((await this.json.version(options))['version'], 'version')
  }
  /** Lists all peers. A peer that does not respond has `error` set. */
  peers (options?: AbortOptions): AsyncIterable<PeerInfo> {
    return mapped(this.json.peers(options), peerInfoFromJson)
  }
  /** Lists all cluster members, including servers that have stopped sending metrics. Go peers respond with 404. */
  async members (options?: AbortOptions): Promise<readonly Member[]> {
    return decoded(peersApi.members, await this.json.members(options)).map(withPeerId)
  }
  async peerAdd (peer: Identifier, options?: AbortOptions): Promise<PeerInfo> {
    return peerInfoFromJson(await this.json.peerAdd(peer, options))
  }
  async peerRemove (peer: Identifier, options?: RemoveOptions): Promise<void> {
    await this.json.peerRemove(peer, options)
  }
  /** Starts to move all pins of a peer to other peers. Requires repair. Go peers and browser tabs respond with 404. */
  async peerDrain (peer: Identifier, options?: AbortOptions): Promise<void> {
    await this.json.peerDrain(peer, options)
  }
  /** Returns the progress of a drain. Each call scans the pinset. */
  async peerDrainStatus (peer: Identifier, options?: AbortOptions): Promise<DrainStatus> {
    return decoded(peersApi.peerDrainStatus, await this.json.peerDrainStatus(peer, options))
  }
  async peerDrainCancel (peer: Identifier, options?: AbortOptions): Promise<void> {
    await this.json.peerDrainCancel(peer, options)
  }

  /** Pins a CID, or the CID that an /ipfs/, /ipns/ or /ipld/ path resolves to. */
  async pin (target: Identifier, pin?: PinRequest, options?: AbortOptions): Promise<Pin> {
    return pinFromJson(await this.json.pin(target, pin, options))
  }
  /** Unpins a CID or path, and returns the pin that was removed. */
  async unpin (target: Identifier, options?: AbortOptions): Promise<Pin> {
    return pinFromJson(await this.json.unpin(target, options))
  }
  /**
   * Changes the given options of the pins with these CIDs, or of all selected pins, and yields one result per pin. An
   * empty selection means all pins. Go peers and browser tabs respond with 404 to this method, and to `removedPins`,
   * `pinRestore` and `pinErase`. A tab does forward three requests to a server: an edit that only shares or unshares
   * CIDs, `removedPins` without a filter, and `pinRestore` of CIDs.
   */
  pinSet (
    pins: readonly Identifier[] | SelectionRequest,
    edit: PinEdit,
    options?: EditCallOptions
  ): AsyncIterable<EditResult> {
    return mapped(decodedLines(editingApi.pinSet, this.json.pinSet(pins, edit, options)), withPin)
  }
  /** Lists the pins that were removed in the last 30 days, latest first. */
  removedPins (request?: RemovedRequest & AbortOptions): AsyncIterable<RemovedPin> {
    return mapped(decodedLines(editingApi.removedPins, this.json.removedPins(request)), (pin) => ({
      pin: pinFromJson(pin),
      removedAt: pin.removed_at
    }))
  }
  /** Adds removed pins again with their options, and yields one result per pin. Never replaces an existing pin. */
  pinRestore (
    pins: readonly Identifier[] | RemovedRequest,
    options?: RestoreCallOptions
  ): AsyncIterable<RestoreResult> {
    return mapped(decodedLines(editingApi.pinRestore, this.json.pinRestore(pins, options)), withPin)
  }
  /** Deletes the content of removed pins on every peer, and yields one result per pin. Requires the `admin` scope. */
  pinErase (pins: readonly Identifier[], options?: AbortOptions): AsyncIterable<EraseResult> {
    return mapped(decodedLines(editingApi.pinErase, this.json.pinErase(pins, options)), withCid)
  }
  /**
   * Makes a pin or a published name public, and returns its link. Rejects if no gateway or public IPFS node could serve
   * it. A browser tab forwards the change to a server. Go peers respond with 404.
   */
  async share (target: ShareTarget, options?: ShareOptions): Promise<{ readonly url: string }> {
    return { url: await share(this.json, target, options) }
  }
  /** Ends the public link of a pin or a name. Returns false if it had none. Its private links keep working. */
  async unshare (target: ShareTarget, options?: AbortOptions): Promise<boolean> {
    return await unshare(this.json, target, options)
  }
  async pinGet (cid: Identifier, options?: AbortOptions): Promise<Pin> {
    return pinFromJson(await this.json.allocation(cid, options))
  }
  /** Lists the pinset, optionally filtered. */
  pins (
    { types = [], ...options }: SelectionRequest & PinSearch & AbortOptions & {
      readonly types?: readonly PinType[] | undefined
    } = {}
  ): AsyncIterable<Pin> {
    return mapped(
      this.json.allocations({ ...options, filter: types.length === 0 ? 'all' : types.join(',') }),
      pinFromJson
    )
  }

  async status (cid: Identifier, options?: StatusOptions): Promise<GlobalPinInfo> {
    return globalPinInfoFromJson(await this.json.status(cid, options))
  }
  /**
   * Lists pin statuses. `filter` is a status bit mask (see `parseStatusFilter`); `cids` limits the list to those CIDs.
   */
  statusAll (
    { filter = 0, ...options }: SelectionRequest & ScopeOptions & {
      readonly filter?: StatusFilter | undefined,
      readonly cids?: readonly Identifier[] | undefined
    } = {}
  ): AsyncIterable<GlobalPinInfo> {
    return mapped(this.json.statusAll({ ...options, filter: formatStatusFilter(filter) }), globalPinInfoFromJson)
  }

  async recover (cid: Identifier, options?: ScopeOptions): Promise<GlobalPinInfo> {
    return globalPinInfoFromJson(await this.json.recover(cid, options))
  }
  recoverAll (options?: ScopeOptions): AsyncIterable<GlobalPinInfo> {
    return mapped(this.json.recoverAll(options), globalPinInfoFromJson)
  }

  /**
   * Polls the status of a CID until `limit` peers report `status`. A limit of 0 means all allocated peers. Throws
   * WaitFailedError if a peer reports a failure.
   */
  async waitFor (cid: Identifier, status: 'pinned' | 'unpinned', options: WaitOptions = {}): Promise<GlobalPinInfo> {
    const { signal, durable, safe, limit = 0 } = options
    const confirmations = durable === true && status === 'pinned' ? Math.max(1, Math.ceil(limit)) : undefined
    const poll = async (): Promise<JsonObject> => await this.json.status(cid, { signal, confirmations })
    const kinds = durable === true ? async () => await kindsOf(this, { signal }) : undefined
    const reached = globalPinInfoFromJson(await waitForStatus(poll, status, options, kinds))
    if (safe !== true || status !== 'pinned') return reached
    await untilSafe(this.json, reached.cid.toString(), options)
    return await this.status(cid, { signal })
  }

  /**
   * Uploads files. Entries with paths must be in depth-first order. Yields each entry as soon as it is added, and the
   * root last.
   */
  add (input: AddInput, options?: AddCallOptions): AsyncIterable<Added> {
    // oxlint-disable-next-line no-console -- the developer must see this, and the client has no logger
    return warnIfOnlyAwaited(mapped(this.json.add(input, options), addedFromJson), (message) => console.error(message))
  }

  /** Retrieves the file, directory or symlink at `<cid>[/path]`. */
  async get (target: Identifier, options?: ContentOptions): Promise<RemoteNode> {
    return await nodeOf(await this.json.content(target, options))
  }
  /** Streams the bytes of a file, or a range of them. Throws at the end if the response was truncated. */
  async *cat (
    target: Identifier,
    options?: RangeOptions
  ): AsyncIterable<Uint8Array> {
    yield* fileOf(await this.json.content(target, options), target.toString())
  }

  async repoGc (options?: RepoGcOptions): Promise<ReadonlyMap<string, RepoGc>> {
    return repoGcFromJson(await this.json.repoGc(options))
  }
  /**
   * Checks that the peer's IPFS node holds all content allocated to it. `repair` fetches and pins missing content from
   * other peers. Requires the `admin` scope.
   */
  verify (options?: VerifyOptions): AsyncIterable<VerifyStep> {
    return mapped(
      decodedLines(healthApi.verify, this.json.verify(options)),
      ({ progress, ...pin }) =>
        progress
          ? { progress }
          : { pin: { ...withCid(pin), name: pin.name ?? '', status: statusOf(pin.status), error: pin.error ?? '' } }
    )
  }
  /** Counts the pins in each replication state. Go peers and browser tabs respond with 404. */
  async replication (options?: AbortOptions): Promise<ReplicationReport> {
    return decoded(replicationApi.replication, await this.json.replication(options))
  }
  /** Lists the pins that `replication()` counts in a state. */
  replicationPins (state: ReplicationState, options?: AbortOptions): AsyncIterable<PinReplication> {
    return decodedLines(replicationApi.replicationPins, this.json.replicationPins(state, options))
  }
  /** Adds up the sizes and reachable copies of all files. Go peers and pinswarm 0.2.0 respond with 404. */
  async inventory (options?: AbortOptions): Promise<Inventory> {
    return decoded(replicationApi.inventory, await this.json.inventory(options))
  }
  /** Lists the size and copies of each pin. With `since`, lists only the changes after that `Inventory.version`. */
  inventoryFiles (since?: number, options?: AbortOptions): AsyncIterable<InventoryFile> {
    return decodedLines(replicationApi.inventoryFiles, this.json.inventoryFiles(since, options))
  }
  /** Removes a pin in the state `reappeared`, even if it is a shard. Any other CID causes a 404 error. */
  async removeReappeared (cid: Identifier, options?: AbortOptions): Promise<Pin> {
    return pinFromJson(await this.json.removeReappeared(cid, options))
  }
  /**
   * Makes the peer stop waiting for missing pinset changes that no other peer can supply. Returns the number of these
   * changes. Requires the `admin` scope.
   */
  async giveUpMissing (options?: AbortOptions): Promise<number> {
    return decoded(replicationApi.giveUpMissing, await this.json.giveUpMissing(options)).changes
  }
  /**
   * Lists the content that the peer still stores although its pin has moved to other peers. The peer keeps such a copy
   * until enough of those peers confirm that they have the content.
   */
  retained (options?: AbortOptions): AsyncIterable<RetainedCopy> {
    return mapped(decodedLines(healthApi.retained, this.json.retained(options)), withCid)
  }
  /** Unpins a copy listed by `retained()`, even if no other peer has the content. Requires the `admin` scope. */
  async release (cid: Identifier, options?: AbortOptions): Promise<void> {
    await this.json.release(cid, options)
  }
  /** Checks that the peer responds, and throws if it does not. Requires no authentication. */
  async health (options?: AbortOptions): Promise<void> {
    await this.json.health(options)
  }
  /** Returns the reasons why the peer is not ready, or an empty list if it is ready. Requires no authentication. */
  async lacking (options?: AbortOptions): Promise<readonly Lacking[]> {
    return decoded(healthApi.ready, await this.json.ready(options)).missing
      .filter((condition) => readinessConditions.includes(condition))
  }
  /** Returns whether the peer reaches its cluster. Go peers and pinswarm 0.4.0 respond with 404. */
  async connection (options?: AbortOptions): Promise<ConnectionState> {
    return decoded(healthApi.connection, await this.json.request(...requestOf(healthApi.connection), options)).state
  }
  /** The OpenAPI 3.1 description of the peer's API. */
  async openApi (options?: AbortOptions): Promise<JsonObject> {
    return await this.json.openApi(options)
  }
  async graph (options?: AbortOptions): Promise<ConnectGraph> {
    return graphFromJson(await this.json.graph(options))
  }
  async alerts (options?: AbortOptions): Promise<readonly Alert[]> {
    return (await this.json.alerts(options)).map(alertFromJson)
  }
  async bandwidth (options?: AbortOptions): Promise<ReadonlyMap<string, Bandwidth>> {
    return bandwidthFromJson(await this.json.bandwidth(options))
  }
  async metricNames (options?: AbortOptions): Promise<readonly string[]> {
    return await this.json.metricNames(options)
  }
  async metrics (name: string, options?: AbortOptions): Promise<readonly Metric[]> {
    return (await this.json.metrics(name, options)).map(metricFromJson)
  }
  /** Returns the sync progress of the peer's pinset. */
  async sync (options?: AbortOptions): Promise<SyncState> {
    return decoded(healthApi.sync, await this.json.sync(options))
  }
  /** Returns the peer's storage backend, usage and capacity. */
  async storage (options?: AbortOptions): Promise<StorageState> {
    return decoded(healthApi.storage, await this.json.storage(options))
  }
  /** Returns the storage of each server that responds within 5 s, by peer ID. pinswarm 0.2.0 returns none. */
  async peerStorage (options?: AbortOptions): Promise<ReadonlyMap<string, RepoStat>> {
    const storage = await this.json.request(...requestOf(healthApi.storage, { peers: true }), options)
    return new Map(decoded(healthApi.storage, storage).peers?.map(({ peer, ...stat }) => [peer, stat]))
  }
  /**
   * Creates a join link for a browser. The link contains the cluster secret only if this client is authorized to have
   * it.
   */
  async invite (request?: InviteRequest & AbortOptions): Promise<Invite> {
    const invite = decoded(peersApi.invite, await this.json.invite(request))
    return { ...invite, addresses: addressesOf(invite.addresses, 'addresses') }
  }
  /**
   * Streams the peer's live events, optionally filtered. The stream ends when the connection closes. The caller should
   * then reload any state that it derives from the events, and subscribe again. All subscriptions and watches of this
   * client share one connection.
   */
  async *events (request?: EventsRequest & AbortOptions): AsyncGenerator<ApiEvent> {
    yield* sharedEventsOf(this.json).events(request)
  }

  /** Requests a token that can be used instead of this client's credentials. */
  async token (options?: AbortOptions): Promise<string> {
    return await this.json.token(options)
  }
}
