/** The test page. Exposes the package's web entry point and helpers for creating libp2p nodes outside the cluster. */
import { circuitRelayTransport } from '@libp2p/circuit-relay-v2'
import { gossipsub } from '@libp2p/gossipsub'
import { identify } from '@libp2p/identify'
import { noise } from '@libp2p/noise'
import { ping } from '@libp2p/ping'
import { webRTC, webRTCDirect } from '@libp2p/webrtc'
import { webSockets } from '@libp2p/websockets'
import { yamux } from '@libp2p/yamux'
import { multiaddr } from '@multiformats/multiaddr'
import { createLibp2p } from 'libp2p'
import { CID } from 'multiformats/cid'
import type { ComponentLogger } from '../../../src/base/component.ts'
import { silentLogger } from '../../../src/base/component.ts'
import { ClusterClient, createWebPeer, readEntries } from '../../../web/index.ts'
import type { WebPeer, WebPeerOptions } from '../../../web/web-peer.ts'

const logs: string[] = []
const logAt = (level: string, name: string) => (message: string, ...values: unknown[]): void => {
  logs.push(`${Math.round(performance.now())} ${level} ${name} ${message} ${values.map(String).join(' ')}`)
}
const logger: ComponentLogger = {
  forComponent: (name) =>
    Object.assign(Object.create(silentLogger.forComponent(name)) as ReturnType<ComponentLogger['forComponent']>, {
      debug: logAt('debug', name),
      info: logAt('info', name),
      warn: logAt('warn', name),
      error: logAt('error', name)
    })
}

let peer: WebPeer | undefined

/** Creates a plain libp2p node with no cluster secret or membership proof. */
const stranger = async () =>
  await createLibp2p({
    addresses: { listen: [] },
    transports: [
      webSockets(),
      webRTC({ rtcConfiguration: { iceServers: [] } }),
      webRTCDirect(),
      circuitRelayTransport()
    ],
    connectionEncrypters: [noise()],
    streamMuxers: [yamux()],
    connectionGater: { denyDialMultiaddr: () => false },
    services: { identify: identify(), ping: ping(), pubsub: gossipsub({ allowPublishToZeroTopicPeers: true }) }
  })

const lab = {
  CID,
  ClusterClient,
  createWebPeer,
  readEntries,
  multiaddr,
  logs,
  times: { started: 0, connected: 0, first: 0, listed: 0 },
  stranger,
  get peer (): WebPeer {
    if (peer === undefined) throw new Error('this page has not joined')
    return peer
  },
  /** Starts this page's peer and returns its ID. */
  join: async (options: WebPeerOptions): Promise<string> => {
    const created = await createWebPeer({ logger, ...options })
    peer = created
    await created.start()
    return created.peerId.toString()
  },
  /** Adds the bytes to the cluster as one file and returns the file's CID. */
  addBytes: async (name: string, bytes: Uint8Array<ArrayBuffer>): Promise<string> => {
    let root = ''
    for await (const { cid } of lab.peer.add([{ kind: 'file', path: name, content: new Blob([bytes]) }])) {
      root = cid?.toString() ?? root
    }
    return root
  },
  /** Reads a file and returns its hex SHA-256 and its size. */
  digest: async (cid: string): Promise<{ readonly sha256: string, readonly size: number }> => {
    const parts: Uint8Array<ArrayBuffer>[] = []
    for await (const part of lab.peer.client.cat(cid)) parts.push(new Uint8Array(part))
    const whole = await new Blob(parts).arrayBuffer()
    return {
      size: whole.byteLength,
      sha256: [...new Uint8Array(await crypto.subtle.digest('SHA-256', whole))].map((byte) =>
        byte.toString(16).padStart(2, '0')
      ).join('')
    }
  },
  /** Returns the CIDs of the pinset, in order. */
  pins: async (): Promise<readonly string[]> => {
    const cids: string[] = []
    for await (const { cid } of lab.peer.client.pins()) cids.push(cid.toString())
    return cids
  },
  /** Returns the status of a CID by peer ID, as seen by this peer. */
  statuses: async (cid: string): Promise<Record<string, string>> => {
    const { peerMap } = await lab.peer.client.status(cid)
    return Object.fromEntries([...peerMap].map(([id, { status }]) => [id, status]))
  },
  /** Returns the IDs of the cluster peers that respond. */
  members: async (): Promise<readonly string[]> => {
    const ids: string[] = []
    for await (const { id, error } of lab.peer.client.peers()) if (error === '') ids.push(id.toString())
    return ids.toSorted()
  }
}

export type Lab = typeof lab

declare global {
  var lab: Lab
}

globalThis.lab = lab
// For benchmarks: joins on page load and records the time of each milestone, in ms since navigation.
if (location.search === '?auto') {
  const link = location.hash.slice(1)
  void (async () => {
    await lab.join(link === '' ? {} : { join: link })
    lab.times.started = performance.now()
    const listed = (async () => {
      for await (const { cid } of lab.peer.client.pins()) lab.times.first ||= cid === undefined ? 0 : performance.now()
      lab.times.listed = performance.now()
    })()
    await lab.peer.connected()
    lab.times.connected = performance.now()
    await listed
  })()
}
document.body.dataset['ready'] = 'yes'
