/**
 * Creates a preconfigured browser peer that joins a cluster through a join link. Tabs of one browser that join the same
 * cluster share a peer, unless they set different `store` options.
 */
import type { Helia } from '@helia/interface'
import type { PeerId } from '@libp2p/interface'
import { peerIdFromPrivateKey } from '@libp2p/peer-id'
import type { CID } from 'multiformats/cid'
import { ClusterClient } from '../src/api/client.ts'
import { entriesOf, warnIfOnlyAwaited } from '../src/api/client/add-input.ts'
import { type NameClient, nameClient } from '../src/api/client/name-client/name-client.ts'
import { named } from '../src/api/client/named.ts'
import type { Transport } from '../src/api/client/requests/transport.ts'
import { hasStatus } from '../src/api/errors.ts'
import { fileUrl } from '../src/api/peer/file-url.ts'
import { Lifecycle } from '../src/api/peer/lifecycle.ts'
import { put } from '../src/api/peer/put.ts'
import { remoteContent } from '../src/api/peer/remote-content.ts'
import { isSyncing, synced } from '../src/api/peer/synced.ts'
import type { AbortOptions, Logger } from '../src/base/component.ts'
import { errorText, silentLogger, systemClock } from '../src/base/component.ts'
import type { ConnectionState } from '../src/cluster/types.ts'
import { allPinTypes, pinTypeFlag, pinTypes } from '../src/model/pin/pin.ts'
import { clusterKey } from '../src/network/join/cluster-key.ts'
import type { JoinLink } from '../src/network/join/join-link.ts'
import type { PinsFilter } from '../src/pinset/reader/pinset.ts'
import { checkPage } from './check-page.ts'
import { asDenied, LeftError, SleepingTabError } from './errors.ts'
import { TabHelia } from './helia/tab-helia.ts'
import { LocalOnlyContent } from './ipfs/local-only.ts'
import { streamUrl } from './media/worker-client.ts'
import type { Profile } from './profile/profile.ts'
import { forget, openProfile } from './profile/select-profile.ts'
import { askPersist } from './store/quota.ts'
import { sharedBy, TabRun } from './tab-run.ts'
import { tabChannel } from './tabs/channel.ts'
import { Election } from './tabs/election.ts'
import { resumable } from './tabs/resumable.ts'
import { browserDns } from './transport/dns.ts'
import { checkLinkAddresses } from './transport/loopback.ts'
import { whyBlocked } from './transport/webrtc-direct.ts'
import type { WebPeer, WebPeerEvents, WebPeerOptions, WebPeerRole } from './web-peer.ts'

/** A placeholder origin, because requests never leave the browser. */
const base = 'http://tab.invalid'
/** Interval in ms between checks for readiness. */
const pollInterval = 50
/** Time in ms that saved and loopback addresses get to connect, if the browser cannot dial the rest of the link. */
const fallbackTimeout = 10_000
/** Time in ms to wait for another tab to stop its peer when leaving the cluster. */
const leaveTimeout = 10_000

/**
 * Creates the peer of this browser profile. Throws UnsupportedPageError, NotJoinedError, SecretNeededError,
 * InvitationError or InvalidJoinLinkError.
 *
 * @example
 * ```ts
 * import { createWebPeer } from 'pinswarm/web'
 *
 * const peer = await createWebPeer({ join: location.hash, pinset: 'used' })
 * history.replaceState(null, '', location.pathname + location.search) // The link is secret.
 * await peer.start()
 * await peer.connected()
 * console.log('added', String(await peer.put(new File(['hello'], 'note.txt'))))
 * for await (const pin of peer.client.pins({ limit: 20 })) console.log(String(pin.cid), pin.name)
 * ```
 */
export async function createWebPeer (options: WebPeerOptions = {}): Promise<WebPeer> {
  checkPage()
  if (![undefined, 'all', 'used', 'auto'].includes(options.pinset)) {
    throw new TypeError("pinset must be 'all' or 'used'")
  }
  return new TabPeer(
    options,
    await openProfile(options).catch((error: unknown) => {
      throw asDenied(error)
    })
  )
}

