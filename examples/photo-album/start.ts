/** Starts the album on this machine, with a pinswarm server of its own. */
import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { join, resolve } from 'node:path'
import { ClusterClient } from 'pinswarm/client'
import { createNodePeer } from 'pinswarm/node'
import { createBackend } from './backend.ts'

const port = Number(process.env['PORT'] || 5175)
const folder = resolve(process.env['ALBUM_DATA'] || 'album-data')
const credentials = { user: 'album', password: crypto.randomUUID() }
/** With `PORT=0`, the system chooses all ports. */
const listenAddress = (offset: number): string => `/ip4/127.0.0.1/tcp/${port === 0 ? 0 : port + offset}`

const server = createServer().listen(port, '127.0.0.1')
await once(server, 'listening')
const origin = `http://127.0.0.1:${(server.address() as AddressInfo).port}`

const peer = await createNodePeer({
  folder: join(folder, 'peer'),
  environment: {
    CLUSTER_LISTENMULTIADDRESS: '/ip4/127.0.0.1/tcp/0',
    CLUSTER_MDNSINTERVAL: '0s',
    CLUSTER_RESTAPI_HTTPLISTENMULTIADDRESS: listenAddress(1),
    CLUSTER_GATEWAY_LISTENMULTIADDRESS: listenAddress(2),
    // Tokens limit their users only if the API requires credentials.
    CLUSTER_RESTAPI_BASICAUTHCREDENTIALS: `${credentials.user}:${credentials.password}`,
    CLUSTER_RESTAPI_CORSALLOWEDORIGINS: `${origin},${origin.replace('127.0.0.1', 'localhost')}`,
    CLUSTER_RESTAPI_CORSALLOWEDMETHODS: 'GET,POST,DELETE',
    CLUSTER_RESTAPI_CORSALLOWEDHEADERS: 'Authorization,Content-Type'
  },
  // The album needs neither of these APIs, and by default they have no credentials.
  configure: (config) => ({ ...config, api: { ...config.api, pinsvcapi: undefined, ipfsproxy: undefined } })
})
await peer.start()
await peer.ready()

const api = `http://127.0.0.1:${peer.restAddresses()[0]?.split('/').at(-1)}`
const sharing = await new ClusterClient({ url: api, credentials }).json.request('GET', '/sharing') as { url: string }
const accountsFolder = join(folder, 'accounts')
server.on('request', await createBackend({ api, gateway: sharing.url, credentials, accountsFolder }))
process.stdout.write(`The album is at ${origin}\nIts data is in ${folder}\nPress Ctrl+C to stop.\n`)

// npm forwards Ctrl+C, so the signal can arrive twice.
await new Promise((stop) => process.on('SIGINT', stop).on('SIGTERM', stop))
await peer.stop()
process.exit()
