/** Lets an HTTP server of pinswarm pass WebSockets to libp2p, whose own listener cannot share its port with pages. */
import type { Upgrader } from '@libp2p/interface'
import type { IncomingMessage } from 'node:http'
import type { Server } from 'node:net'
import type { Duplex } from 'node:stream'
import type { Libp2pComponents } from '../../src/network/transport/libp2p/libp2p.ts'
import { needMembers } from '../../src/network/transport/private-members.ts'

type TransportFactory = Libp2pComponents['transports'][number]

/** The private members of the listener in @libp2p/websockets. */
interface WebSocketListener {
  readonly server: Server
  readonly onUpgrade: (request: IncomingMessage, socket: Duplex, head: Buffer) => void
}

export class WebSocketInlet {
  #listener: (() => WebSocketListener) | undefined

  /** Wraps the factory of the WebSocket transport that receives the connections. */
  attach (create: TransportFactory): TransportFactory {
    return (components) => {
      const transport = create(components)
      let created: WebSocketListener | undefined
      this.#listener = () => {
        if (created !== undefined) return created
        const listener = transport.createListener({ upgrader: (components as { upgrader: Upgrader }).upgrader })
        needMembers('@libp2p/websockets', listener, ['server.address', 'onUpgrade'])
        created = listener as typeof listener & WebSocketListener
        // This listener never binds a port, and would drop connections if it noticed.
        created.server.address = () => ({ address: '0.0.0.0', family: 'IPv4', port: 0 })
        return created
      }
      return transport
    }
  }

  readonly upgrade: WebSocketListener['onUpgrade'] = (request, socket, head) => {
    if (this.#listener === undefined) socket.destroy()
    else this.#listener().onUpgrade(request, socket, head)
  }
}
