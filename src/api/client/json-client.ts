/**
 * A client for every REST API call that returns the responses as raw JSON. `ClusterClient` adds types on top; programs
 * that print JSON use this client directly.
 */
import type { AbortOptions } from '../../base/component.ts'
import { percentEncode } from '../../base/encoding/file-names.ts'
import type { Json, JsonObject } from '../../base/encoding/go/json.ts'
import { asObject, asText } from '../../base/encoding/go/json.ts'
import type { VerifyOptions } from '../../cluster/ipfs/verify.ts'
import type { RemoveOptions } from '../../cluster/types.ts'
import type { RepoGcOptions } from '../../cluster/types.ts'
import type { StatusOptions } from '../../cluster/types.ts'
import type { ForceOptions, OrphanOptions, PinEdit } from '../../model/pin/editing.ts'
import type { Identifier, PinRequest } from '../../model/pin/pin.ts'
import { type PinSearch, searchWords } from '../../model/pin/search.ts'
import { editingApi } from '../definitions/editing.ts'
import { healthApi } from '../definitions/health.ts'
import { peersApi } from '../definitions/peers.ts'
import { raftApi } from '../definitions/raft.ts'
import { replicationApi } from '../definitions/replication.ts'
import type { SentEvent } from '../http/sse.ts'
import { commentType, sentEvents } from '../http/sse.ts'
import { statusLineType } from '../http/stream.ts'
import type { RaftJson } from '../json/raft.ts'
import { type AddInput, entriesOf } from './add-input.ts'
import type { RangeOptions } from './content.ts'
import type { EditCallOptions, RemovedRequest, RestoreCallOptions } from './editing.ts'
import { editingCalls, sinceOf } from './editing.ts'
import { named } from './named.ts'
import type { OnUpload } from './requests/counted-body.ts'
import type { AddRequest, EventsRequest, InviteRequest, SelectionRequest } from './requests/query.ts'
import { addQuery, eventsQuery, pinQuery, selectionQuery } from './requests/query.ts'
import { type Call, type ClientOptions, type Method, RequestSender, unreadable } from './requests/request-sender.ts'
import { checked, existingFromJson, valueOf } from './requests/responses.ts'
import { decoded, requestOf } from './requests/route-call.ts'
import { searchResults } from './requests/select.ts'
import type { ClientResponse } from './requests/transport.ts'
import { prepareUpload, type UploadEntries } from './requests/upload.ts'
import { yieldWithStreams } from './streams/upload-streams.ts'

const gcQuery = (local = false, force = false): URLSearchParams =>
  new URLSearchParams({ local: String(local), ...force ? { force: 'true' } : {} })

export interface ScopeOptions extends AbortOptions {
  /** Query only the peer that the client is connected to. @default false */
  readonly local?: boolean | undefined
}

export interface AddCallOptions extends AddRequest, AbortOptions {
  /** Reports the progress of the upload. */
  readonly onUpload?: OnUpload | undefined
}

/** Converts a CID, optionally followed by a path, to an `/ipfs/` path. Absolute paths are returned unchanged. */
const contentPath = (target: Identifier): string => {
  const text = target.toString()
  return text.startsWith('/') ? text : `/ipfs/${text}`
}
export const escapedPath = (path: string): string => path.split('/').map(percentEncode).join('/')

/** Maximum number of CIDs per request, because servers limit URLs to a few kB. */
const cidsPerRequest = 100

async function* batched<I, O> (items: readonly I[], list: (some: readonly I[]) => AsyncIterable<O>): AsyncGenerator<O> {
  for (let at = 0; at < items.length; at += cidsPerRequest) yield* list(items.slice(at, at + cidsPerRequest))
}

export class JsonClient {
  static {
    named(this)
  }
  readonly #requests: RequestSender

  constructor (options: ClientOptions = {}) {
    this.#requests = new RequestSender(options)
  }

