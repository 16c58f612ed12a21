/** Keeps the invitations that this peer has issued, and decides who may join with them. */
import type { MultiaddrConnection, PeerId, PrivateKey } from '@libp2p/interface'
import { randomBytes } from 'node:crypto'
import { ApiError } from '../../src/api/errors.ts'
import { Mutex } from '../../src/base/async/mutex.ts'
import { TaskGroup } from '../../src/base/async/task-group.ts'
import type { Clock, Logger, Startable } from '../../src/base/component.ts'
import { errorText } from '../../src/base/component.ts'
import type { JoinRole } from '../../src/network/join/join-link.ts'
import type { Introduction, Refusal, Welcome } from '../../src/network/join/welcome.ts'
import type { InvitationListener } from '../../src/network/transport/libp2p-options.ts'
import { fingerprintOf } from '../folder/revocations.ts'
import { writeDurable } from '../system/durable-write.ts'
import { readIfExists } from '../system/files.ts'
import type { StoredInvitation } from './invitations-file.ts'
import { decodeInvitations, encodeInvitations, maxInvitations } from './invitations-file.ts'
import { serveWelcome } from './welcome-server.ts'

/** The role and limits of an invitation. A public invitation has no use limit and no expiry. */
export type Terms = Pick<StoredInvitation, 'role' | 'uses' | 'expiresAt'>

/** The cluster that invited peers join. */
export interface InvitingCluster {
  /** An ID for the cluster: a hash of its name and secret. */
  readonly key: string
  /** Returns the reason why this peer cannot admit newcomers on these terms at present, if there is one. */
  readonly whyNot: (terms: Terms) => Promise<string | undefined>
  readonly isRevoked: (peer: string) => boolean
  /** Returns true if the peer is a forgotten tab, which is revoked until it uses a new invitation. */
  readonly isForgotten: (peer: string) => boolean
  /**
   * Returns the peers that were certainly revoked by this server. If it is the only manager, these are all revoked
   * peers. If there are other managers, the result is empty.
   */
  readonly revokedHere: () => readonly string[]
  /** Durably adds a peer to the member list, if this peer is a manager. Repeating the call has no effect. */
  readonly list: (peer: PeerId, introduction: Introduction, role: JoinRole) => Promise<void>
  readonly welcome: (role: JoinRole) => Welcome
}

export interface IssuerComponents {
  /** The path of `invitations.json`. */
  readonly path: string
  readonly privateKey: PrivateKey
  readonly cluster: InvitingCluster
  readonly clock: Clock
  readonly log: Logger
  /** Called with the fingerprint of an invitation that is cancelled or used up. */
  readonly onEnd?: ((fingerprint: string) => Promise<void>) | undefined
}

/** Maximum number of simultaneous connections with one invitation key. */
const maxConnections = 32

const isLimited = ({ uses }: StoredInvitation): boolean => uses !== undefined
const isUsedUp = ({ uses = Infinity, joined }: StoredInvitation): boolean => joined.length >= uses

export class Issuer implements InvitationListener, Startable {
  readonly #components: IssuerComponents
  readonly #lock = new Mutex()
  readonly #tasks = new TaskGroup()
  /** The invitation key of each open connection. */
  readonly #connections = new Map<MultiaddrConnection, string>()
  #stored: readonly StoredInvitation[] = []
  /** The revoked peers that `invitations.json` lists. */
  #revoked: readonly string[] | undefined

  constructor (components: IssuerComponents) {
    this.#components = components
  }

  async start (): Promise<void> {
    const { path, log } = this.#components
    try {
      const text = await readIfExists(path)
      if (text === undefined) return
      const { invitations, revoked } = decodeInvitations(text)
      this.#stored = invitations
      this.#revoked = revoked
      this.endIfOutdated()
    } catch {
      // The error is not logged, because it may quote a key.
      log.error(`${path} is damaged or unreadable, so its invitations are refused. Create new ones`)
    }
  }

  async stop (): Promise<void> {
    await this.#tasks.stop()
  }

  /**
   * Invalidates all non-public invitations if `invitations.json` is an outdated copy. The file is outdated if it lacks
   * a revocation that this server made in the member list. An outdated file may not show that a revoked peer holds an
   * invitation, or that an invitation was cancelled.
   */
  endIfOutdated (): void {
    const { path, cluster, log } = this.#components
    const known = this.#revoked && new Set(this.#revoked)
    if (known === undefined || cluster.revokedHere().every((peer) => known.has(peer))) return
    if (this.list().some(isLimited)) {
      log.warn(`${path} is older than the member list, so its invitations are refused. Create new ones`)
    }
    this.#stored = this.#stored.filter((each) => !isLimited(each))
  }

  /**
   * Saves a revocation in `invitations.json` before it is added to the member list, so that `endIfOutdated` does not
   * mistake the file for an outdated copy. Never rejects.
   */
  async expectRevocation (peer: string): Promise<void> {
    await this.#lock.run(async () => {
      if (this.#stored.length > 0) await this.#save(this.#stored, [peer])
    }).catch((error: unknown) => this.#components.log.warn('failed to save the invitations:', errorText(error)))
  }

