/**
 * Creates, checks and revokes private links, and synchronizes them with the other servers. Links are stored outside the
 * pinset, so that writing a pin can neither copy a link nor bring back a revoked one (docs/contributors/design.md).
 */
import type { PeerId } from '@libp2p/interface'
import { onAbort, within } from '../../../base/async/signals.ts'
import { TaskGroup } from '../../../base/async/task-group.ts'
import { LruMap } from '../../../base/collections/bounded-map.ts'
import type { AbortOptions, Startable } from '../../../base/component.ts'
import { CodedError } from '../../../base/error-codes.ts'
import { FollowerModeError, PinNotFoundError } from '../../../base/errors.ts'
import type { Store } from '../../../base/store/store.ts'
import type { ClusterEvents } from '../../../cluster/cluster.ts'
import { isTab, onlinePeers, profileOf } from '../../../cluster/members/peer-profile.ts'
import { RecordExchange } from '../../../cluster/members/record-exchange.ts'
import type { ClusterPeer } from '../../../cluster/peer.ts'
import { isSuspended, ownerOfPin } from '../../../cluster/withdrawals/suspensions.ts'
import { mayServe } from '../../../cluster/withdrawals/withdrawals.ts'
import type { Access } from '../public-content.ts'
import { LinkSet } from './link-set.ts'
import type { Delivery, LinkProtocolComponents, Openness } from './protocol.ts'
import { admit, linksProtocol, maxLinks, receiveLinks, sendLinks } from './protocol.ts'
import { type Creator, type Link, maxName } from './records.ts'
import { idOfToken, newToken, shortId } from './token.ts'

export interface PrivateLinksComponents {
  readonly peer: Pick<ClusterPeer, 'context' | 'members' | 'addEventListener' | 'removeEventListener'>
  readonly store: Store
  readonly openness: () => Openness
}

export interface CreatedLink {
  readonly id: string
  /** The secret in the link's URL. It is not stored anywhere. */
  readonly token: string
  readonly link: Link
  /** The names of the servers that do not have the link yet. */
  readonly unconfirmed: readonly string[]
  /** True if a member of the cluster uses kubo. */
  readonly kubo: boolean
}

/** Another server, and its response to the latest change, if it gave one. */
type Server = { readonly name: string } & Partial<Delivery>

/** The interval in ms at which this peer looks for servers that lack some of its link records. */
const syncInterval = 2000
/** How long creating or revoking a link waits for the other servers to confirm it, in ms. */
const deliveryTimeout = 12_000
/** The minimum time for which an expired link stays listed, in ms. */
const expiredLifetime = 7 * 86_400_000

const servesAllError = (machine: string): Error =>
  new CodedError(
    `a link would not be private, because ${machine} serves every file to the public. In its service.json, change serve from "all" to "shared"`,
    { errorCode: 'conflict' }
  )

