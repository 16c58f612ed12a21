/** Redeems an invitation on the joining peer: dials the issuer with the key, and receives the cluster's settings. */
import type { Connection, Libp2p } from '@libp2p/interface'
import { peerIdFromPrivateKey } from '@libp2p/peer-id'
import { lpStream } from '@libp2p/utils'
import type { Multiaddr } from '@multiformats/multiaddr'
import { withTimeout } from '../../base/async/signals.ts'
import { systemClock } from '../../base/component.ts'
import { isLoopback, withoutPeer } from '../transport/addresses.ts'
import { MemberProofError } from '../transport/errors.ts'
import type { Libp2pComponents } from '../transport/libp2p-options.ts'
import { parseSecret } from '../transport/pnet/secret.ts'
import { Membership } from '../transport/webrtc/membership.ts'
import { nameOnlyProtocol, welcomeProtocol, welcomeTimeout, withWelcomeNode } from './welcome-node.ts'
import type { Introduction, Welcome } from './welcome.ts'
import { decodeWelcome, encodeIntroduction, encodeName, InvitationError, maxResponse, refusalError } from './welcome.ts'

export type Newcomer = Pick<Libp2pComponents, 'privateKey' | 'transports' | 'dns'>

/** Dial timeout per address, in ms. */
const dialTimeout = 10_000
const maxDials = 3

/** Returns true if a dial reached the issuer over WebRTC, but the membership proof did not complete. */
const isIncompleteProof = (error: unknown): boolean =>
  error instanceof AggregateError ? error.errors.some(isIncompleteProof) : error instanceof MemberProofError

/**
 * Dials the issuer, and dials again after an incomplete membership proof. That can happen on a healthy issuer, because
 * libdatachannel loses the close event of a channel that is closed while it is being created. The issuer then waits on
 * the closed channel, so only a new connection helps.
 */
async function dialIssuer (node: Pick<Libp2p, 'dial'>, addresses: readonly Multiaddr[]): Promise<Connection> {
  for (let dials = 1;; dials++) {
    try {
      // Without `force`, libp2p could join this dial to the failed one, which may still be in its queue.
      return await node.dial([...addresses], { force: true })
    } catch (error) {
      if (dials === maxDials || !isIncompleteProof(error)) throw error
    }
  }
}

/** Connects to the issuer with an invitation key, and runs `use`. Throws InvitationError if either fails. */
export async function withIssuer<T> (
  { privateKey, transports, dns }: Newcomer,
  key: string,
  addresses: readonly Multiaddr[],
  use: (connection: Connection) => Promise<T>
): Promise<T> {
  const refusedBy: Multiaddr[] = []
  const report = (address: Multiaddr): void => {
    // Ignore a refusal from a loopback address, unless the issuer has only loopback addresses. If the issuer runs on
    // another computer, dialing its loopback address may reach an unrelated peer on the local computer.
    if (!isLoopback(address) || addresses.every(isLoopback)) refusedBy.push(address)
  }
  const membership = new Membership({
    secret: parseSecret(key),
    self: peerIdFromPrivateKey(privateKey),
    watch: { report, reportPrevious: () => {} }
  })
  const { guards } = membership
  try {
    return await withWelcomeNode({
      privateKey,
      ...dns && { dns },
      ...guards,
      transports: transports.map((create) => membership.guard(create)),
      // Allow all addresses, because libp2p in a browser refuses to dial private addresses by default.
      connectionGater: { ...guards.connectionGater, denyDialMultiaddr: () => false },
      connectionManager: {
        dialTimeout: dialTimeout * addresses.length,
        addressDialTimeout: dialTimeout,
        addressSorter: () => 0
      }
    }, async (node) => await use(await dialIssuer(node, addresses)))
  } catch (cause) {
    if (refusedBy.length > 0) throw refusalError('invalid')
    const remedy = isIncompleteProof(cause)
      ? 'It responded, but the handshake did not finish. Try again, or use a faster network'
      : `Check that it is running, and that no firewall blocks ${addresses.map(withoutPeer).join(' or ')}`
    throw new InvitationError('unreachable', `cannot reach the machine that created the invitation. ${remedy}`, {
      cause
    })
  }
}

/**
 * Exchanges an invitation key for the cluster's settings. Throws InvitationError. The caller must save the joining
 * peer's private key first, because a used invitation can be retried only with the same peer ID.
 */
export async function redeem (
  newcomer: Newcomer,
  { key, addresses, ...introduction }: Introduction & { readonly key: string, readonly addresses: readonly Multiaddr[] }
): Promise<Welcome> {
  const response = await withIssuer(
    newcomer,
    key,
    addresses,
    async (connection) =>
      await withTimeout(systemClock, welcomeTimeout, {}, async (options) => {
        const raw = await connection.newStream([welcomeProtocol, nameOnlyProtocol], options)
        const stream = lpStream(raw, { maxDataLength: maxResponse, maxBufferSize: maxResponse })
        await stream.write(
          raw.protocol === welcomeProtocol ? encodeIntroduction(introduction) : encodeName(introduction.name),
          options
        )
        return (await stream.read(options)).subarray()
      })
  )
  const { link, members } = decodeWelcome(response)
  return { link: { ...link, addresses }, members }
}