  /** Returns the unexpired invitations, except those issued before the peer changed its secret or its cluster. */
  list (): readonly StoredInvitation[] {
    const { cluster, clock } = this.#components
    return this.#stored.filter(({ clusterKey, expiresAt = Infinity }) =>
      clusterKey === cluster.key && expiresAt > clock.now()
    )
  }

  /** Like `list`, but omits the invitations with which a revoked peer has joined. */
  unrevoked (): readonly StoredInvitation[] {
    return this.list().filter((each) => !this.#isRevoked(each))
  }

  get hasPublic (): boolean {
    return this.list().some(({ uses }) => uses === undefined)
  }

  async create (terms: Terms): Promise<StoredInvitation> {
    const { cluster } = this.#components
    const reason = await cluster.whyNot(terms)
    if (reason !== undefined) throw new ApiError(409, reason)
    return await this.#lock.run(async () => {
      const valid = this.list()
      const evicted = valid.length < maxInvitations
        ? undefined
        : valid.find((each) => isUsedUp(each) || this.#isRevoked(each))
      const kept = valid.filter((each) => each !== evicted)
      if (kept.length >= maxInvitations) {
        throw new ApiError(
          409,
          `this machine has ${maxInvitations} open invitations. Cancel one with \`pinswarm invite --cancel ID\``
        )
      }
      const [id, key] = [randomBytes(4).toString('hex'), randomBytes(32).toString('hex')]
      const created = { ...terms, id, key, clusterKey: cluster.key, joined: [] }
      await this.#save([...kept, created])
      return created
    })
  }

  /** Returns false if there is no such invitation. */
  async cancel (id: string): Promise<boolean> {
    return await this.#lock.run(async () => {
      const invitation = this.list().find((each) => each.id === id)
      if (invitation === undefined) return false
      await this.#components.onEnd?.(fingerprintOf(id, invitation.key))
      await this.#save(this.list().filter((each) => each !== invitation))
      return true
    })
  }

  /** Removes an invitation that had ended before `invitations.json` was restored. A used one stays, for retries. */
  async endRevoked (fingerprint: string): Promise<void> {
    await this.#lock.run(async () => {
      const open = this.#stored.find((each) => !isUsedUp(each) && fingerprintOf(each.id, each.key) === fingerprint)
      if (open !== undefined) await this.#save(this.#stored.filter((each) => each !== open))
    })
  }

  keys (): readonly Uint8Array[] {
    return this.list().map(({ key }) => Buffer.from(key, 'hex'))
  }

  async serve (connection: MultiaddrConnection, bytes: Uint8Array, remotePeer?: PeerId): Promise<void> {
    const { privateKey, log } = this.#components
    const key = bytes.toHex()
    if ([...this.#connections.values()].filter((each) => each === key).length >= maxConnections) return
    this.#connections.set(connection, key)
    const admit = async (peer: PeerId, introduction: Introduction): Promise<Welcome | Refusal> =>
      await this.#tasks.track(this.#lock.run(async () => await this.#admit(key, peer, introduction))).catch(
        (error: unknown) => {
          log.error('failed to admit the invited peer %s: %s', peer, errorText(error))
          return 'failed' as const
        }
      )
    try {
      await this.#tasks.track(serveWelcome(connection, { privateKey, remotePeer, admit, signal: this.#tasks.signal }))
    } catch (error) {
      log.debug('a connection with an invitation key failed: %s', errorText(error))
    } finally {
      this.#connections.delete(connection)
    }
  }

  /**
   * Admits or refuses a peer. The peer's ID is saved in the invitation before the peer is added to the member list or
   * receives the secret. After a crash in between, that peer can retry, and no other peer can take its place.
   */
  async #admit (key: string, peer: PeerId, introduction: Introduction): Promise<Welcome | Refusal> {
    const { cluster, log } = this.#components
    const invitation = this.list().find((each) => each.key === key)
    if (invitation === undefined) return 'invalid'
    const { role, uses, joined } = invitation
    const id = peer.toString()
    const isRetry = joined.includes(id)
    const mayReturn = cluster.isForgotten(id) && !isRetry && uses !== undefined
    if ((cluster.isRevoked(id) && !mayReturn) || (!isRetry && this.#isRevoked(invitation))) return 'revoked'
    if (!isRetry && isUsedUp(invitation)) return 'used'
    if (await cluster.whyNot(invitation) !== undefined) return 'denied'
    if (uses !== undefined) {
      if (!isRetry) {
        await this.#save(this.#stored.map((each) => each === invitation ? { ...each, joined: [...joined, id] } : each))
        log.info('peer %s used invitation %s', id, invitation.id)
        if (joined.length + 1 >= uses) await this.#components.onEnd?.(fingerprintOf(invitation.id, key))
      }
      await cluster.list(peer, introduction, role)
    }
    return cluster.welcome(role)
  }

  /**
   * Returns true if a revoked peer has joined with this invitation. That peer still holds the invitation, and could
   * otherwise use it again under a new identity.
   */
  #isRevoked ({ joined }: StoredInvitation): boolean {
    return joined.some(this.#components.cluster.isRevoked)
  }

  async #save (invitations: readonly StoredInvitation[], expected: readonly string[] = []): Promise<void> {
    const { path, cluster } = this.#components
    const revoked = [...new Set([...this.#revoked ?? [], ...cluster.revokedHere(), ...expected])]
    await writeDurable(path, encodeInvitations({ invitations, revoked }), 0o600)
    this.#stored = invitations
    this.#revoked = revoked
    this.endIfOutdated()
  }
}
