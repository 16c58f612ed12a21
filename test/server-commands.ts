/** Commands with which the tests in a browser start and stop a server. They run in the process of vitest. */
import { multiaddr } from '@multiformats/multiaddr'
import { randomBytes } from 'node:crypto'
import { encodeJoinFragment } from '../src/network/join/join-link.ts'
import { createPeerProcess, type PeerProcess } from './processes.ts'

const servers = new Map<string, PeerProcess>()

export const serverCommands = {
  /** Starts the only server of a new cluster, and returns a join link for it. */
  startServer: async (): Promise<string> => {
    const secret = randomBytes(32).toString('hex')
    const server = await createPeerProcess({ name: 'server', secret, ipfs: 'helia' })
    await server.start()
    const { addresses } = await (await fetch(`${server.base}/id`)).json() as { readonly addresses: readonly string[] }
    const link = encodeJoinFragment({
      clusterName: 'ipfs-cluster',
      secret,
      addresses: addresses.filter((address) => address.includes('/ws/')).map((address) => multiaddr(address)),
      role: 'member',
      trustedPeers: '*',
      allowLightPeers: false
    })
    servers.set(link, server)
    return link
  },
  /** Stops and deletes the server of a link. Does nothing if that has been done. */
  stopServer: async (_context: unknown, link: string): Promise<void> => {
    const server = servers.get(link)
    servers.delete(link)
    await server?.stop()
    await server?.remove()
  }
}