export class PrivateLinks implements Startable {
  readonly #peer: PrivateLinksComponents['peer']
  readonly #links: LinkSet
  readonly #protocol: LinkProtocolComponents
  readonly #exchange: RecordExchange
  readonly #tasks: TaskGroup
  /** The last response of each server, and the value of `LinkSet.version` when the records were sent to that server. */
  readonly #deliveries = new LruMap<string, { readonly version: number, readonly delivery: Delivery | 'unsupported' }>(
    4096
  )
  #isLoaded = false

  constructor ({ peer, store, openness }: PrivateLinksComponents) {
    this.#peer = peer
    this.#links = new LinkSet(store, peer.context.log)
    this.#protocol = { ...peer.context, links: this.#links, openness }
    this.#tasks = new TaskGroup(peer.context, 'debug')
    this.#exchange = new RecordExchange(peer.context, {
      name: 'private links',
      version: () => this.#links.version,
      send: async (to, options) => await this.#send(to, options)
    })
  }

  async start (): Promise<void> {
    const { transport, consensus, options: { followerMode } } = this.#peer.context
    const onRemoved = ({ detail }: ClusterEvents['pin:removed']): void => {
      if (this.#links.revokeAllOf(detail)) this.#tasks.spawn('revoking links', async () => await this.#links.save())
    }
    this.#peer.addEventListener('pin:removed', onRemoved)
    onAbort(this.#tasks.signal, () => this.#peer.removeEventListener('pin:removed', onRemoved))
    await this.#links.load(async (cid) => await consensus.log.pinset.has(cid))
    this.#isLoaded = true
    await transport.handle(linksProtocol, (stream) => {
      this.#tasks.spawn(
        'receiving private links',
        async (options) => await receiveLinks(this.#protocol, stream, options)
      )
    }, { maxInboundStreams: 32 })
    this.#tasks.repeat('sending private links', syncInterval, async (options) => {
      if (this.#links.version === 0) return
      if (!followerMode) await this.#exchange.catchUp(options)
      await this.#links.save()
    })
  }

  async stop (): Promise<void> {
    await this.#peer.context.transport.unhandle(linksProtocol)
    await this.#tasks.stop()
  }

  /** Lists the links that are not revoked, including expired ones. */
  list (): ReturnType<LinkSet['active']> {
    return this.#links.active()
  }

  isExpired ({ expiresAt = Infinity }: Link): boolean {
    return expiresAt <= this.#peer.context.clock.now()
  }

  /** Returns true if the pin with this CID has a link that has not expired, or if the links are not loaded yet. */
  mayBeLinked (pin: string): boolean {
    return !this.#isLoaded || this.#links.to(pin).some((link) => !this.isExpired(link))
  }

  /**
   * Returns the link that a token opens, and the permission to serve its content. Undefined if the token is not valid
   * now.
   */
  async open (token: string, options: AbortOptions = {}): Promise<(Access & { readonly link: Link }) | undefined> {
    const { consensus, clock, withdrawals } = this.#peer.context
    const link = this.#links.get(await idOfToken(token))?.link
    if (link === undefined || this.isExpired(link)) return undefined
    const pin = await consensus.log.pinset.get(link.pin, options)
    if (pin === undefined || (pin.expireAt ?? Infinity) <= clock.now()) return undefined
    if (isSuspended(withdrawals.records, ownerOfPin(pin))) return undefined
    const followsLinks = pin.maxDepth < 0 || pin.type === 'meta-pin'
    return followsLinks || link.path === '' ? { link, pin, followsLinks } : undefined
  }

  /**
   * Stores a new link, and sends it to the other servers. Rejects if a server makes all pins public. The creator is this
   * server, unless `by` names another peer.
   */
  async create (request: Omit<Link, 'createdAt' | 'creator'>, by: Partial<Creator> = {}): Promise<CreatedLink> {
    const { self, options, clock } = this.#peer.context
    const own = this.#protocol.openness()
    if (options.followerMode) throw new FollowerModeError()
    this.#peer.context.consensus.trust.policy?.requireMember()
    if (own.servesAll) throw servesAllError(by.id === undefined ? 'this machine' : options.peername)
    this.#makeRoom()
    const token = newToken()
    const creator = {
      id: by.id ?? self.toString(),
      name: (by.name ?? options.peername).slice(0, maxName),
      token: by.token
    }
    const [id, link] = [await idOfToken(token), { ...request, creator, createdAt: Math.floor(clock.now()) }]
    try {
      await admit(this.#protocol, { id, link })
      if (this.#links.get(id)?.link === undefined) throw new PinNotFoundError()
      const servers = await this.#publish()
      const mirror = servers.find(({ servesAll }) => servesAll)
      if (mirror !== undefined) throw servesAllError(mirror.name)
      const hasGoPeer = this.#otherServers().some((server) => this.#isGoPeer(server.id))
      const unconfirmed = servers.filter(({ hasLinks }) => hasLinks !== true).map(({ name }) => name)
      return { id, token, link, unconfirmed, kubo: hasGoPeer || [own, ...servers].some(({ kubo }) => kubo) }
    } catch (error) {
      this.#links.merge({ id })
      throw error
    }
  }

  /**
   * Revokes the link with this short ID. Revoking a link twice is allowed. Returns the names of the servers that have
   * not confirmed the revocation, or undefined if there is no such link.
   */
  async revoke (short: string): Promise<readonly string[] | undefined> {
    if (this.#peer.context.options.followerMode) throw new FollowerModeError()
    this.#peer.context.consensus.trust.policy?.requireMember()
    const records = this.#links.all().filter(({ id }) => shortId(id) === short)
    if (records.length === 0) return undefined
    for (const { id } of records) this.#links.merge({ id })
    return (await this.#publish()).filter(({ isTrusted }) => isTrusted !== true).map(({ name }) => name)
  }

  /** Revokes the links that expired long ago, and throws if there are still too many. */
  #makeRoom (): void {
    const cutoff = this.#peer.context.clock.now() - expiredLifetime
    for (const { id, link } of this.list()) if ((link.expiresAt ?? Infinity) < cutoff) this.#links.merge({ id })
    if (this.list().length < maxLinks) return
    throw new CodedError(`there are ${maxLinks} private links, which is the limit. Revoke some first`, {
      errorCode: 'conflict'
    })
  }

  /** Stores the changes, and sends them to the online servers. Returns the other servers that may serve links. */
  async #publish (): Promise<readonly Server[]> {
    const { withdrawals, clock } = this.#peer.context
    const { version } = this.#links
    await this.#links.save()
    // The servers that take too long are reported as unconfirmed, and get the change in the background.
    await within(clock, deliveryTimeout, this.#tasks, async (options) => await this.#exchange.withAll(options))
      .catch(() => {})
    const closed = new Set(withdrawals.servers().flatMap((server) => mayServe(server) ? [] : server.id.toString()))
    const servers = this.#otherServers().flatMap(({ id, name }): Server | [] => {
      const last = this.#deliveries.get(id.toString())
      const delivery = last !== undefined && last.version >= version ? last.delivery : undefined
      const servesNoLinks = delivery === 'unsupported' || this.#isGoPeer(id)
        || (delivery === undefined && closed.has(id.toString()))
      return servesNoLinks ? [] : { name: name || id.toString(), ...delivery }
    })
    const verdicts = new Set(servers.map(({ isTrusted }) => isTrusted))
    if (verdicts.has(true) || !verdicts.has(false)) return servers
    throw new CodedError('the other machines do not trust this one. Manage links on a trusted machine', {
      errorCode: 'untrusted_peer'
    })
  }

  /** Returns the other servers, including offline servers and new ones that are not in the list of members yet. */
  #otherServers (): ReadonlyArray<{ readonly id: PeerId, readonly name: string }> {
    const { self, monitor } = this.#peer.context
    const online = onlinePeers(monitor).map((id) => ({
      id,
      name: monitor.latestPing(id)?.peerName ?? '',
      kind: isTab(monitor, id) ? 'tab' : 'server'
    }))
    const all = new Map([...online, ...this.#peer.members()].map((member) => [member.id.toString(), member]))
    return [...all.values()].filter(({ id, kind }) => kind === 'server' && !id.equals(self))
  }

  #isGoPeer (peer: PeerId): boolean {
    return profileOf(this.#peer.context.monitor, peer).kind === 'go'
  }

  async #send (peer: PeerId, options: AbortOptions): Promise<void> {
    const { version } = this.#links
    const key = peer.toString()
    // If a server has responded before and now rejects the links protocol, it is only restarting. It still has its
    // links, so do not record it as unsupported.
    const hasResponded = typeof this.#deliveries.get(key)?.delivery === 'object'
    const delivery = await sendLinks(this.#protocol, peer, options).catch((error: unknown) => {
      if (!hasResponded && error instanceof Error && error.name === 'UnsupportedProtocolError') {
        return 'unsupported' as const
      }
      throw error
    })
    if (version >= (this.#deliveries.get(key)?.version ?? 0)) this.#deliveries.set(key, { version, delivery })
    // Throw so that the exchange retries. Retry even if the server does not support the links protocol, because it may
    // still be starting.
    if (delivery === 'unsupported' || !delivery.hasLinks) throw new Error('the server did not take all links')
  }
}
