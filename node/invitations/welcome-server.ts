/** The issuer's side of the welcome protocol. */
import type { MultiaddrConnection, PeerId, PrivateKey } from '@libp2p/interface'
import { lpStream } from '@libp2p/utils'
import { within } from '../../src/async/signals.ts'
import type { AbortOptions } from '../../src/component.ts'
import { systemClock } from '../../src/component.ts'
import { welcomeProtocol, welcomeTimeout, withWelcomeNode } from '../../src/join/welcome-node.ts'
import type { Refusal, Welcome } from '../../src/join/welcome.ts'
import { encodeWelcome, maxRequest } from '../../src/join/welcome.ts'

export interface WelcomeOptions extends AbortOptions {
  readonly privateKey: PrivateKey
  /** Set if the transport has already encrypted the connection and authenticated the newcomer. */
  readonly remotePeer: PeerId | undefined
  readonly admit: (peer: PeerId, name: string) => Promise<Welcome | Refusal>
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
        await node.handle(welcomeProtocol, async (raw, { remotePeer: peer }) => {
          await node.unhandle(welcomeProtocol)
          const stream = lpStream(raw, { maxDataLength: maxRequest, maxBufferSize: 2 * maxRequest })
          const name = new TextDecoder().decode((await stream.read(options)).subarray())
          await stream.write(encodeWelcome(await admit(peer, name.replaceAll(/\p{Cc}/gu, ''))), options)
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
