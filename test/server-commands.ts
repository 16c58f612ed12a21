/** Commands with which the tests in a browser start and stop a server. They run in the process of vitest. */
import { randomBytes } from 'node:crypto'
import type { PeerProcess } from './processes.ts'

const servers = new Map<string, PeerProcess>()

export const serverCommands = {
  /** Starts the only server of a new cluster, and returns a join link for it. */
  startServer: async (_context: unknown, secret = randomBytes(32).toString('hex')): Promise<string> => {
    // Loading these modules builds the package, which most runs of vitest do not need.
    const { createPeerProcess } = await import('./processes.ts')
    const { joinLinkOf } = await import('./join-link.ts')
    const server = await createPeerProcess({ name: 'server', secret, ipfs: 'helia' })
    await server.start()
    const link = await joinLinkOf([server])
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
