/**
 * Admits only peers that have the cluster secret. Before libp2p uses a connection, it must pass either the connection
 * protector (pnet/psk.ts) or the membership proof (member-proof.ts).
 */
import type {
  ConnectionGater,
  ConnectionProtector,
  MultiaddrConnection,
  PeerId,
  Transport,
  Upgrader
} from '@libp2p/interface'
import { withTimeout } from '../../../base/async/signals.ts'
import { asError, systemClock } from '../../../base/component.ts'
import { DifferentSecretError, InvitedConnectionError, MemberProofError } from '../errors.ts'
import type { InvitationListener, Libp2pComponents } from '../libp2p-options.ts'
import { pskProtector } from '../pnet/psk.ts'
import type { AttemptOptions, SecretAttempt } from '../pnet/secret-choice.ts'
import { dialWithSecrets } from '../pnet/secret-choice.ts'
import type { SecretWatch } from '../pnet/wrong-secret.ts'
import { ChannelConnection } from './channel-connection.ts'
import type { PeerConnection } from './data-channel.ts'
import { messageSize } from './data-channel.ts'
import type { ProofRole } from './member-proof.ts'
import { openProven } from './proof-channel.ts'

export interface MembershipOptions {
  /** The 32-byte cluster secret, or undefined for an open swarm that admits any peer. */
  readonly secret: Uint8Array | undefined
  /** Older secrets that are still accepted while the cluster rotates to `secret`. @default [] */
  readonly previous?: readonly Uint8Array[] | undefined
  /** Handles the connections that use an invitation key. @default no invitation key is accepted */
  readonly invitations?: InvitationListener | undefined
  readonly self: PeerId
  readonly watch: Pick<SecretWatch, 'report' | 'reportPrevious'>
  /** Timeout for the whole membership proof, in ms. @default 4000 */
  readonly proofTimeout?: number | undefined
}

type TransportFactory = Libp2pComponents['transports'][number]

/** Enforces the cluster secret on all transports, for both inbound and outbound connections. */
export class Membership {
  readonly #options: MembershipOptions
  /** Connections that passed the connection protector or the membership proof. */
  readonly #guarded = new WeakSet<object>()

  constructor (options: MembershipOptions) {
    this.#options = options
  }

  /**
   * The libp2p options that enforce the secret: the connection protector, and a gater that only admits connections that
   * passed the protector or the membership proof.
   */
  get guards (): {
    readonly connectionProtector?: () => ConnectionProtector,
    readonly connectionGater: Pick<
      ConnectionGater,
      'denyInboundEncryptedConnection' | 'denyOutboundEncryptedConnection'
    >
  } {
    const { secret, previous, invitations, watch } = this.#options
    if (secret === undefined) return { connectionGater: {} }
    const protector = pskProtector({
      secret,
      previous,
      invitations,
      onDifferentSecret: (remote, direction) => {
        watch.report(remote, direction)
      },
      onPreviousSecret: (remote, direction) => {
        watch.reportPrevious(remote, direction)
      }
    })
    const isStranger = (_: PeerId, connection: MultiaddrConnection): boolean => !this.#guarded.has(connection)
    return {
      connectionProtector: () => {
        const inner = protector()
        return {
          protect: async (connection, options) => {
            const outer = await inner.protect(connection, options)
            this.#guarded.add(connection)
            return outer
          }
        }
      },
      connectionGater: { denyInboundEncryptedConnection: isStranger, denyOutboundEncryptedConnection: isStranger }
    }
  }

