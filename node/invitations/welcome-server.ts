/** The issuer's side of the welcome protocol. */
import type { MultiaddrConnection, PeerId, PrivateKey } from '@libp2p/interface'
import { lpStream } from '@libp2p/utils'
import { within } from '../../src/base/async/signals.ts'
import type { AbortOptions } from '../../src/base/component.ts'
import { systemClock } from '../../src/base/component.ts'
import {
  nameOnlyProtocol,
  welcomeProtocol,
  welcomeTimeout,
  withWelcomeNode
} from '../../src/network/join/welcome-node.ts'
import type { Introduction, Refusal, Welcome } from '../../src/network/join/welcome.ts'
import { decodeIntroduction, encodeWelcome, maxRequest } from '../../src/network/join/welcome.ts'

const protocols = [welcomeProtocol, nameOnlyProtocol]

export interface WelcomeOptions extends AbortOptions {
  readonly privateKey: PrivateKey
  /** Set if the transport has already encrypted the connection and authenticated the newcomer. */
  readonly remotePeer: PeerId | undefined
  readonly admit: (peer: PeerId, introduction: Introduction) => Promise<Welcome | Refusal>
}

/** Responds to one request on a connection, and resolves when the newcomer has closed it. */
export async function serveWelcome (
  connection: MultiaddrConnection,
  { privateKey, remotePeer, admit, signal }: WelcomeOptions
): Promise<void> {
  const closed = new Promise((resolve) => connection.addEventListener('close', resolve))
  await withWelcomeNode(
    { privateKey },
    async (node) =>
      await within(systemClock, welcomeTimeout, { signal }, async (options) => {
        await node.handle(protocols, async (raw, { remotePeer: peer }) => {
          await node.unhandle(protocols)
          const stream = lpStream(raw, { maxDataLength: maxRequest, maxBufferSize: 2 * maxRequest })
          const introduction = decodeIntroduction((await stream.read(options)).subarray())
          await stream.write(encodeWelcome(await admit(peer, introduction)), options)
        })
        await node.services.upgrader.upgradeInbound(connection, {
          ...options,
          skipProtection: true,
          ...remotePeer && { skipEncryption: true, remotePeer }
        })
        await closed
      })
  )
}