  async id (options: AbortOptions = {}): Promise<JsonObject> {
    return await this.#requests.value('GET', '/id', options)
  }
  async version (options: AbortOptions = {}): Promise<JsonObject> {
    return await this.#requests.value('GET', '/version', options)
  }
  peers (options: AbortOptions = {}): AsyncGenerator<JsonObject> {
    return this.#requests.stream('GET', '/peers', options)
  }
  /** Lists the members. Go peers do not support this route. */
  async members (options: AbortOptions = {}): Promise<readonly Json[]> {
    return await this.#requests.list(...requestOf(peersApi.members), options)
  }
  async replication (options: AbortOptions = {}): Promise<JsonObject> {
    return await this.#requests.value(...requestOf(replicationApi.replication), options)
  }
  replicationPins (state: string, options: AbortOptions = {}): AsyncGenerator<JsonObject> {
    return this.#requests.stream(...requestOf(replicationApi.replicationPins, { state }), options)
  }
  async inventory (options: AbortOptions = {}): Promise<JsonObject> {
    return await this.#requests.value(...requestOf(replicationApi.inventory), options)
  }
  inventoryFiles (since = 0, options: AbortOptions = {}): AsyncGenerator<JsonObject> {
    return this.#requests.stream(...requestOf(replicationApi.inventoryFiles, { since }), options)
  }
  async removeReappeared (cid: Identifier, options: AbortOptions = {}): Promise<JsonObject> {
    return await this.#requests.value(...requestOf(replicationApi.removeReappeared, { cid }), options)
  }
  async giveUpMissing (options: AbortOptions = {}): Promise<JsonObject> {
    return await this.#requests.value(...requestOf(replicationApi.giveUpMissing), options)
  }
  retained (options: AbortOptions = {}): AsyncGenerator<JsonObject> {
    return this.#requests.stream(...requestOf(healthApi.retained), options)
  }
  async release (cid: Identifier, options: AbortOptions = {}): Promise<void> {
    await this.request(...requestOf(healthApi.release, { cid }), options)
  }
  async peerAdd (peer: Identifier, options: AbortOptions = {}): Promise<JsonObject> {
    return await this.#requests.value('POST', '/peers', { ...options, json: { peer_id: peer.toString() } })
  }
  async peerRemove (peer: Identifier, { force, ...abort }: RemoveOptions = {}): Promise<void> {
    const options = { ...abort, query: new URLSearchParams(force === true ? { force: 'true' } : {}) }
    await valueOf(await this.#requests.send('DELETE', `/peers/${encodeURIComponent(peer.toString())}`, options))
  }
  async peerDrain (peer: Identifier, options: AbortOptions = {}): Promise<void> {
    await this.request(...requestOf(peersApi.peerDrain, { peer }), options)
  }
  async peerDrainStatus (peer: Identifier, options: AbortOptions = {}): Promise<JsonObject> {
    return await this.#requests.value(...requestOf(peersApi.peerDrainStatus, { peer }), options)
  }
  async peerDrainCancel (peer: Identifier, options: AbortOptions = {}): Promise<void> {
    await this.request(...requestOf(peersApi.peerDrainCancel, { peer }), options)
  }

  async pin (target: Identifier, pin: PinRequest = {}, options: AbortOptions = {}): Promise<JsonObject> {
    return await this.#requests.value('POST', `/pins${escapedPath(contentPath(target))}`, {
      ...options,
      query: pinQuery(pin)
    })
  }
  async unpin (target: Identifier, options: AbortOptions = {}): Promise<JsonObject> {
    return await this.#requests.value('DELETE', `/pins${escapedPath(contentPath(target))}`, options)
  }
  async *pinSet (
    pins: readonly Identifier[] | SelectionRequest,
    edit: PinEdit,
    options: EditCallOptions = {}
  ): AsyncGenerator<JsonObject> {
    for (const call of editingCalls(editingApi.pinSet, pins, options, edit)) yield* this.#requests.stream(...call)
  }
  removedPins ({ signal, ...selection }: RemovedRequest & AbortOptions = {}): AsyncGenerator<JsonObject> {
    const request = requestOf(editingApi.removedPins, { since: sinceOf(selection) }, selectionQuery(selection))
    return this.#requests.stream(...request, { signal })
  }
  async *pinRestore (
    pins: readonly Identifier[] | RemovedRequest,
    options: RestoreCallOptions = {}
  ): AsyncGenerator<JsonObject> {
    for (const call of editingCalls(editingApi.pinRestore, pins, options)) yield* this.#requests.stream(...call)
  }
  async *pinErase (pins: readonly Identifier[], options: AbortOptions = {}): AsyncGenerator<JsonObject> {
    for (const call of editingCalls(editingApi.pinErase, pins, options)) yield* this.#requests.stream(...call)
  }
  orphanedPins ({ drop = false, signal }: OrphanOptions = {}): AsyncGenerator<JsonObject> {
    return this.#requests.stream(...requestOf(editingApi.orphans, { drop }), { signal })
  }
  /** @internal */
  unclaimed ({ signal }: AbortOptions = {}): AsyncGenerator<JsonObject> {
    return this.#requests.stream(...requestOf(editingApi.unclaimed, {}), { signal })
  }
  /** @internal */
  async releaseUnclaimed ({ force = false, signal }: ForceOptions = {}): Promise<void> {
    await this.request(...requestOf(editingApi.releaseUnclaimed, { force }), { signal })
  }
  /** @internal */
  acceptLoss (cid: Identifier, { force = false, signal }: ForceOptions = {}): AsyncGenerator<JsonObject> {
    return this.#requests.stream(...requestOf(editingApi.acceptLoss, { force }), {
      signal,
      json: { cid: cid.toString() }
    })
  }
  async allocation (cid: Identifier, options: AbortOptions = {}): Promise<JsonObject> {
    return await this.#requests.value('GET', `/allocations/${encodeURIComponent(cid.toString())}`, options)
  }
  /** Lists pins. `filter` is a comma-separated list of pin types. */
  allocations (
    { filter = 'all', search = '', signal, ...selection }: SelectionRequest & PinSearch & AbortOptions & {
      readonly filter?: string | undefined
    } = {}
  ): AsyncGenerator<JsonObject> {
    const words = searchWords(search)
    const query = new URLSearchParams({ filter, ...words.length > 0 && { search } })
    const lines = this.#requests.stream('GET', '/allocations', { signal, selection, query })
    return words.length === 0 ? lines : searchResults(lines, words)
  }

  async status (
    cid: Identifier,
    { local = false, timeout, confirmations, ...options }: StatusOptions = {}
  ): Promise<JsonObject> {
    return await this.#requests.value('GET', `/pins/${encodeURIComponent(cid.toString())}`, {
      ...options,
      query: new URLSearchParams({
        local: String(local),
        ...timeout === undefined ? {} : { timeout: `${timeout}ms` },
        ...confirmations === undefined ? {} : { confirmations: `${confirmations}` }
      })
    })
  }
  /**
   * Lists pin statuses. `filter` is a comma-separated list of statuses. If `cids` is given, lists those CIDs whatever
   * their status is.
   */
  statusAll (
    { local = false, filter = '', cids = [], signal, ...selection }: SelectionRequest & ScopeOptions & {
      readonly filter?: string | undefined,
      readonly cids?: readonly Identifier[] | undefined
    } = {}
  ): AsyncGenerator<JsonObject> {
    const listing = (some: readonly Identifier[]): AsyncGenerator<JsonObject> =>
      this.#requests.stream('GET', '/pins', {
        signal,
        selection,
        query: new URLSearchParams({ local: String(local), filter, cids: some.map(String).join(',') })
      })
    return cids.length <= cidsPerRequest ? listing(cids) : batched(cids, listing)
  }

  async recover (cid: Identifier, { local = false, ...options }: ScopeOptions = {}): Promise<JsonObject> {
    return await this.#requests.value('POST', `/pins/${encodeURIComponent(cid.toString())}/recover`, {
      ...options,
      query: new URLSearchParams({ local: String(local) })
    })
  }
  recoverAll ({ local = false, ...options }: ScopeOptions = {}): AsyncGenerator<JsonObject> {
    return this.#requests.stream('POST', '/pins/recover', {
      ...options,
      query: new URLSearchParams({ local: String(local) })
    })
  }

  async repoGc ({ local, force, ...options }: RepoGcOptions = {}): Promise<JsonObject> {
    return await this.#requests.value('POST', '/ipfs/gc', { ...options, query: gcQuery(local, force) })
  }
  /** Like `repoGc`, but streams the raw response, for reports too large to buffer. */
  async repoGcBytes ({ local, force, ...options }: RepoGcOptions = {}): Promise<AsyncIterable<Uint8Array>> {
    return (await this.requestBytes('POST', '/ipfs/gc', { ...options, query: gcQuery(local, force) })).body
  }

  /** Yields the pins that fail verification, and a `progress` line once a second. */
  verify ({ full = false, repair = false, signal }: VerifyOptions = {}): AsyncGenerator<JsonObject> {
    return this.#requests.stream(...requestOf(healthApi.verify, { full, repair }), { signal })
  }

  async health (options: AbortOptions = {}): Promise<void> {
    await valueOf(await this.#requests.send('GET', '/health', options))
  }
  /** Returns the readiness report. A 503 response (not ready) is a result, not an error. */
  async ready (options: AbortOptions = {}): Promise<JsonObject> {
    return asObject(await valueOf(await this.#requests.send(...requestOf(healthApi.ready), options), 503), 'response')
  }

  async openApi (options: AbortOptions = {}): Promise<JsonObject> {
    return await this.#requests.value(...requestOf(healthApi.openApi), options)
  }
  async graph (options: AbortOptions = {}): Promise<JsonObject> {
    return await this.#requests.value('GET', '/health/graph', options)
  }
  async alerts (options: AbortOptions = {}): Promise<readonly Json[]> {
    return await this.#requests.list('GET', '/health/alerts', options)
  }
  async bandwidth (options: AbortOptions = {}): Promise<JsonObject> {
    return await this.#requests.value('GET', '/health/bandwidth', options)
  }
  async metricNames (options: AbortOptions = {}): Promise<readonly string[]> {
    return (await this.#requests.list('GET', '/monitor/metrics', options)).map((name) => asText(name, 'metric'))
  }
  async metrics (name: string, options: AbortOptions = {}): Promise<readonly Json[]> {
    return await this.#requests.list('GET', `/monitor/metrics/${encodeURIComponent(name)}`, options)
  }
  async sync (options: AbortOptions = {}): Promise<JsonObject> {
    return await this.#requests.value(...requestOf(healthApi.sync), options)
  }
  async raft (options: AbortOptions = {}): Promise<RaftJson> {
    return decoded(raftApi.raft, await this.#requests.value(...requestOf(raftApi.raft), options))
  }
  /** Calls any route that responds with one JSON value or none. `json` is the request body. */
  async request (
    method: Method,
    path: string,
    { json, signal }: AbortOptions & { readonly json?: Json | undefined } = {}
  ): Promise<Json | undefined> {
    return await valueOf(await this.#requests.send(method, path, { signal, json }))
  }
  /** Calls any route that responds with one JSON object per line. */
  requestLines (
    method: Method,
    path: string,
    options: AbortOptions & { readonly json?: Json | undefined } = {}
  ): AsyncGenerator<JsonObject> {
    return this.#requests.stream(method, path, options)
  }
  /** Calls any route whose request or response is not JSON. @internal */
  async requestBytes (method: Method, path: string, call: Call, alsoAccepted?: number): Promise<ClientResponse> {
    return await checked(await this.#requests.send(method, path, call), alsoAccepted)
  }
  /** Calls a route under `/rewards`. */
  async rewards (method: Method, path: string, options: AbortOptions = {}): Promise<JsonObject> {
    return await this.#requests.value(method, `/rewards${path}`, options)
  }
  async storage (options: AbortOptions = {}): Promise<JsonObject> {
    return await this.#requests.value(...requestOf(healthApi.storage), options)
  }
  /** Creates a join link. `secret: false` omits the cluster secret. */
  async invite (
    { role, secret = true, ...options }: InviteRequest & AbortOptions = {}
  ): Promise<JsonObject> {
    return await this.#requests.value(...requestOf(peersApi.invite, { role, secret: `${secret}` }), options)
  }
  /** Yields server-sent events until the peer closes the stream. Each call opens a connection of its own. */
  async *events ({ signal, ...wanted }: AbortOptions & EventsRequest = {}): AsyncGenerator<SentEvent> {
    for await (const event of this.eventStream(eventsQuery(wanted), { signal })) {
      if (event.type !== commentType) yield event
    }
  }
  /** Yields the events and the comments of a new stream. @internal */
  async *eventStream (query: URLSearchParams, { signal }: AbortOptions): AsyncGenerator<SentEvent> {
    const response = await this.requestBytes(...requestOf(healthApi.events), {
      signal,
      query,
      headers: { Accept: 'text/event-stream' }
    })
    try {
      yield* sentEvents(response.body)
    } catch (cause) {
      throw unreadable(cause, '/events', signal)
    }
    signal?.throwIfAborted()
  }

  async token (options: AbortOptions = {}): Promise<string> {
    return asText((await this.#requests.value('POST', '/token', options))['token'], 'token')
  }

  /** Uploads files, and yields each entry once it is added. The root is yielded last. */
  add (input: AddInput, options: AddCallOptions = {}): AsyncGenerator<JsonObject> {
    return yieldWithStreams(entriesOf(input), options, (entries) => this.#add(entries, options))
  }

  async *#add (
    entries: UploadEntries,
    { signal, onUpload, ...add }: AddCallOptions
  ): AsyncGenerator<JsonObject> {
    const upload = await prepareUpload(entries, { onUpload, signal })
    const call: Call = { signal, query: addQuery(add), ...upload.call }
    const isStreamed = add.streamChannels ?? true
    try {
      const items = isStreamed
        ? this.#requests.stream('POST', '/add', call)
        : await this.#requests.list('POST', '/add', call)
      for await (const item of items) {
        const added = asObject(item, '/add')
        if (added['existing'] === undefined) yield added
        else add.onExisting?.(existingFromJson(added['existing']))
      }
    } catch (error) {
      await upload.explainFailure(error)
      throw error
    }
  }

  /** Requests the content at `<cid>[/path]` or `/ipfs/<cid>[/path]`. */
  async content (
    target: Identifier,
    options: RangeOptions = {}
  ): Promise<ClientResponse> {
    const { offset, length, timeout, details, signal } = options
    const query = new URLSearchParams(timeout === undefined ? {} : { timeout: `${Math.ceil(timeout)}ms` })
    if (details === true) query.set('details', 'true')
    // A server would ignore the invalid range, and send the whole file.
    if (length !== undefined && length < 1) throw new RangeError('length must be at least 1')
    const last = length === undefined ? '' : BigInt(offset ?? 0) + BigInt(length) - 1n
    const headers = {
      Accept: statusLineType,
      ...(offset ?? length) !== undefined && { Range: `bytes=${offset ?? 0}-${last}` }
    }
    return await this.requestBytes('GET', escapedPath(contentPath(target)), { signal, headers, query })
  }
}