  /**
   * Wraps a transport factory. Connections that bypass the connection protector (WebRTC) must first prove that the
   * remote peer has the secret. They then use the same muxer as all other connections.
   */
  guard (create: TransportFactory): (components: { readonly upgrader: Upgrader }) => Transport {
    return (components) => {
      // Override only the upgrader, and inherit the node's other components.
      const transport = create(
        Object.create(components, { upgrader: { value: this.#upgrader(components.upgrader) } }) as typeof components
      )
      const dial = transport.dial.bind(transport)
      const createListener = transport.createListener.bind(transport)
      // Pass the secret to the transport twice, in the dial options and in the upgrader, because each transport may
      // forward only one of the two.
      transport.dial = async (address, options) =>
        await dialWithSecrets(this.#secrets, async (secretAttempt) => {
          const attempt: AttemptOptions = secretAttempt === undefined ? {} : { secretAttempt }
          return await dial(address, {
            ...options,
            ...attempt,
            upgrader: this.#upgrader(options.upgrader, secretAttempt)
          })
        }, options.signal)
      transport.createListener = (options) => createListener({ ...options, upgrader: this.#upgrader(options.upgrader) })
      return transport
    }
  }

  get #secrets (): readonly Uint8Array[] {
    const { secret, previous = [] } = this.#options
    return secret === undefined ? [] : [secret, ...previous]
  }

  #upgrader (inner: Upgrader, attempt?: SecretAttempt): Upgrader {
    const upgrade = {
      upgradeInbound: async (connection: MultiaddrConnection, options: UpgradeOptions): Promise<void> => {
        if (options.skipProtection !== true) await inner.upgradeInbound(connection, options)
        else await inner.upgradeInbound(await this.#admit(connection, 'listener', options), admitted(options))
      },
      upgradeOutbound: async (connection: MultiaddrConnection, options: UpgradeOptions) => {
        if (options.skipProtection !== true) return await inner.upgradeOutbound(connection, options)
        return await inner.upgradeOutbound(
          await this.#admit(connection, 'dialler', options, attempt),
          admitted(options)
        )
      }
    }
    return Object.assign(Object.create(inner) as Upgrader, upgrade, {
      createInboundAbortSignal: inner.createInboundAbortSignal.bind(inner)
    })
  }

  async #admit (
    connection: MultiaddrConnection,
    role: ProofRole,
    { remotePeer, signal }: UpgradeOptions,
    attempt?: SecretAttempt
  ): Promise<MultiaddrConnection> {
    const { previous = [], invitations, self, watch, proofTimeout = 4000 } = this.#options
    const secret = attempt?.secret ?? this.#options.secret
    try {
      const channels = peerConnectionOf(connection)
      if (remotePeer === undefined || channels === undefined) {
        throw new MemberProofError('this transport does not support the membership proof')
      }
      const keys = invitations?.keys() ?? []
      const [proven, matched] = await withTimeout(
        systemClock,
        proofTimeout,
        { signal },
        async (limited) =>
          await openProven(channels, {
            secret,
            others: role === 'listener' ? [...previous, ...keys] : [],
            role,
            self,
            remote: remotePeer,
            ...limited
          }, (channel, used) => [new ChannelConnection(connection, channel, messageSize(channels)), used] as const)
      )
      if (keys.includes(matched)) {
        await invitations?.serve(proven, matched, remotePeer)
        throw new InvitedConnectionError()
      }
      this.#guarded.add(proven)
      return proven
    } catch (error) {
      const reason = asError(error)
      if (reason instanceof DifferentSecretError) {
        if (attempt !== undefined) attempt.refused = true
        if (attempt?.isLast !== false) watch.report(connection.remoteAddr, role === 'dialler' ? 'outbound' : 'inbound')
      }
      connection.abort(reason)
      throw reason
    }
  }
}

type UpgradeOptions = Parameters<Upgrader['upgradeOutbound']>[1] & { readonly remotePeer?: PeerId | undefined }

/** Removes the transport's own muxer from the upgrade options. */
function admitted (options: UpgradeOptions): UpgradeOptions {
  const { muxerFactory, ...others } = options
  return muxerFactory === undefined ? options : others
}

/**
 * Returns the RTCPeerConnection from a private property of @libp2p/webrtc. If a release removes that property, every
 * membership proof fails, so no unverified peer is admitted.
 */
const peerConnectionOf = (connection: object): PeerConnection | undefined =>
  (connection as { readonly peerConnection?: PeerConnection }).peerConnection
