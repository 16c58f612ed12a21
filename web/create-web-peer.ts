/**
 * Creates a preconfigured browser peer that joins a cluster through a join link. Tabs of one browser that join the same
 * cluster share a peer, unless they set different `store` options.
 */
import type { Helia } from '@helia/interface'
import type { PeerId } from '@libp2p/interface'
import { peerIdFromPrivateKey } from '@libp2p/peer-id'
import { ClusterClient } from '../src/api/client.ts'
import { entriesOf, warnIfOnlyAwaited } from '../src/api/client/add-input.ts'
import { type NameClient, nameClient } from '../src/api/client/name-client/name-client.ts'
import { named } from '../src/api/client/named.ts'
import type { AbortOptions, Logger } from '../src/base/component.ts'
import { errorText, silentLogger, systemClock } from '../src/base/component.ts'
import type { JoinLink } from '../src/network/join/join-link.ts'
import type { RunningPeer } from './compose.ts'
import { runPeer } from './compose.ts'
import {
  asDenied,
  checkPage,
  LeftError,
  OtherClusterError,
  SleepingTabError,
  WebRtcDirectUnsupportedError
} from './errors.ts'
import { TabHelia } from './helia/tab-helia.ts'
import { LocalOnlyContent } from './ipfs/local-only.ts'
import { mediaUrl } from './media/media-url.ts'
import type { Profile } from './profile/profile.ts'
import { firstStore, forget, openProfile } from './profile/select-profile.ts'
import { put } from './put.ts'
import { askPersist } from './store/quota.ts'
import { tabChannel } from './tabs/channel.ts'
import { Election } from './tabs/election.ts'
import { resumable } from './tabs/resumable.ts'
import { TabSession } from './tabs/session.ts'
import { browserDns } from './transport/dns.ts'
import { isBlockedByBrowser } from './transport/webrtc-direct.ts'
import type { WebPeer, WebPeerEvents, WebPeerOptions, WebPeerRole } from './web-peer.ts'

/** A placeholder origin, because requests never leave the browser. */
const base = 'http://tab.invalid'
/** Interval in ms between checks for a connected peer. */
const pollInterval = 250
/** Time in ms that saved and loopback addresses get to connect, if the browser cannot dial the rest of the link. */
const fallbackTimeout = 10_000
/** Time in ms to wait for another tab to stop its peer when leaving the cluster. */
const leaveTimeout = 10_000

/**
 * Returns the names of the BroadcastChannel and the locks that all tabs of one peer share. Locks are normally named
 * after the store, because a store runs a single peer. The exception is the default store of version 0.1.0
 * (`firstStore`). It can run one peer per cluster, so its leader lock is named after the cluster.
 */
const sharedBy = ({ store, databases }: Profile) => {
  const scope = store === firstStore ? databases : store
  return {
    channel: `${store}-tabs`,
    locks: { turn: `${scope}-turn`, older: `${store}-peer` },
    takeOver: `${scope}-take-over`
  }
}

/**
 * Creates the peer of this browser profile. Throws UnsupportedPageError, NotJoinedError, SecretNeededError,
 * InvitationError or InvalidJoinLinkError.
 *
 * @example
 * ```ts
 * import { createWebPeer } from 'pinswarm/web'
 *
 * const peer = await createWebPeer({ join: location.hash })
 * history.replaceState(null, '', location.pathname + location.search) // The link is secret.
 * await peer.start()
 * await peer.connected()
 * console.log('added', String(await peer.put(new File(['hello'], 'note.txt'))))
 * for await (const pin of peer.client.pins()) console.log(String(pin.cid), pin.name)
 * ```
 */
export async function createWebPeer (options: WebPeerOptions = {}): Promise<WebPeer> {
  checkPage()
  return new TabPeer(
    options,
    await openProfile(options).catch((error: unknown) => {
      throw asDenied(error)
    })
  )
}

interface Session {
  readonly tab: TabSession<RunningPeer>
  /** Set once the session starts to stop. */
  ending?: Promise<void>
}

class TabPeer implements WebPeer {
  static {
    named(this)
  }
  readonly peerId: PeerId
  readonly client: ClusterClient
  readonly names: NameClient
  readonly joined: Omit<JoinLink, 'secret'>
  readonly #options: WebPeerOptions
  readonly #profile: Profile
  readonly #log: Logger
  readonly #events = new EventTarget()
  readonly #localOnly: LocalOnlyContent
  readonly #helia: TabHelia
  #role: WebPeerRole = 'electing'
  #session: Session | undefined
  #hasLeft = false

