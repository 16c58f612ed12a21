/** Lets a web page exchange an invitation key for the cluster's settings. */
import type { PrivateKey } from '@libp2p/interface'
import { peerIdFromPrivateKey } from '@libp2p/peer-id'
import { webSockets } from '@libp2p/websockets'
import type { Multiaddr } from '@multiformats/multiaddr'
import { redeem } from '../../src/network/join/redeem.ts'
import type { Introduction, Welcome } from '../../src/network/join/welcome.ts'
import { InvitationError } from '../../src/network/join/welcome.ts'
import { webRtcTransports } from '../../src/network/transport/webrtc/webrtc.ts'
import { directDialer } from '../transport/direct-dialer.ts'
import { browserDns } from '../transport/dns.ts'
import { withLoopbackRule } from '../transport/loopback.ts'
import { whyBlocked } from '../transport/webrtc-direct.ts'
import type { WebPeerOptions } from '../web-peer.ts'

export async function redeemInPage (
  privateKey: PrivateKey,
  { key, addresses, heads }: Pick<Introduction, 'heads'> & {
    readonly key: string,
    readonly addresses: readonly Multiaddr[]
  },
  { name = `tab-${peerIdFromPrivateKey(privateKey).toString().slice(-6)}`, iceServers, dnsResolver }: WebPeerOptions
): Promise<Welcome> {
  const [, direct] = webRtcTransports({ iceServers })
  const transports = [webSockets(), directDialer(direct)].map(withLoopbackRule)
  const newcomer = { privateKey, transports, dns: browserDns(dnsResolver) }
  try {
    return await redeem(newcomer, { key, addresses, name, heads })
  } catch (error) {
    const isUnreachable = error instanceof InvitationError && error.reason === 'unreachable'
    throw (isUnreachable ? await whyBlocked(addresses) : undefined) ?? error
  }
}