class TabPeer implements WebPeer {
  static {
    named(this)
  }
  readonly peerId: PeerId
  readonly client: ClusterClient
  readonly names: NameClient
  readonly clusterKey: string
  readonly joined: Omit<JoinLink, 'secret'>
  readonly #options: WebPeerOptions
  readonly #profile: Profile
  readonly #log: Logger
  readonly #events = new EventTarget()
  readonly #localOnly: LocalOnlyContent
  readonly #helia: TabHelia
  #role: WebPeerRole = 'electing'
  readonly #lifecycle = new Lifecycle(() => this.#open(), (state) => {
    this.#emit('connection:changed', state)
    this.#reportReachability()
  })
  /** False if the leader tab reports no server. Up to 0.6.0 it cannot tell, so any connection counts. */
  #hasServer = true
  #wasReachable = false
  #hasLeft = false

  constructor (options: WebPeerOptions, profile: Profile) {
    this.#options = options
    this.#profile = profile
    this.#log = (options.logger ?? silentLogger).forComponent('tab')
    this.peerId = peerIdFromPrivateKey(profile.privateKey)
    const { secret: _secret, ...joined } = profile.link
    this.joined = joined
    this.clusterKey = clusterKey(profile.link)
    const send: Transport = async (request) => await (await this.#lifecycle.started(request)).session.transport(request)
    const isStopped = (): boolean => this.#role === 'stopped'
    this.client = new ClusterClient({
      url: base,
      transport: resumable({ send, isHere: () => this.#role === 'leader', isOver: isStopped })
    })
    this.names = nameClient(this.client, {
      isStopped,
      failure: () => this.#hasLeft ? undefined : this.#lifecycle.failure,
      isSyncing: async (abort) => await isSyncing(this.client, abort)
    })
    this.#helia = new TabHelia(send, browserDns(options.dnsResolver))
    this.#localOnly = new LocalOnlyContent(this.client, options.askBeforeClose ?? true)
  }

  get role (): WebPeerRole {
    return this.#role
  }

  get connection (): ConnectionState {
    return this.#lifecycle.connection
  }

  get serverReachable (): boolean {
    return this.connection === 'connected' && this.#hasServer
  }

  async start (options?: AbortOptions): Promise<void> {
    if (this.#hasLeft) throw new LeftError()
    await this.#lifecycle.start(options)
  }

  async stop (): Promise<void> {
    await this.#lifecycle.stop()
  }

  async ready (options?: AbortOptions): Promise<void> {
    while ((await this.client.lacking(options)).some((condition) => condition !== 'sync')) {
      await systemClock.sleep(pollInterval, options)
    }
  }

  async connected (options: AbortOptions = {}): Promise<void> {
    let blockage: Promise<Error | undefined> | undefined
    let dialingSince = performance.now()
    await this.#lifecycle.connected(options, async (run) => {
      if (this.#role === 'follower') await this.#askLeader(run, options)
      if (this.#role === 'electing') dialingSince = performance.now()
      if (this.connection === 'connected' || performance.now() - dialingSince < fallbackTimeout) return
      checkLinkAddresses(this.joined.addresses)
      const error = await (blockage ??= whyBlocked(this.joined.addresses))
      if (error !== undefined) throw error
    })
  }

  async synced (...[options = {}]: Parameters<WebPeer['synced']>): Promise<void> {
    await synced(
      this.client,
      options,
      async (abort) => await this.connected(abort),
      () => this.#lifecycle.run?.startFullSync()
    )
  }

  async helia (): Promise<Helia> {
    const { session } = await this.#lifecycle.started()
    session.signal.throwIfAborted()
    return await this.#helia.started()
  }

  async persist (): Promise<boolean> {
    return await askPersist()
  }

  add (...[entries, { pin, ...options } = {}]: Parameters<WebPeer['add']>): ReturnType<WebPeer['add']> {
    return warnIfOnlyAwaited(this.#localOnly.add(entriesOf(entries), { ...pin, ...options }), (message) => {
      // oxlint-disable-next-line no-console -- the developer must see this, and the default logger is silent
      console.error(message)
    })
  }

  async put (...[file, options]: Parameters<WebPeer['put']>): ReturnType<WebPeer['put']> {
    return await put(this, this.client, file, options)
  }

  async get (...[path, options]: Parameters<WebPeer['get']>): ReturnType<WebPeer['get']> {
    return await remoteContent(this.client, String(path), options)
  }

  async url (path: CID | string, { signal }: AbortOptions = {}): Promise<string> {
    const { mediaWorker } = this.#options
    return await fileUrl(this.client, String(path), { signal }, async (file) => {
      if (mediaWorker === undefined) return undefined
      return await streamUrl(this.client, file, mediaWorker, signal).catch((error: unknown) => {
        signal?.throwIfAborted()
        // oxlint-disable-next-line no-console -- the developer must see this, and the default logger is silent
        console.warn(
          `pinswarm: reading all of ${file.cid}, because the media worker is unavailable: ${errorText(error)}`
        )
        return undefined
      })
    })
  }

  async pin (...[cid, options, abort]: Parameters<WebPeer['pin']>): ReturnType<WebPeer['pin']> {
    return await this.client.pin(cid, options, abort)
  }
  async unpin (...[cid, options]: Parameters<WebPeer['unpin']>): ReturnType<WebPeer['unpin']> {
    return await this.client.unpin(cid, options)
  }
  async *pins ({ types: mask = allPinTypes, ...selection }: PinsFilter = {}): ReturnType<WebPeer['pins']> {
    const types = pinTypes.filter((type) => (pinTypeFlag(type) & mask & allPinTypes) !== 0)
    if (types.length > 0) yield* this.client.pins({ ...selection, types })
  }
  async status (...[cid, options]: Parameters<WebPeer['status']>): ReturnType<WebPeer['status']> {
    return await this.client.status(cid, options)
  }

  addEventListener<K extends keyof WebPeerEvents> (type: K, listener: (event: WebPeerEvents[K]) => void): void {
    this.#events.addEventListener(type, listener as (event: Event) => void)
  }
  removeEventListener<K extends keyof WebPeerEvents> (type: K, listener: (event: WebPeerEvents[K]) => void): void {
    this.#events.removeEventListener(type, listener as (event: Event) => void)
  }

  async leave (): Promise<void> {
    this.#hasLeft = true
    await this.stop()
    const shared = sharedBy(this.#profile)
    const channel = tabChannel(shared.channel)
    try {
      channel.send({ kind: 'left', cluster: this.#profile.databases })
      // Waits for the leader lock, which becomes free once all other tabs have stopped their peer. If the wait times
      // out, the databases are deleted anyway.
      const turn = await new Election(shared.locks).next(AbortSignal.timeout(leaveTimeout)).catch(() => undefined)
      try {
        await forget(this.#profile)
      } finally {
        await turn?.release()
      }
    } finally {
      channel.close()
    }
  }

  /**
   * Asks the leader tab for its connection state. The request also makes this tab take over from a frozen leader. A
   * leader that runs pinswarm 0.4.0 or earlier can only list its peers.
   */
  async #askLeader (run: TabRun, { signal }: AbortOptions): Promise<void> {
    try {
      await this.client.connection({ signal }).catch(async (error: unknown) => {
        if (!hasStatus(error, 404)) throw error
        for await (const { id, error: failure } of this.client.peers({ signal })) {
          if (failure === '' && !id.equals(this.peerId)) return this.#lifecycle.setConnection(run, 'connected')
        }
      })
    } catch (error) {
      signal?.throwIfAborted()
      if (error instanceof Error && error.cause instanceof SleepingTabError) throw error.cause
      this.#log.debug('failed to ask the leader tab for its connection: %s', errorText(error))
    }
  }

  #open (): TabRun {
    this.#become('electing')
    const run: TabRun = new TabRun({
      options: this.#options,
      profile: this.#profile,
      helia: this.#helia,
      logger: this.#options.logger ?? silentLogger,
      log: this.#log,
      onRole: (role) => this.#become(role),
      onConnection: (state, hasServer = true) => {
        if (this.#lifecycle.run === run) this.#hasServer = hasServer
        this.#lifecycle.setConnection(run, state)
        this.#reportReachability()
      },
      onFailed: (error) => this.#fail(run, error)
    })
    return run
  }

  #reportReachability (): void {
    if (this.serverReachable === this.#wasReachable) return
    this.#emit('reachability:changed', this.#wasReachable = this.serverReachable)
  }

  #become (role: WebPeerRole): void {
    if (role !== this.#role) this.#emit('role:changed', this.#role = role)
  }

  #emit<K extends keyof WebPeerEvents> (type: K, detail: WebPeerEvents[K]['detail']): void {
    this.#events.dispatchEvent(new CustomEvent(type, { detail }))
  }

  /** Stops the peer after a fatal error and emits `peer:failed`. */
  #fail (run: TabRun, error: unknown): void {
    if (error instanceof LeftError) this.#hasLeft = true
    const stopping = this.#lifecycle.fail(run, error)
    if (stopping === undefined) return
    this.#log.error('the peer in this tab failed: %s', errorText(error))
    stopping.catch((reason: unknown) => this.#log.warn('the peer did not stop cleanly: %s', errorText(reason)))
    this.#emit('peer:failed', error instanceof Error ? error : new Error(errorText(error)))
  }
}