  constructor (options: WebPeerOptions, profile: Profile) {
    this.#options = options
    this.#profile = profile
    this.#log = (options.logger ?? silentLogger).forComponent('tab')
    this.peerId = peerIdFromPrivateKey(profile.privateKey)
    const { secret: _secret, ...joined } = profile.link
    this.joined = joined
    this.client = new ClusterClient({
      url: base,
      transport: resumable({
        send: async (request) => await this.#current().transport(request),
        isHere: () => this.#role === 'leader',
        isOver: () => this.#role === 'stopped'
      })
    })
    this.names = nameClient(this.client, { isStopped: () => this.#role === 'stopped' })
    this.#helia = new TabHelia(
      async (request) => await this.#current().transport(request),
      browserDns(options.dnsResolver)
    )
    this.#localOnly = new LocalOnlyContent(this.client, options.askBeforeClose ?? true)
  }

  get role (): WebPeerRole {
    return this.#role
  }

  async start (abort?: AbortOptions): Promise<void> {
    if (this.#hasLeft) throw new LeftError()
    const before = this.#session
    if (before !== undefined && before.ending === undefined) return
    if (before !== undefined) {
      await before.ending?.catch(() => {})
      // Returns if another caller has started the peer in the meantime.
      if (this.#session !== before) return
    }
    const session = this.#open()
    this.#session = session
    try {
      await session.tab.start(abort)
    } catch (error) {
      await this.#end(session)
      throw error
    }
  }

  async stop (): Promise<void> {
    if (this.#session !== undefined) await this.#end(this.#session)
  }

  async connected ({ signal }: AbortOptions = {}): Promise<void> {
    while (this.#session === undefined) await systemClock.sleep(pollInterval, { signal })
    const session = this.#current()
    const given = signal === undefined ? session.signal : AbortSignal.any([signal, session.signal])
    const isBlocked = isBlockedByBrowser(this.joined.addresses)
    let dialingSince = performance.now()
    for (;;) {
      given.throwIfAborted()
      const transport = session.running?.transport
      if (transport === undefined ? await this.#hasReachablePeer(given) : transport.connectedPeers().length > 0) return
      if (this.#role === 'electing') dialingSince = performance.now()
      if (performance.now() - dialingSince >= fallbackTimeout && await isBlocked) {
        throw new WebRtcDirectUnsupportedError()
      }
      const { promise, resolve } = Promise.withResolvers<unknown>()
      const stopListening = transport?.onConnect(resolve)
      try {
        await Promise.race([promise, systemClock.sleep(pollInterval, { signal: given })])
      } finally {
        stopListening?.()
      }
    }
  }

  async helia (): Promise<Helia> {
    this.#current().signal.throwIfAborted()
    return await this.#helia.started()
  }

  async persist (): Promise<boolean> {
    return await askPersist()
  }

  add (...[entries, { pin, ...options } = {}]: Parameters<WebPeer['add']>): ReturnType<WebPeer['add']> {
    return warnIfOnlyAwaited(this.#localOnly.add(entriesOf(entries), { ...pin, ...options }), (message) => {
      // oxlint-disable-next-line no-console -- the developer must see this, and the default logger is silent
      console.error(`${message}, or call \`await peer.put(file)\``)
    })
  }

  async put (...[file, options]: Parameters<WebPeer['put']>): ReturnType<WebPeer['put']> {
    return await put(this, file, options)
  }

  async url (...[path, options]: Parameters<WebPeer['url']>): Promise<string> {
    return await mediaUrl(this.client, String(path), this.#options.mediaWorker, options)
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

  #current (): TabSession<RunningPeer> {
    if (this.#session === undefined) throw new Error('the peer is not running. Call start() first')
    return this.#session.tab
  }

  /** Returns true if the peer in the leader tab lists another reachable cluster peer. */
  async #hasReachablePeer (signal: AbortSignal): Promise<boolean> {
    try {
      for await (const { id, error } of this.client.peers({ signal })) {
        if (error === '' && !id.equals(this.peerId)) return true
      }
    } catch (error) {
      signal.throwIfAborted()
      if (error instanceof Error && error.cause instanceof SleepingTabError) throw error.cause
      this.#log.debug('failed to list peers through the leader tab: %s', errorText(error))
    }
    return false
  }

  #open (): Session {
    const shared = sharedBy(this.#profile)
    const channel = tabChannel(shared.channel)
    const { logger = silentLogger } = this.#options
    const fail = (error: unknown): void => {
      this.#fail(session, error)
    }
    const { databases: cluster, store } = this.#profile
    const election = new Election(shared.locks)
    channel.listen((message) => {
      if (message.kind === 'left' && (message.cluster ?? cluster) === cluster) {
        this.#hasLeft = true
        fail(new LeftError())
      } else if (message.kind === 'leader' && message.cluster !== cluster) {
        // Another tab runs the peer of a different cluster. That is an error in two cases: this store can run only one
        // peer, or the other tab runs pinswarm 0.1.0.
        if (store !== firstStore) fail(new OtherClusterError())
        else {
          void election.isHeldByOlderPage().then((isHeld) => {
            if (isHeld) fail(new OtherClusterError())
          })
        }
      }
    })
    const session: Session = {
      tab: new TabSession({
        channel,
        cluster,
        election,
        takeOverLock: shared.takeOver,
        log: this.#log,
        onFailed: fail,
        onRole: (role) => {
          if (session.ending === undefined) this.#become(role)
        },
        run: async ({ turn, onLost, signal }) =>
          await runPeer(
            {
              ...this.#options,
              name: this.#profile.name,
              logger,
              profile: this.#profile,
              helia: this.#helia,
              turn,
              onLost
            },
            { signal }
          )
      })
    }
    session.tab.signal.addEventListener('abort', () => {
      this.#become('stopped')
    })
    return session
  }

  #become (role: WebPeerRole): void {
    if (role === this.#role) return
    this.#role = role
    this.#events.dispatchEvent(new CustomEvent('role:changed', { detail: role }))
  }

  /** Stops the peer after a fatal error and emits `peer:failed`. */
  #fail (session: Session, error: unknown): void {
    if (session.ending !== undefined) return
    this.#log.error('the peer in this tab failed: %s', errorText(error))
    this.#end(session).catch((reason: unknown) => {
      this.#log.warn('the peer did not stop cleanly: %s', errorText(reason))
    })
    this.#events.dispatchEvent(
      new CustomEvent('peer:failed', { detail: error instanceof Error ? error : new Error(errorText(error)) })
    )
  }

  async #end (session: Session): Promise<void> {
    session.ending ??= this.#stopSession(session)
    await session.ending
  }

  async #stopSession ({ tab }: Session): Promise<void> {
    try {
      await tab.stop()
    } finally {
      // This stops the block brokers and routers that the application has added to the node.
      await this.#helia.node.stop()
    }
  }
}
